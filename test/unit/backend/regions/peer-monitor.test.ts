import { describe, expect, it } from '@jest/globals'
import { PeerMonitor } from '#src/backend/regions/outages/peer-monitor.ts'
import { manualRuntime } from '#support/manual-runtime.ts'
import { IDLE_STORE_LIMIT, NO_PEERS } from '#support/memory-matches.ts'

const IDLE = {
  discovery: NO_PEERS,
  storeLimit: IDLE_STORE_LIMIT,
  health: { measured: {}, clock: {} },
  outageMonitor: { restartedAtMs: -Infinity },
}

describe('a busy server', () => {
  /** Returns the surges in the two minutes after the event, in seconds. */
  async function surgesAfter(event: string, isBusyAt: (second: number) => boolean): Promise<number[][]> {
    const { runtime, advance } = manualRuntime()
    const atMs = runtime.wallNowMs()
    const measured = { busySinceMs: undefined as number | undefined }
    const outageMonitor = { restartedAtMs: event === 'restart' ? atMs : -Infinity }
    const peers = new PeerMonitor({ ...IDLE, health: { measured, clock: {} }, outageMonitor, runtime })
    for (let second = 0; second < 120; second += 2) {
      measured.busySinceMs = isBusyAt(second) ? (measured.busySinceMs ?? runtime.wallNowMs()) : undefined
      peers.recordRenewals(
        event === 'failure' ? [{ runId: 'crashed', renewedAt: atMs, isShedding: false }] : [],
      )
      await advance(2_000)
    }
    return peers.pauses.map(({ startMs, endMs }) => [(startMs - atMs) / 1_000, (endMs - atMs) / 1_000])
  }

  describe.each(['restart', 'failure'])('after a %s', (event) => {
    it('[MATCH-1400] stops the clocks until it has caught up, and a later flood does not', async () => {
      expect(await surgesAfter(event, (second) => second <= 30 || second >= 34)).toEqual([[0, 30]])
      expect(await surgesAfter(event, (second) => second >= 6)).toEqual([])
    })

    it('[MATCH-1400] stops them for at most a minute', async () => {
      expect(await surgesAfter(event, () => true)).toEqual([[0, 60]])
    })
  })

  it('[MATCH-1400] stops no clock without a restart or a failure', async () => {
    expect(await surgesAfter('nothing', () => true)).toEqual([])
  })
})

it('[MATCH-427] a server in a crash loop does not let overload stop the clocks for long', async () => {
  const { runtime, advance } = manualRuntime()
  const peers = new PeerMonitor({ ...IDLE, runtime })
  for (let seconds = 0; seconds < 300; seconds += 2) {
    const runId = `run-${Math.floor(seconds / 20)}`
    peers.recordRenewals([{ runId, renewedAt: runtime.wallNowMs(), isShedding: true }])
    await advance(2_000)
  }
  expect(peers.pauses.map(({ startMs, endMs }) => endMs - startMs)).toEqual([60_000])
})

it('[MATCH-427] a surge ends even if a clock jump is reversed during it', async () => {
  const { runtime, advance, setClock } = manualRuntime()
  const storeLimit = { isSheddingHighPriority: true }
  const peers = new PeerMonitor({ ...IDLE, storeLimit, runtime })
  setClock(3_600_000)
  const lastRenewal = { runId: 'crashed', renewedAt: runtime.wallNowMs(), isShedding: false }
  for (let renewal = 0; renewal < 3; renewal += 1) {
    peers.recordRenewals([lastRenewal])
    await advance(2_000)
  }
  expect(peers.isSurging).toBe(true)

  storeLimit.isSheddingHighPriority = false
  setClock(-3_600_000)
  peers.recordRenewals([lastRenewal])

  expect(peers.isSurging).toBe(false)
  expect(peers.pauses).toEqual([])
})
