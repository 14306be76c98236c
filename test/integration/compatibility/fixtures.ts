import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { FIXTURES } from '../../../scripts/release/fixtures.ts'
import { ROOT } from '#support/project-files.ts'

export interface Fixture {
  readonly version: string
  readonly folder: string
}

export const fixtures: readonly Fixture[] = readdirSync(join(ROOT, FIXTURES), { withFileTypes: true })
  .filter((entry) => entry.isDirectory())
  .map(({ name }) => ({ version: name, folder: join(ROOT, FIXTURES, name) }))

export function readFixture({ folder }: Fixture, name: string): unknown {
  return JSON.parse(readFileSync(join(folder, name), 'utf8'))
}

/** Throws an error that lists the changes, if there are any. */
export function rejectBreakingChanges({ version }: Fixture, changes: readonly string[]): void {
  if (changes.length === 0) return
  throw new Error(
    [
      `This commit is not compatible with Gamemesh ${version}:`,
      ...changes.map((change) => `  - ${change}`),
      'Keep the old behavior, and add the new one next to it. Do not edit the fixtures of a released version.',
      `If ${version} is not released yet, you can run "npm run fixtures" instead. See CONTRIBUTING.md#change-a-format.`,
    ].join('\n'),
  )
}
