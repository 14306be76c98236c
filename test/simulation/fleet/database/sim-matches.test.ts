import { describe, expect, it } from '@jest/globals'
import { ENTRY_TTL_MS, type MatchStore, ROW_TTL_MS } from '#src/backend/matches/ports.ts'
import { OutcomeUnknownError, StoreUnavailableError } from '#src/backend/storage/errors.ts'
import { seededStream } from '#src/base/rng.ts'
import { withDeadline } from '#src/base/runtime-port.ts'
import { CrashPlan, DatabaseHealth, HEALTHY_DATABASE } from '#support/simulation/fleet/database/faults.ts'
import { MatchTables, SimMatchStore } from '#support/simulation/fleet/database/sim-matches.ts'
import { Scheduler } from '#src/lab/simulator/world/scheduler.ts'
import { SimClock } from '#support/simulation/world/sim-clock.ts'
import { SimProcess, simRuntime } from '#support/simulation/world/sim-process.ts'
import { Tally } from '#src/lab/simulator/world/trace.ts'
import { matchStoreClient, matchStoreContract, row } from '#support/contract/match-store-contract.ts'

const STEP_MS = 10

/** Opens the store from two sites, with local commits. */
function openSites() {
  const scheduler = new Scheduler()
  const simProcess = new SimProcess('server', scheduler)
  const runtime = simRuntime({ scheduler, seed: 1, simProcess, clock: new SimClock(scheduler) })
  const [tables, health, injectedFaults] = [new MatchTables(), new DatabaseHealth(), new Tally()]
  const deps = { tables, health, scheduler, simProcess, injectedFaults, crashes: new CrashPlan(new Tally()) }
  const clocks = { dc1: new SimClock(scheduler), dc2: new SimClock(scheduler) }
  const open = (dc: keyof typeof clocks) =>
    new SimMatchStore({
      ...deps,
      dc,
      clock: clocks[dc],
      consistency: 'LOCAL_QUORUM',
      random: seededStream(1, dc),
    })
  const stores = [open('dc1'), open('dc2')] as const
  let previous = Promise.resolve()
  // Concurrent calls take turns advancing the clock.
  const settle = async <T>(call: Promise<T>) => {
    const state = { isSettled: false }
    void Promise.allSettled([call]).then(() => (state.isSettled = true))
    await (previous = previous.then(async () => {
      while (!state.isSettled) await scheduler.runUntil(scheduler.nowMs + STEP_MS)
      return undefined
    }))
    return call
  }
  const clock = { runtime, settle }
  const [near, far] = [matchStoreClient(stores[0], clock), matchStoreClient(stores[1], clock)]
  const heartbeat = (store: MatchStore, value: string) =>
    settle(
      withDeadline(runtime, 1_000, (deadline) =>
        store.putEntry('match_heartbeats', 'm', { key: 'k', value }, deadline),
      ),
    )
  const heartbeats = () =>
    settle(
      withDeadline(runtime, 1_000, (deadline) =>
        stores[1].listEntries('match_heartbeats', 'm', '', 10, deadline),
      ),
    )
  const dispose = async () => {}
  return { ...clock, stores, near, far, heartbeat, heartbeats, clocks, scheduler, tables, health, dispose }
}

matchStoreContract('simulated', async () => openSites())

describe('the simulated match store', () => {
  it('[SIM-10] returns a stale row at another site until a serial read', async () => {
    const { near, far, health } = openSites()
    health.faults = { ...HEALTHY_DATABASE, lag: { localMs: 0, remoteMs: ROW_TTL_MS } }
    await near.write('tickets', 'ann', undefined, row(1))
    expect(await far.read('tickets', 'ann', 'local')).toBeUndefined()
    expect(await far.read('tickets', 'ann', 'serial')).toEqual(row(1))
  })

  it('[SIM-10] can apply a write after reporting an unknown outcome', async () => {
    const { near, health, scheduler } = openSites()
    const latestMs = 3_600_000
    health.faults = { ...HEALTHY_DATABASE, decisions: { 'timed out but applied later': 1 }, latestMs }
    await expect(near.write('tickets', 'ann', undefined, row(1))).rejects.toThrow(OutcomeUnknownError)
    expect(await near.read('tickets', 'ann')).toBeUndefined()
    await scheduler.runUntil(scheduler.nowMs + latestMs)
    expect(await near.read('tickets', 'ann')).toEqual(row(1))
  })

  it('[SIM-10] serves only local reads at a site that is cut off', async () => {
    const { near, far, health, scheduler } = openSites()
    await near.write('matches', 'm', undefined, row(1))
    health.sites.cutOff('dc1', scheduler.nowMs)
    await expect(near.write('matches', 'm', 1, row(2))).rejects.toThrow(OutcomeUnknownError)
    await expect(near.read('matches', 'm')).rejects.toThrow(StoreUnavailableError)
    expect(await far.write('matches', 'm', 1, row(3))).toBe(true)
    expect(await near.read('matches', 'm', 'local')).toEqual(row(1))
  })

  it('[SIM-10] keeps the entry from the server whose clock is ahead', async () => {
    const { stores, heartbeat, heartbeats, clocks } = openSites()
    clocks.dc1.jump(60_000)
    await heartbeat(stores[0], 'earlier')
    await heartbeat(stores[1], 'later')
    expect(await heartbeats()).toEqual([{ key: 'k', value: 'earlier' }])
  })

  it('[SIM-10] expires heartbeats, tickets and matches', async () => {
    const { near, stores, heartbeat, heartbeats, tables } = openSites()
    await near.write('tickets', 'ann', undefined, row(1))
    await near.write('matches', 'm', undefined, row(1))
    await heartbeat(stores[0], '1')
    tables.skippedMs = ENTRY_TTL_MS.match_heartbeats
    expect(await heartbeats()).toEqual([])
    expect(await near.read('matches', 'm')).toEqual(row(1))
    tables.skippedMs = ROW_TTL_MS
    expect(await near.read('tickets', 'ann')).toBeUndefined()
    expect(await near.read('matches', 'm')).toBeUndefined()
    expect(await near.write('matches', 'm', undefined, row(1))).toBe(true)
  })

  it('[SIM-10] keeps a row or an entry for the TTL of its write', async () => {
    const { near, stores, runtime, settle, heartbeats, tables } = openSites()
    const [store, ttlMs] = [stores[0], 2 * ROW_TTL_MS]
    const entry = { key: 'k', value: '1' }
    await settle(
      store.compareAndSet('matches', 'm', undefined, { ...row(1), ttlMs }, runtime.deadline(1_000)),
    )
    await settle(store.putEntry('match_heartbeats', 'm', { ...entry, ttlMs }, runtime.deadline(1_000)))

    tables.skippedMs = ROW_TTL_MS
    expect([await near.read('matches', 'm'), await heartbeats()]).toEqual([row(1), [entry]])
    tables.skippedMs = ttlMs
    expect([await near.read('matches', 'm'), await heartbeats()]).toEqual([undefined, []])
  })

  it('[SIM-10] reports a write that expires before an earlier one', async () => {
    const { near, stores, runtime, settle, tables } = openSites()
    const longLived = { ...row(2), ttlMs: 2 * ROW_TTL_MS }
    await near.write('tickets', 'ann', undefined, row(1))
    await settle(stores[0].compareAndSet('tickets', 'ann', 1, longLived, runtime.deadline(1_000)))
    expect(tables.violations()).toEqual([])

    await near.write('tickets', 'ann', 2, row(3))
    expect(tables.violations()).toMatchObject([{ detail: 'tickets ann' }])
  })
})
