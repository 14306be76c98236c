// `test/full/e2e/playtest-progress.test.ts` sends real signals. These tests count calls, so they need no timing.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, it } from '@jest/globals'
import type { RulesModule, RulesRunner } from '#src/backend/matches/rules/rules-runner.ts'
import { silentLogger } from '#src/base/logger-port.ts'
import { LeakCheck } from '#src/testing/leaks/leak-check.ts'
import { loadTestRules } from '#src/testing/load-rules.ts'
import { runPlaytest } from '#src/testing/playtest/playtest.ts'

/** The match's settings choose which check takes hundreds of calls. */
const RULES = `
export function reduce(state, { type }, { settings: slowCheck, nowMs }) {
  if (slowCheck === 'stuck games') {
    if (type === 'move') return { error: 'No.' }
    const count = (state?.count ?? 0) + 1
    return { state: { count }, timerAtMs: count < 30 ? nowMs + 60_000 : null }
  }
  if (!state) return { state: { coin: 1, count: 0 } }
  return { state: { ...state, count: state.count + 1 }, log: [{ data: state.coin }], result: state.count === 40 ? {} : null }
}
export const view = () => null
export const moves = () => [1]
export const secrets = (state) => [{ in: [state], keys: ['coin'], values: [1, 2] }]`

const QUEUE = {
  teams: 2,
  teamSize: 1,
  minPlayers: 2,
  backfill: false,
  awayMs: undefined,
  maxDurationMs: Infinity,
}

const folder = mkdtempSync(join(tmpdir(), 'gamemesh-interruption-'))
afterAll(() => rmSync(folder, { recursive: true }))

it.each([
  { check: 'leaks', bugCount: 1 },
  { check: 'hidden module state', bugCount: 0 },
  { check: 'stuck games', bugCount: 1 },
])(
  '[RULES-2641] the event loop runs during the check for $check, also while a bug is shrunk',
  async ({ check, bugCount }) => {
    const path = join(folder, 'rules.js')
    writeFileSync(path, RULES)
    const rules = loadTestRules(path)

    let callsWithoutPause = 0
    let mostCallsWithoutPause = 0
    const createRunner: RulesModule['createRunner'] = (log) => {
      const runner = rules.createRunner(log)
      const run: RulesRunner['run'] = (...args) => {
        if (callsWithoutPause++ === 0) setImmediate(() => (callsWithoutPause = 0))
        mostCallsWithoutPause = Math.max(mostCallsWithoutPause, callsWithoutPause)
        return runner.run(...args)
      }
      return { run }
    }
    const leakCheck =
      check === 'leaks'
        ? new LeakCheck({ ...rules, hasSpectate: false, runner: createRunner(silentLogger) })
        : undefined

    const { findings } = await runPlaytest(
      { ...rules, createRunner, leakCheck },
      {
        queue: QUEUE,
        games: 1,
        seed: 1,
        data: undefined,
        settings: check,
        onTask: undefined,
        signal: new AbortController().signal,
      },
    )
    expect(findings).toHaveLength(bugCount)
    expect(mostCallsWithoutPause).toBeLessThan(50)
  },
)
