import { expect, it } from '@jest/globals'
import { PeerMonitor } from '#src/backend/regions/outages/peer-monitor.ts'
import { manualRuntime } from '#support/manual-runtime.ts'
import { IDLE_STORE_LIMIT, NO_PEERS } from '#support/memory-matches.ts'

it('[MATCH-427] a server in a crash loop does not let overload stop the clocks for long', async () => {
  const { runtime, advance } = manualRuntime()
  const peers = new PeerMonitor({ discovery: NO_PEERS, storeLimit: IDLE_STORE_LIMIT, runtime })
  for (let seconds = 0; seconds < 300; seconds += 2) {
    const runId = `run-${Math.floor(seconds / 20)}`
    peers.recordRenewals([{ runId, renewedAt: runtime.wallNowMs(), isShedding: true }])
    await advance(2_000)
  }
  expect(peers.surges.map(({ startMs, endMs }) => endMs - startMs)).toEqual([60_000])
})

it('[MATCH-427] a surge ends even if a clock jump is reversed during it', async () => {
  const { runtime, advance, setClock } = manualRuntime()
  const storeLimit = { isSheddingHighPriority: true }
  const peers = new PeerMonitor({ discovery: NO_PEERS, storeLimit, runtime })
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
  expect(peers.surges).toEqual([])
})
