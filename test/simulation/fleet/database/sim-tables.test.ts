import { describe, expect, it } from '@jest/globals'
import { seededStream } from '#src/base/rng.ts'
import {
  CRASH_POINTS,
  CrashPlan,
  DatabaseHealth,
  type DecisionFault,
  HEALTHY_DATABASE,
} from '#support/simulation/fleet/database/faults.ts'
import { Coordinator } from '#support/simulation/fleet/database/coordinator.ts'
import { SimDatabase } from '#support/simulation/fleet/database/sim-database.ts'
import { SimTables } from '#support/simulation/fleet/database/sim-tables.ts'
import { Scheduler } from '#src/lab/simulator/world/scheduler.ts'
import { SimProcess } from '#support/simulation/world/sim-process.ts'
import { Tally } from '#src/lab/simulator/world/trace.ts'
import { type Decision, EMPTY_SLOT } from '#src/backend/storage/cassandra/sessions/table-port.ts'

const LATEST_MS = 10_000

const START: Decision = {
  to: {
    session: {
      sessionId: 'a',
      userId: 'user',
      region: 'eu',
      startedAtMs: 1,
      status: 'active',
      epoch: 0,
      version: 1,
    },
    startedBy: 'operation',
  },
  slot: { kind: 'take', expectedSlot: EMPTY_SLOT },
}

function world(fault?: DecisionFault) {
  const scheduler = new Scheduler()
  const health = new DatabaseHealth()
  const hit = new Tally()
  const crashes = new CrashPlan(hit)
  const simProcess = new SimProcess('server', scheduler)
  const coordinator = new Coordinator({
    health,
    scheduler,
    simProcess,
    dc: 'dc1',
    random: seededStream(7, 'tables'),
    crashes,
    injectedFaults: new Tally(),
  })
  const tables = new SimTables(new SimDatabase(), 'QUORUM', coordinator)
  if (fault) health.faults = { ...HEALTHY_DATABASE, decisions: { [fault]: 1 }, latestMs: LATEST_MS }
  const settle = async <T>(work: Promise<T>, ms = 3_000) => {
    const results: (T | string)[] = []
    work.then(
      (value) => results.push(value),
      (error: unknown) => results.push(String(error)),
    )
    await scheduler.runUntil(scheduler.nowMs + ms)
    return results
  }
  const holder = async () => {
    health.faults = HEALTHY_DATABASE
    const [slot] = await settle(tables.readSlot('user', 'serial'))
    return typeof slot === 'object' ? slot.activeSessionId : slot
  }
  return { scheduler, health, tables, settle, holder, crashes, hit, simProcess }
}

describe('the simulated tables', () => {
  it.each<[DecisionFault, string, boolean | undefined]>([
    ['not sent', 'not-sent', false],
    ['timed out and not applied', 'unknown', false],
    ['timed out but applied', 'unknown', true],
    ['applied, reported as rejected', 'rejected', true],
  ])('[SIM-10] handle a conditional write that is %s', async (fault, kind, isStored) => {
    const { tables, settle, holder } = world(fault)
    expect(await settle(tables.decide(START))).toEqual([expect.objectContaining({ kind })])
    expect(await holder()).toBe(isStored ? 'a' : undefined)
  })

  it("[SIM-10] check a delayed write's conditions when it is applied", async () => {
    const { tables, settle, health } = world('timed out but applied later')
    await settle(tables.decide(START), 1)
    health.faults = HEALTHY_DATABASE
    const { to } = START
    const other = { ...START, to: { ...to, session: { ...to.session, sessionId: 'b' } } }
    expect(await settle(tables.decide(other), 100)).toEqual([{ kind: 'applied' }])
    const [slot] = await settle(tables.readSlot('user', 'serial'), 2 * LATEST_MS)
    expect(slot).toEqual({ activeSessionId: 'b', lastSessionId: 'b' })
  })

  it('[SIM-10] fail every statement without writing during an outage', async () => {
    const { tables, settle, health, holder } = world()
    health.out.add('dc1')
    expect(await settle(tables.readSlot('user', 'plain'))).toEqual([
      expect.stringContaining('StoreUnavailable'),
    ])
    const [outcome] = await settle(tables.decide(START))
    expect(outcome).not.toMatchObject({ kind: 'applied' })
    health.out.clear()
    expect(await holder()).toBeUndefined()
  })

  it("[SIM-14] execute a crashed server's statement only if it was already sent, and drop the response", async () => {
    for (const moment of ['before', 'after'] as const) {
      const { tables, settle, crashes, hit, simProcess } = world()
      crashes.arm(`${moment} decide start`, 0)
      expect(await settle(tables.decide(START))).toEqual([])
      expect(simProcess.isAlive).toBe(false)
      expect(hit.counts()).toEqual({ [`${moment} decide start`]: 1 })
    }
    expect(CRASH_POINTS).toContain('before decide start')
  })
})
