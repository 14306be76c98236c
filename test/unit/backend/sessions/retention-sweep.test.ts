import { describe, expect, it } from '@jest/globals'
import { within } from '#src/base/runtime-port.ts'
import { StoreUnavailableError } from '#src/backend/storage/errors.ts'
import type { RetentionQuery, RetentionStep } from '#src/backend/sessions/ports.ts'
import { RetentionSweep } from '#src/backend/sessions/retention-sweep.ts'
import { manualRuntime } from '#support/manual-runtime.ts'
import { type LogLine, recordingLog } from '#support/backend/api-fixture.ts'

const MINUTE_MS = 60_000
const HOUR_MS = 60 * MINUTE_MS
const RETENTION_MS = 30 * 24 * HOUR_MS

/** The store responds with `steps`, in order. A number is a batch that takes that long and has a next page. */
function startSweep(...steps: (RetentionStep | Error | number)[]) {
  const { runtime, advance } = manualRuntime()
  const calls: (RetentionQuery & { atMs: number })[] = []
  const lines: LogLine[] = []
  const assignment = { isHere: true }
  const sweep = new RetentionSweep(
    {
      async deleteEnded(query, deadline) {
        calls.push({ ...query, atMs: runtime.wallNowMs() })
        const step = steps.shift() ?? { deleted: 0 }
        if (step instanceof Error) throw step
        if (typeof step !== 'number') return step
        await within(deadline, 'the batch', runtime.sleep(step))
        return { deleted: 0, next: 'more' }
      },
    },
    RETENTION_MS,
    () => assignment.isHere,
    runtime,
    recordingLog(lines),
  )
  sweep.start()
  return { sweep, runtime, advance, calls, lines, assignment }
}

describe('the retention sweep', () => {
  it('[DEL-6] scans every page within a minute of startup, and again every hour', async () => {
    const { runtime, advance, calls, lines } = startSweep({ deleted: 2, next: 'a' }, { deleted: 3 })
    await advance(MINUTE_MS + 1_000)
    expect(calls.map(({ after }) => after)).toEqual([undefined, 'a'])
    expect(lines).toMatchObject([{ level: 'info', sessions: 5 }])
    await advance(HOUR_MS)
    expect(calls.map(({ after }) => after)).toEqual([undefined, 'a', undefined])
    for (const { atMs, endedBeforeMs } of calls)
      expect(endedBeforeMs).toBe(atMs - RETENTION_MS - runtime.clockUncertaintyMs())
  })

  it('runs only on the assigned server, and starts within a minute of a handover', async () => {
    const { advance, calls, assignment } = startSweep()
    assignment.isHere = false
    await advance(2 * HOUR_MS)
    expect(calls).toEqual([])
    assignment.isHere = true
    await advance(MINUTE_MS)
    expect(calls).toHaveLength(1)
  })

  it('[DEL-6] retries a failed page, and logs an error only for an unexpected failure', async () => {
    const failures = [new StoreUnavailableError('no host is available'), new TypeError('a bug')]
    const { advance, calls, lines } = startSweep({ deleted: 0, next: 'a' }, ...failures)
    await advance(2 * MINUTE_MS)
    expect(calls.map(({ after }) => after)).toEqual([undefined, 'a', 'a', 'a'])
    expect(lines.map(({ level }) => level)).toEqual(['debug', 'error'])
  })

  it('[DEL-6] pauses after each batch for as long as the batch took', async () => {
    const { advance, calls } = startSweep(10_000)
    await advance(2 * MINUTE_MS)
    const [first = 0, second = 0] = calls.map(({ atMs }) => atMs)
    expect(second - first).toBeCloseTo(20_000, -1)
  })

  it('[DEL-6] cancels the batch in flight when it stops', async () => {
    const { sweep, advance, calls } = startSweep(HOUR_MS)
    while (calls.length === 0) await advance(1_000)
    await sweep.stop()
    await advance(2 * HOUR_MS)
    expect(calls).toHaveLength(1)
  })
})
