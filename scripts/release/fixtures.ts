import { execFileSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { channel, type Release } from './version.ts'

/** Has a folder for each minor version. */
export const FIXTURES = 'test/integration/compatibility/fixtures'

export function fixtureFolder(root: string, version: string): string {
  return join(root, FIXTURES, minorVersion(version))
}

export function checkFixtures({ root, version }: Release): void {
  if (channel(version) === 'latest' && !existsSync(fixtureFolder(root, version)))
    throw new Error(`version ${minorVersion(version)} has no fixtures; record them with "npm run fixtures"`)
}

/** The fixtures of a released version stand for the data and the clients that its users have, so they are final. */
export function checkUnreleased(root: string, version: string): void {
  const minor = minorVersion(version)
  const tags = execFileSync('git', ['tag', '--list', `v${minor}.*`], { cwd: root, encoding: 'utf8' })
  const released = tags.split('\n').find((tag) => tag !== '' && channel(tag) === 'latest')
  if (released)
    throw new Error(
      `the fixtures of ${minor} are final, because ${released} is released; see CONTRIBUTING.md#change-a-format`,
    )
}

function minorVersion(version: string): string {
  return version.split('.', 2).join('.')
}
