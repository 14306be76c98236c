import { describe, expect, it } from '@jest/globals'
import { silentLogger } from '#src/base/logger-port.ts'
import { inTime, runtime, TIMEOUT_MS } from '#support/cassandra/keyspaces.ts'
import { start } from '#support/sites/scenarios/play.ts'
import { admin, open, READ_ATTEMPTS, rig, SETTINGS, usedBy } from '#support/sites/scenarios/shared-rig.ts'

const STARTS = 50

/** Tests of the session store on its own, without servers or delays. */
export function dataCenterTests(): void {
  describe('the local data center', () => {
    it('[LOSS-1] is taken from the configuration and receives all requests', async () => {
      const store = await open({ localDataCenter: 'us' })
      try {
        expect(await usedBy(store)).toBe('us')
      } finally {
        await store.close()
      }
    })

    it('[CAS-6] defaults to the data center of the first contact point that responds', async () => {
      const silent = `127.0.0.99:${rig.node('eu').host.split(':')[1]}`
      const contactPoints = [silent, rig.node('us').host, rig.node('eu').host, rig.node('asia').host]
      // On a busy machine, a contact point can take longer to respond than a server waits for it.
      const patientClock = { ...runtime, deadline: () => runtime.deadline(TIMEOUT_MS) }
      const store = await open({ contactPoints }, silentLogger, patientClock)
      try {
        expect(await usedBy(store)).toBe('us')
      } finally {
        await store.close()
      }
    })

    it('[CAS-6] must exist, and the error lists the available data centers', async () => {
      await expect(open({ localDataCenter: 'atlantis' })).rejects.toThrow(
        'Cassandra has no data center "atlantis" (found "asia", "eu", "us"); check CASSANDRA_LOCAL_DC',
      )
    })
  })

  describe('LOCAL_SERIAL', () => {
    it('[CAS-9] is rejected with replicas in several data centers, unless CASSANDRA_SERIAL_SINGLE_DC is set', async () => {
      const local = { localDataCenter: 'eu', serialConsistency: 'LOCAL_SERIAL' } as const
      await expect(open(local)).rejects.toThrow(
        /^LOCAL_SERIAL is not safe in keyspace game_backend, which is replicated to asia, eu, us: .*CASSANDRA_SERIAL_SINGLE_DC=true/,
      )
      const store = await open({ ...local, serialSingleDc: true })
      try {
        expect(await start(store)).toMatchObject({ outcome: 'created' })
      } finally {
        await store.close()
      }
    })

    it('[CAS-9] is rejected before a sessions table is adopted', async () => {
      // The test uses one node, so that it need not wait for the others to learn about the keyspace.
      const address = rig.node('eu').host
      const cql = (query: string) => admin.execute(query, [], { host: admin.hosts.get(address) })
      await cql(
        "CREATE KEYSPACE legacy WITH replication = {'class': 'NetworkTopologyStrategy', 'replication_factor': 1}",
      )
      await cql(
        'CREATE TABLE legacy.sessions (session_id text PRIMARY KEY, user_id text, region text, started_at timestamp, status text)',
      )

      const opening = open({
        contactPoints: [address],
        keyspace: 'legacy',
        serialConsistency: 'LOCAL_SERIAL',
        // This setting applies only to a new keyspace, so it must not hide the problem.
        replication: { class: 'NetworkTopologyStrategy', eu: 1 },
      })

      await expect(opening).rejects.toThrow('LOCAL_SERIAL is not safe in keyspace legacy')
      const { rows } = await cql("SELECT * FROM system_schema.columns WHERE keyspace_name = 'legacy'")
      expect(rows).toHaveLength(5)
    })
  })

  describe('two servers in different data centers', () => {
    it('[SES-2] create exactly one session for 50 concurrent start requests', async () => {
      const stores = await Promise.all(['eu', 'us'].map((localDataCenter) => open({ localDataCenter })))
      try {
        const userId = `racer-${runtime.newId()}`
        const starts = Array.from({ length: STARTS / stores.length }, () =>
          stores.map((store) => start(store, userId)),
        )
        const results = await Promise.all(starts.flat())
        expect(results).toHaveLength(STARTS)
        expect(new Set(results.map(({ session }) => session.sessionId)).size).toBe(1)
        expect(results.filter(({ outcome }) => outcome === 'created')).toHaveLength(1)
        for (const store of stores) {
          const query = { userId, status: 'active' as const, nowMs: runtime.wallNowMs(), limit: 10 }
          const { sessions } = await inTime(TIMEOUT_MS, (deadline) => store.listByUser(query, deadline))
          expect(sessions).toEqual([results[0]?.session])
        }
      } finally {
        await Promise.all(stores.map((store) => store.close()))
      }
    })
  })

  describe('a keep-alive in one data center', () => {
    it('[SITE-2] is always seen by an expiry check in another data center, even if both use LOCAL_QUORUM', async () => {
      const { ttlMs } = SETTINGS
      const stores = await Promise.all(
        ['eu', 'us'].map((localDataCenter) => open({ localDataCenter, consistency: 'LOCAL_QUORUM' })),
      )
      const [eu, us] = stores
      if (!eu || !us) throw new Error('expected two stores')
      try {
        await Promise.all(
          Array.from({ length: READ_ATTEMPTS }, async () => {
            const { session } = await start(eu)
            const { sessionId, startedAtMs } = session
            const seenMs = startedAtMs + ttlMs / 4
            const kept = await inTime(TIMEOUT_MS, (deadline) => eu.keepAlive(sessionId, seenMs, deadline))
            expect(kept).toEqual({ session, expiresAtMs: seenMs + ttlMs })
            const lookUp = (nowMs: number) =>
              inTime(TIMEOUT_MS, (deadline) => us.find(sessionId, nowMs, deadline))
            expect(await lookUp(seenMs + ttlMs - 1)).toEqual(session)
            expect(await lookUp(seenMs + ttlMs)).toMatchObject({
              status: 'expired',
              exitedAtMs: seenMs + ttlMs,
            })
          }),
        )
      } finally {
        await Promise.all(stores.map((store) => store.close()))
      }
    })
  })
}
