import { expect, it } from '@jest/globals'
import type { ServerLease } from '#src/backend/regions/discovery/server-registry.ts'
import { PeerLeases } from '#src/backend/regions/health/peer-leases.ts'
import { toLease } from '#support/failure-detection.ts'
import { manualRuntime } from '#support/manual-runtime.ts'

function trackLeases() {
  const { runtime, advance } = manualRuntime()
  const leases = new PeerLeases(runtime)
  return {
    leases,
    advance,
    nowMs: () => runtime.wallNowMs(),
    renew: (fields: Partial<ServerLease> = {}) => ({
      ...toLease({ runId: 'eu', renewedAt: runtime.wallNowMs() }),
      ...fields,
    }),
    /** Reads the same lease several times, 2 seconds apart. */
    read: async (lease: ServerLease, times = 1) => {
      for (let count = 0; count < times; count++) {
        await advance(2_000)
        leases.record([lease])
      }
    },
  }
}

it('a peer has stopped renewing after two missed renewals, however much time has passed', async () => {
  const { leases, renew, read, advance } = trackLeases()
  const lease = renew()
  await read(lease)
  await advance(60_000)
  await read(lease)
  expect([leases.missedRenewals(lease), leases.hasStoppedRenewing('eu')]).toEqual([1, false])
  await read(lease)
  expect([leases.missedRenewals(lease), leases.hasStoppedRenewing('eu')]).toEqual([2, true])
  expect([leases.missedRenewals(renew()), leases.hasStoppedRenewing('unknown')]).toEqual([0, false])
})

it('a restarted server is a new run', async () => {
  const { leases, renew, read } = trackLeases()
  await read(renew())
  await read({ ...toLease({ runId: 'next', renewedAt: 1 }), name: 'eu' }, 2)
  expect([leases.hasStoppedRenewing('eu'), leases.hasStoppedRenewing('next')]).toEqual([true, false])
})

it('a run is forgotten after an hour', async () => {
  const { leases, renew, read } = trackLeases()
  await read(renew())
  for (let renewal = 1; renewal < 1_800; renewal++) leases.record([])
  expect(leases.runs.size).toBe(1)
  leases.record([])
  expect(leases.runs.size).toBe(0)
})

it('a lease is fresh if it was renewed between two reads that were at most 6 seconds apart', async () => {
  const { leases, renew, read, advance } = trackLeases()
  const lease = renew()
  await read(lease)
  expect(leases.freshLeases).toEqual([lease])
  await read(lease)
  expect(leases.freshLeases).toEqual([])

  await advance(4_000)
  await read(renew())
  expect(leases.freshLeases).toHaveLength(1)
  await advance(4_001)
  await read(renew())
  expect(leases.freshLeases).toEqual([])
})

it('[HEALTH-2] a peer counts as reliable only while it keeps renewing a lease that says so', async () => {
  const { leases, renew, read } = trackLeases()
  await read(renew())
  expect(leases.hasReliableLease).toBe(false)
  const lease = renew({ isReliable: true })
  await read(lease)
  expect(leases.hasReliableLease).toBe(true)
  await read(lease)
  expect(leases.hasReliableLease).toBe(false)
})

it.each([
  [-60_000, 0],
  [500, 500],
  [60_000, 2_000],
])(
  'a renewal that claims to be %i ms after the previous read counts as %i ms',
  async (claimedMs, afterMs) => {
    const { leases, renew, read, nowMs } = trackLeases()
    await read(renew())
    const readAtMs = nowMs()
    await read(renew({ renewedAt: readAtMs + claimedMs }))
    expect(leases.runs.get('eu')?.aliveAtMs).toBe(readAtMs + afterMs)
  },
)

it('a renewal ends a failure only if the peer had stopped renewing', async () => {
  const { leases, renew, read, nowMs } = trackLeases()
  const run = () => leases.runs.get('eu')
  await read(renew(), 2)
  expect(run()?.hasJustAppeared).toBe(true)

  const startMs = nowMs()
  await read(renew(), 3)
  expect(run()).toMatchObject({ hasJustAppeared: false, endedFailures: [] })
  await read(renew())
  expect(run()).toMatchObject({ hasJustAppeared: true, endedFailures: [{ startMs, endMs: nowMs() }] })
})

it("only a peer's last eight failures are kept", async () => {
  const { leases, renew, read, nowMs } = trackLeases()
  for (let failure = 0; failure < 10; failure++) await read(renew(), 3)
  await read(renew())
  const failures = leases.runs.get('eu')?.endedFailures
  expect([failures?.length, failures?.at(-1)?.endMs]).toEqual([8, nowMs()])
})
