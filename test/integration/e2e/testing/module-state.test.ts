import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, it } from '@jest/globals'
import { startMatch } from '#src/testing/index.ts'

const folder = mkdtempSync(join(tmpdir(), 'gamemesh-module-state-'))
afterAll(() => rmSync(folder, { recursive: true }))

/** The module draws a number in its first event, and keeps it. */
const RULES = `let salt
export function reduce(state, event, { settings: storesSalt }) {
  salt ??= Math.random()
  return { state: { salt: storesSalt ? salt : null } }
}
export const view = (state) => state`

it('a number that the module draws only once is hidden state only if it changes an outcome', async () => {
  const path = join(folder, 'rules.js')
  writeFileSync(path, RULES)
  const check = async (storesSalt: boolean) => {
    const match = await startMatch(path, { players: ['ann'], settings: storesSalt })
    match.move('ann', 'pass')
    match.assertNoModuleState()
  }

  await expect(check(false)).resolves.toBeUndefined()
  await expect(check(true)).rejects.toThrow('hidden state')
})
