import { afterEach, beforeEach, describe, expect, it } from '@jest/globals'
import { silentLogger } from '../../src/base/logger-port.ts'
import { DEFAULT_RULES, type SessionRules } from '../../src/backend/sessions/session.ts'
import { updateCassandraRules } from '../../src/backend/storage/cassandra/open-session-store.ts'
import { runtime, testKeyspace, type TestKeyspace } from './keyspaces.ts'

describe('session rules', () => {
  let keyspace: TestKeyspace

  beforeEach(async () => {
    keyspace = await testKeyspace()
  })
  afterEach(() => keyspace.drop())

  const opens = async (rules: SessionRules) => (await keyspace.open({ rules })).close()
  const rulesNow = (change: Partial<SessionRules> = {}) =>
    updateCassandraRules(keyspace.options, change, runtime, silentLogger)
  const reject = { policy: 'reject', ttlMs: 90_000 } as const

  it('[CAS-4] are set by the first server, until an operator changes them', async () => {
    await opens(reject)
    expect(await rulesNow()).toMatchObject({ before: reject, now: reject })
    await expect(opens({ ...reject, ttlMs: 60_000 })).rejects.toThrow(
      'uses ACTIVE_SESSION_POLICY=reject SESSION_TTL_SECONDS=90, but this server is configured with ' +
        'ACTIVE_SESSION_POLICY=reject SESSION_TTL_SECONDS=60',
    )
    const now = { policy: 'replace', ttlMs: 90_000 } as const
    expect(await rulesNow({ policy: 'replace' })).toMatchObject({ before: reject, now })
    await expect(opens(reject)).rejects.toThrow('uses ACTIVE_SESSION_POLICY=replace')
    await opens(now)
  })

  it('[CAS-4] can be set before the first server starts', async () => {
    expect(await rulesNow(reject)).toMatchObject({ before: undefined, now: reject })
    await opens(reject)
  })

  it('[CAS-4] come from exactly one server when several start concurrently with different rules', async () => {
    const competingRules = [DEFAULT_RULES, reject]
    const results = await Promise.allSettled(competingRules.map(opens))
    const stored = (await rulesNow()).now
    const wanted = competingRules.map((rules) =>
      rules.policy === stored.policy && rules.ttlMs === stored.ttlMs ? 'fulfilled' : 'rejected',
    )
    expect(results.map(({ status }) => status)).toEqual(wanted)
  })
})
