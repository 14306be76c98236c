import { describe, expect, it, jest } from '@jest/globals'
import { BackgroundWork } from '#src/backend/matches/background-work.ts'
import type { MatchStore } from '#src/backend/matches/ports.ts'
import { MAX_WRITES_IN_FLIGHT, ReminderWriter } from '#src/backend/matches/reminders/reminder-writer.ts'
import { StoreUnavailableError } from '#src/backend/storage/errors.ts'
import { silentLogger } from '#src/base/logger-port.ts'
import { within } from '#src/base/runtime-port.ts'
import { manualRuntime } from '#support/manual-runtime.ts'

function queueReminders(count: number, { latencyMs = 0, isDown = false }) {
  const { runtime, advance } = manualRuntime()
  const store = { isDown, attemptsAtMs: [] as number[], stored: 0 }
  const putEntry: MatchStore['putEntry'] = async (_table, _partition, _entry, deadline) => {
    store.attemptsAtMs.push(runtime.monotonicNowMs())
    if (store.isDown) throw new StoreUnavailableError('the store is down')
    await within(deadline, 'the write', runtime.sleep(latencyMs))
    store.stored += 1
  }

  const log = { ...silentLogger, warn: jest.fn() }
  const writer = new ReminderWriter({
    store: { putEntry },
    background: new BackgroundWork(runtime, log, undefined),
    runtime,
    log,
  })
  for (let index = 0; index < count; index++)
    writer.enqueue({ topic: 'test', matchId: String(index), dueAtMs: 0 })
  writer.start()
  return { writer, store, advance, warnings: () => log.warn.mock.calls.map(([, fields]) => fields) }
}

describe('ReminderWriter', () => {
  it('limits the writes in flight', async () => {
    const { store, advance } = queueReminders(100, { latencyMs: 2_000 })
    await advance(1_900)
    expect(store.attemptsAtMs).toHaveLength(MAX_WRITES_IN_FLIGHT)
    await advance(7_000)
    expect(store.stored).toBe(100)
  })

  it('sends a failing store a few jittered writes per second, and loses no reminder', async () => {
    const { store, advance } = queueReminders(500, { isDown: true })
    await advance(60_000)
    const retriesAtMs = store.attemptsAtMs.slice(MAX_WRITES_IN_FLIGHT)
    expect(retriesAtMs.length).toBeLessThan(5 * 60)
    expect(new Set(retriesAtMs).size).toBeGreaterThan(0.9 * retriesAtMs.length)

    store.isDown = false
    await advance(17_000)
    expect(store.stored).toBe(500)
  })

  it('gives up on a reminder with a warning', async () => {
    const { store, advance, warnings } = queueReminders(1, { isDown: true })
    await advance(800_000)
    expect([store.attemptsAtMs.length, warnings()]).toEqual([50, [{ matches: 1 }]])
  })

  it.each([{ latencyMs: 900 }, { latencyMs: 60_000 }, { isDown: true }])(
    '[RULES-801] stops within 3 s and reports the rest, given %j',
    async (fault) => {
      const { writer, store, advance, warnings } = queueReminders(10_000, fault)
      const stopped = jest.fn()
      void writer.stop().then(stopped)
      await advance(3_001)

      expect(stopped).toHaveBeenCalled()
      expect(store.attemptsAtMs.length).toBeLessThanOrEqual(4 * MAX_WRITES_IN_FLIGHT)
      expect(warnings()).toEqual([{ matches: 10_000 - store.stored }])
    },
  )
})
