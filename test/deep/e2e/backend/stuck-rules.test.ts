import { readdirSync } from 'node:fs'
import { expect, it } from '@jest/globals'
import { compileRules } from '#src/backend/rules-vm/vm-rules.ts'
import { silentLogger } from '#src/base/logger-port.ts'
import { eventually } from '#support/eventually.ts'
import { itNeeding } from '#support/needs.ts'

/** V8 cannot interrupt this search, which takes a few seconds. */
const code = `var gamemeshRules = {
  reduce() {},
  view: (length) => Array.prototype.lastIndexOf.call({ length }, 1),
}`
const STUCK_LENGTH = 100_000_000

const countThreads = () => readdirSync('/proc/self/task').length

itNeeding('Linux')(
  '[MATCH-232] rules that cannot be stopped add no thread, throttle the next calls, and run again afterward',
  async () => {
    const runner = compileRules({ code }).createRunner(silentLogger)
    const search = (length: number, timeoutMs: number) =>
      runner.run('match', { stateJson: String(length), userId: 'ann', nowMs: 0 }, timeoutMs)
    const threadsBefore = countThreads()

    // On a busy machine, a call can be interrupted before it reaches the search.
    await eventually('a call is stuck', () => search(STUCK_LENGTH, 20).wasSkipped)
    for (let call = 0; call < 5; call++)
      expect(search(STUCK_LENGTH, 20)).toMatchObject({ wasSkipped: true, result: { isInterrupted: true } })
    // The worker has a timer's thread while it runs a call.
    expect(countThreads() - threadsBefore).toBeLessThanOrEqual(1)

    await eventually('the rules run again', async () => 'json' in search(0, 60_000).result)
  },
)

it('[MATCH-221] rules run again after a loop that rejects promises, which can swallow the timeout', async () => {
  const looping = `var gamemeshRules = { reduce() {}, view(loops) { while (loops) Promise.reject(1) } }`
  const runner = compileRules({ code: looping }).createRunner(silentLogger)
  const view = (loops: boolean) =>
    runner.run('match', { stateJson: String(loops), userId: 'ann', nowMs: 0 }, 250).result

  for (let attempt = 0; attempt < 3; attempt++) {
    expect(view(true)).toEqual({ isInterrupted: true })
    await eventually('the rules run again', async () => 'json' in view(false))
  }
})
