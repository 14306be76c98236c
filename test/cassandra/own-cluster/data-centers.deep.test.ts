import { describe, expect, it } from '@jest/globals'
import { inTime, runtime } from '../keyspaces.ts'
import type { SessionStore } from '../../../src/backend/sessions/ports.ts'
import type { Session } from '../../../src/backend/sessions/session.ts'
import { Workload } from '../faults/workload.ts'
import { commitLevelTests } from './commit-level.ts'
import { evacuationTests } from './evacuation.ts'
import { DEADLINE_MS, find, FAULT_TIMEOUTS, Play, start, until } from './play.ts'
import { hostIn, READ_ATTEMPTS, nodeIn, open, RULES, usedBy } from './three-data-centers.ts'

const STARTS = 50
const MIN_RESPONSES = 100

describe('the local data centre', () => {
  it('[CAS-28] is the configured one, and gets the requests', async () => {
    const store = await open({ localDataCenter: 'us' })
    try {
      expect(await usedBy(store)).toBe('us')
    } finally {
      await store.close()
    }
  })

  it('[CAS-6] is that of the first contact point that answers', async () => {
    const silent = `127.0.0.99:${hostIn('eu').split(':')[1]}`
    const store = await open({ contactPoints: [silent, hostIn('eu'), hostIn('main'), hostIn('us')] })
    try {
      expect(await usedBy(store)).toBe('eu')
    } finally {
      await store.close()
    }
  })

  it('[CAS-6] that does not exist is refused, naming those that do', async () => {
    await expect(open({ localDataCenter: 'atlantis' })).rejects.toThrow(
      'Cassandra has no data center "atlantis" (found "eu", "main", "us"); check CASSANDRA_LOCAL_DC',
    )
  })
})

describe('LOCAL_SERIAL', () => {
  it('[CAS-9] is refused with replicas in several data centres, unless CASSANDRA_SERIAL_SINGLE_DC is set', async () => {
    const local = { localDataCenter: 'eu', serialConsistency: 'LOCAL_SERIAL' } as const
    await expect(open(local)).rejects.toThrow(
      /^LOCAL_SERIAL is not safe in keyspace game, which is replicated to eu, main, us: .*CASSANDRA_SERIAL_SINGLE_DC=true/,
    )
    const store = await open({ ...local, serialSingleDc: true })
    try {
      expect(await start(store)).toMatchObject({ outcome: 'created' })
    } finally {
      await store.close()
    }
  })
})

describe('two servers in different data centres', () => {
  it('[SES-2] leave one active session of 50 starts at once, created once', async () => {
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
        const { sessions } = await inTime(DEADLINE_MS, (deadline) => store.listByUser(query, deadline))
        expect(sessions).toEqual([results[0]?.session])
      }
    } finally {
      await Promise.all(stores.map((store) => store.close()))
    }
  })
})

describe('a keep-alive in one data centre', () => {
  it('[CAS-31] is never missed by an expiry in another, even if both use LOCAL_QUORUM', async () => {
    const { ttlMs } = RULES
    const stores = await Promise.all(
      ['eu', 'us'].map((localDataCenter) => open({ localDataCenter, consistency: 'LOCAL_QUORUM' })),
    )
    const [eu, us] = stores
    if (!eu || !us) throw new Error('both are open')
    try {
      await Promise.all(
        Array.from({ length: READ_ATTEMPTS }, async () => {
          const { session } = await start(eu)
          const { sessionId, startedAtMs } = session
          const seenMs = startedAtMs + ttlMs / 4
          const kept = await inTime(DEADLINE_MS, (deadline) => eu.keepAlive(sessionId, seenMs, deadline))
          expect(kept).toEqual({ session, expiresAtMs: seenMs + ttlMs })
          const lookUp = (nowMs: number) =>
            inTime(DEADLINE_MS, (deadline) => us.find(sessionId, nowMs, deadline))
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

describe('the commit level of conditional writes', commitLevelTests)

describe('a region that is emptied', evacuationTests)

describe('a data centre that fails', () => {
  it('[CAS-28] loses no acknowledged write, and stops no call', async () => {
    const eu = nodeIn('eu')
    const store = await open({ localDataCenter: 'eu' })
    const play = new Play(store)
    try {
      await play.waitForResponses(MIN_RESPONSES)
      await eu.kill()
      await play.waitForResponses(MIN_RESPONSES)
      await play.end()

      const another = await open({ localDataCenter: 'eu' })
      try {
        await expectAll(another, play.succeeded)
      } finally {
        await another.close()
      }

      await eu.start()
      await until('the store uses its data centre again', async () => (await usedBy(store)) === 'eu')
      await expectAll(store, play.succeeded)
    } finally {
      await play.end().catch(() => {})
      await store.close()
    }
  })

  it('[CAS-37] or only stands still loses and changes no acknowledged write', async () => {
    const eu = nodeIn('eu')
    const stores = [
      await open({ ...FAULT_TIMEOUTS, localDataCenter: 'eu' }),
      await open({ ...FAULT_TIMEOUTS, localDataCenter: 'us' }),
    ]
    const workload = new Workload(stores, 'data centre')
    try {
      await workload.waitForResponses(MIN_RESPONSES)
      eu.pause()
      await workload.waitForResponses(MIN_RESPONSES)
      eu.resume()
      await workload.waitForResponses(MIN_RESPONSES)
      await workload.end()
      const later = await open({ ...FAULT_TIMEOUTS, localDataCenter: 'main' })
      stores.push(later)
      await workload.expectConsistentHistory(later)
    } finally {
      eu.resume()
      await workload.end().catch(() => {})
      await Promise.all(stores.map((store) => store.close()))
    }
  })
})

async function expectAll(store: SessionStore, succeeded: ReadonlyMap<string, Session>): Promise<void> {
  const found = await Promise.all([...succeeded.keys()].map((id) => find(store, id)))
  expect(found).toEqual([...succeeded.values()])
}
