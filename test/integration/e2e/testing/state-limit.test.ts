import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { runInNewContext } from 'node:vm'
import { afterAll, expect, it } from '@jest/globals'
import { startMatch } from '#src/testing/index.ts'
import { callCli } from '#support/cli.ts'
import { SIZED_RULES, writeQueueFile } from '#support/queues.ts'
import { stringOfBytes } from '#support/sized-rules.ts'

const KIB = 1024
const players = ['ann', 'bob']

/** Both the state and the view exceed the default limit, and the view shows a coin that is secret from everyone. */
const LEAKY_RULES = `
export const reduce = (state) => ({ state: state ?? { coin: 1, board: 'x'.repeat(40_000) } })
export const view = (state) => state
export const secrets = (state) => [{ in: [state], keys: ['coin'], values: [1, 2] }]
export const moves = () => ['pass']`

const folder = mkdtempSync(join(tmpdir(), 'gamemesh-state-limit-'))
afterAll(() => rmSync(folder, { recursive: true }))

it('[RULES-1923] a test match has the limits of a server with the same setting', async () => {
  const match = await startMatch(SIZED_RULES, { players, maxStateKib: 128 })
  match.move('ann', { stateBytes: 128 * KIB, viewBytes: 64 * KIB })
  expect(match.view('bob')).toBe(stringOfBytes(64 * KIB))
  match.state = { viewBytes: 2, cells: Array(60_000).fill(0) }

  expect(() => (match.state = Array(200_000).fill(0))).toThrow(
    /more than 131072 values; max_state_kib cannot/,
  )
  expect(() => match.move('ann', { stateBytes: 128 * KIB + 1 })).toThrow('cannot allow a larger state')
  expect(() => match.move('ann', { viewBytes: 64 * KIB + 1 })).toThrow('cannot allow a larger view')
})

it('[RULES-1923] a test match names its option if a state is too large, and rejects an invalid one', async () => {
  const match = await startMatch(SIZED_RULES, { players })
  expect(() => match.move('ann', { stateBytes: 16 * KIB + 1 })).toThrow(/max_state_kib.*pass maxStateKib/)
  await expect(startMatch(SIZED_RULES, { players, maxStateKib: 129 })).rejects.toThrow(
    'maxStateKib must be an integer from 16 to 128',
  )
})

it("[RULES-1923] a playtest uses the queue's limit to find a leak in a large view, and in the test that it prints", async () => {
  const path = join(folder, 'rules.js')
  writeFileSync(path, LEAKY_RULES)
  writeQueueFile(folder, { duel: { teams: 2, team_size: 1, rules: './rules.js', max_state_kib: 64 } })

  const { stdout } = await callCli(['playtest', 'rules.js', '--games', '1'], { folder })
  expect(stdout).toContain('can learn a secret through their view')

  const code = /const match = .*assertNoLeak\(\d*\)/s.exec(stdout)?.[0].replace("'rules.js'", 'path')
  await expect(runInNewContext(`(async () => { ${code} })()`, { startMatch, path })).rejects.toThrow(
    'can learn a secret',
  )
})
