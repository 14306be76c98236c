import { expect, it } from '@jest/globals'
import { isLaterVersion } from '#src/backend/storage/writer-version.ts'

it('[UPG-64] orders versions by their numbers, and a prerelease before its release', () => {
  const ascending = ['0.1.0-rc.2', '0.1.0-rc.10', '0.1.0', '0.1.1', '0.9.0', '0.10.0-rc.1', '0.10.0', '1.0.0']

  for (const [index, version] of ascending.entries())
    expect(ascending.filter((other) => isLaterVersion(version, other))).toEqual(ascending.slice(0, index))
})
