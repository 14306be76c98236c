import { expect, it } from '@jest/globals'
import { silentLogger } from '#src/base/logger-port.ts'
import { Evacuation } from '#src/backend/regions/failover/evacuation.ts'
import type { ServerLease } from '#src/backend/regions/discovery/server-registry.ts'
import type { ListPosition, SessionStore } from '#src/backend/sessions/ports.ts'
import { inTime, TIMEOUT_MS, runtime } from '#support/cassandra/keyspaces.ts'
import { eventually } from '#support/eventually.ts'
import { exit, find, mapConcurrently, start } from '#support/sites/scenarios/play.ts'
import { open, rig, usedBy } from '#support/sites/scenarios/shared-rig.ts'

const SESSIONS = 150
const EXITS = 20
const PER_SECOND = 25
const READ_ATTEMPTS = 20

/** This test counts sessions, so it uses regions that no other test uses. */
const [FROM, ...TO] = ['north', 'south', 'west'] as const
const ALL = [FROM, ...TO]

export function evacuationTests(): void {
  it('[DRAIN-1] two servers relocate each session exactly once, despite concurrent exits and a data center failure', async () => {
    const stores = [await open({ localDataCenter: 'asia' }), await open({ localDataCenter: 'us' })]
    const [store, other] = stores
    if (!store || !other) throw new Error('there are two')
    const relocations: string[] = []
    const evacuations = stores.map((each) => createEvacuation(each, relocations))
    try {
      const started = await mapConcurrently(
        Array.from({ length: SESSIONS }, () => 0),
        async () => (await start(store, undefined, FROM)).session,
      )
      for (const evacuation of evacuations) evacuation.start()
      await eventually('a part has relocated', () => relocations.length > SESSIONS / 4)
      await rig.kill('us')
      const ended = await mapConcurrently(started.slice(-EXITS), (session) => exit(other, session))
      expect(ended.map((each) => each?.outcome)).toEqual(ended.map(() => 'ended'))
      let left = SESSIONS
      while (left > 0) {
        const before = left
        await eventually('the next have relocated', async () => (await count(store, FROM)) < before)
        left = await count(store, FROM)
      }
      await rig.heal()
      await eventually('the store uses its own data center again', async () => (await usedBy(other)) === 'us')

      const now = await mapConcurrently(started, ({ sessionId }) => find(other, sessionId))
      const active = now.slice(0, -EXITS)
      expect(
        active.filter((each) => each?.status !== 'active' || each.region === FROM || each.epoch !== 1),
      ).toEqual([])
      expect(now.slice(-EXITS).filter((each) => each?.status !== 'exited' || each.epoch > 1)).toEqual([])
      expect(new Set(relocations).size).toBe(relocations.length)
      // The node that was killed missed deletes, and its hints have expired. Its stale list rows appear only in
      // quorums that include it, until a read of the list repairs them. So count through both data centers.
      const counts = () =>
        mapConcurrently(stores, (each) => mapConcurrently(ALL, (region) => count(each, region)))
      const perRegion = ALL.map((region) => active.filter((each) => each?.region === region).length)
      const expected = stores.map(() => perRegion)
      let actual = await counts()
      for (let attempt = 0; attempt < READ_ATTEMPTS && String(actual) !== String(expected); attempt++) {
        await mapConcurrently(started, ({ sessionId }) => find(other, sessionId))
        await mapConcurrently(ALL, (region) => readList(other, region))
        await runtime.sleep(1_000)
        actual = await counts()
      }
      expect(actual).toEqual(expected)
    } finally {
      await Promise.all(evacuations.map((evacuation) => evacuation.stop()))
      await Promise.all(stores.map((each) => each.close()))
    }
  })
}

/** Both servers believe that they are responsible for evacuating the region. */
function createEvacuation(store: SessionStore, relocations: string[]): Evacuation {
  return new Evacuation({
    store: {
      activeRegions: (deadline) => store.activeRegions(deadline),
      listActive: (query, deadline) => store.listActive(query, deadline),
      countActive: (region, deadline) => store.countActive(region, deadline),
      async relocate(sessionId, command, deadline) {
        const result = await store.relocate(sessionId, command, deadline)
        if (result?.hasRelocated) relocations.push(sessionId)
        return result
      },
    },
    storeLimit: { current: 32 },
    regions: {
      drained: [FROM],
      watch: () => {},
      outageMs: () => 0,
      isAssignedHere: () => true,
      hasFeeds: () => false,
      availableServers: () => TO.map(regionServer),
    },
    failoverAfterMs: 0,
    relocationsPerSecond: PER_SECOND,
    events: { sessionRelocated: () => {} },
    runtime,
    log: silentLogger,
  })
}

function regionServer(region: string): ServerLease {
  const descriptor = {
    role: 'regional',
    region,
    instance: 'default',
    baseUrl: `http://${region}`,
    intervalMs: 30_000,
  } as const
  return {
    name: region,
    descriptor: { ...descriptor, draining: false, isAuthenticated: true },
    meshAddress: `${region}:7946`,
    renewedAt: 0,
  }
}

async function readList(store: SessionStore, region: string): Promise<void> {
  let after: ListPosition | undefined
  do {
    const query = { region, nowMs: runtime.wallNowMs(), limit: 100, ...(after && { after }) }
    after = (await inTime(TIMEOUT_MS, (deadline) => store.listActive(query, deadline))).next
  } while (after)
}

function count(store: SessionStore, region: string): Promise<number> {
  return inTime(TIMEOUT_MS, (deadline) => store.countActive(region, deadline))
}
