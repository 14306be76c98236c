import { describe, expect, it } from '@jest/globals'
import type { ActiveSession } from '#src/backend/sessions/session.ts'
import { bucketFor } from '#src/backend/storage/cassandra/sessions/active-list.ts'
import { derivedTimestampUs } from '#src/backend/storage/cassandra/sessions/derived-rows.ts'
import { StoreUnavailableError } from '#src/backend/storage/errors.ts'
import { HEALTHY_DATABASE } from '#support/simulation/fleet/database/faults.ts'
import { ALL_REPLICAS } from '#support/simulation/fleet/database/sites.ts'
import { repositoryOnTables } from '#support/simulation/fleet/database/repository-on-tables.ts'

const ID = '11111111-1111-4111-8111-111111111111'
const YEAR_MS = 365 * 24 * 3_600_000

/** Starts a session in dc1. Its local writes do not reach the other sites during the test. */
async function sessionInFirstSite() {
  const world = repositoryOnTables({ policy: 'resume', ttlMs: 0 }, 'LOCAL_QUORUM')
  world.health.faults = { ...HEALTHY_DATABASE, lag: { localMs: 0, remoteMs: YEAR_MS } }
  const [near, far] = [world.open('near', 'dc1'), world.open('far', 'dc2')]
  const { session } = (await near.start(ID)) as { session: ActiveSession }
  return { ...world, sites: world.health.sites, near, far, session }
}

describe('the simulated sites', () => {
  it('[SIM-24] hide a local commit from plain and QUORUM reads until a SERIAL read completes the commit', async () => {
    const { sites, scheduler, far } = await sessionInFirstSite()
    sites.lose('dc1', scheduler.nowMs)
    const slots = []
    for (const level of ['plain', 'quorum', 'serial', 'quorum'] as const)
      slots.push(await far.play(far.tables.readSlot('user', level)))
    expect(slots).toMatchObject(
      [undefined, undefined, ID, ID].map((activeSessionId) => ({ activeSessionId })),
    )
  })

  it('[SIM-24] serve only local statements in a site that is cut off, and replay its hints later', async () => {
    const { sites, scheduler, near, far } = await sessionInFirstSite()
    sites.cutOff('dc1', scheduler.nowMs)
    expect(await near.play(near.tables.readPublicRow(ID, 'plain'))).toMatchObject({ status: 'active' })
    expect(await near.play(near.tables.readPublicRow(ID, 'quorum'))).toBeInstanceOf(StoreUnavailableError)
    expect(await near.exit(ID)).toBeInstanceOf(Error)
    await scheduler.runUntil(2 * YEAR_MS)
    expect(await far.play(far.tables.readPublicRow(ID, 'quorum'))).toBeUndefined()
    sites.reconnect('dc1', scheduler.nowMs, () => 0)
    expect(await far.play(far.tables.readPublicRow(ID, 'plain'))).toMatchObject({ status: 'active' })
  })

  it('[SIM-24] lose the local writes of a lost site, even after a repair, but keep its global writes', async () => {
    const { sites, scheduler, far } = await sessionInFirstSite()
    sites.lose('dc1', scheduler.nowMs)
    await scheduler.runUntil(2 * YEAR_MS)
    sites.repair(scheduler.nowMs)
    expect(await far.play(far.tables.readPublicRow(ID, 'quorum'))).toBeUndefined()
    expect(await far.play(far.tables.readOwner(ID))).toBe('user')
  })
})

describe('the list rows of a lost site', () => {
  it('[SITE-3] are rebuilt by the repair sweep, even if the sessions row survived', async () => {
    const { sites, scheduler, database, far, session } = await sessionInFirstSite()
    const everywhere = ALL_REPLICAS.map(() => 0)
    database.write({ table: 'sessions', session }, derivedTimestampUs(session), everywhere, scheduler.nowMs)
    sites.lose('dc1', scheduler.nowMs)
    database.user('user').settle(sites.survivingReplicas, scheduler.nowMs)
    await far.sweep()
    expect(await far.play(far.tables.readListRows(session, bucketFor(session)))).toEqual({
      isInUserList: true,
      isInActiveList: true,
      regionRowVersion: 1,
    })
  })

  it('[SITE-3] are kept if they cannot be rebuilt, such as the relocation history and the hour index', async () => {
    const { sites, scheduler, database, near, session } = await sessionInFirstSite()
    await near.relocate(ID, 'us')
    await near.relocate(ID, 'asia')
    sites.lose('dc1', scheduler.nowMs)
    const view = { replicas: sites.survivingReplicas, nowMs: scheduler.nowMs }
    expect(database.relocations(ID, view)).toMatchObject([{ to: 'asia' }, { to: 'us' }])
    expect(database.hours('eu', view)).toMatchObject([{ hour: bucketFor(session).hour }])
  })
})
