import { expect, it } from '@jest/globals'
import type { ConsoleServer } from '#src/backend/console/state.ts'
import { mixedVersions } from '#web/console/mixed-versions.ts'

const server = (region: string, version: string, status: ConsoleServer['status'] = 'alive') => ({
  name: `${region}-${version}`,
  region,
  version,
  status,
  isSelf: false,
})

it('[UPG-141] the console lists each version with its regions while the versions differ', () => {
  const servers = [
    server('us', '0.2.0'),
    server('main', '0.1.0'),
    server('eu', '0.2.0'),
    server('eu', '0.1.0'),
  ]

  expect(mixedVersions(servers)).toBe('0.1.0 (eu, main), 0.2.0 (eu, us)')
})

it('[UPG-141] the console ignores the version of a server that has stopped', () => {
  const servers = [server('eu', '0.2.0'), server('eu', '0.1.0', 'left'), server('us', '0.1.0', 'dead')]

  expect(mixedVersions(servers)).toBeUndefined()
})
