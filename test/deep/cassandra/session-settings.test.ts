import { afterEach, beforeEach, describe, expect, it } from '@jest/globals'
import { silentLogger } from '#src/base/logger-port.ts'
import { DEFAULT_SESSION_SETTINGS, type SessionSettings } from '#src/backend/sessions/session.ts'
import { updateCassandraSettings } from '#src/backend/storage/cassandra/open-session-store.ts'
import { runtime, emptyKeyspace, type TestKeyspace } from '#support/cassandra/keyspaces.ts'

describe('session settings', () => {
  let keyspace: TestKeyspace

  beforeEach(async () => {
    keyspace = await emptyKeyspace()
  })
  afterEach(() => keyspace.drop())

  const opens = async (sessionSettings: SessionSettings) => (await keyspace.open({ sessionSettings })).close()
  const settingsNow = (change: Partial<SessionSettings> = {}) =>
    updateCassandraSettings(keyspace.options, change, runtime, silentLogger)
  const reject = { policy: 'reject', ttlMs: 90_000 } as const

  it('[CAS-4] are set by the first server, until an operator changes them', async () => {
    await opens(reject)
    expect(await settingsNow()).toMatchObject({ before: reject, now: reject })
    await expect(opens({ ...reject, ttlMs: 60_000 })).rejects.toThrow(
      'uses ACTIVE_SESSION_POLICY=reject SESSION_TTL_SECONDS=90, but this server is configured with ' +
        'ACTIVE_SESSION_POLICY=reject SESSION_TTL_SECONDS=60',
    )
    const now = { policy: 'replace', ttlMs: 90_000 } as const
    expect(await settingsNow({ policy: 'replace' })).toMatchObject({ before: reject, now })
    await expect(opens(reject)).rejects.toThrow('uses ACTIVE_SESSION_POLICY=replace')
    await opens(now)
  })

  it('[CAS-4] can be set before the first server starts', async () => {
    expect(await settingsNow(reject)).toMatchObject({ before: undefined, now: reject })
    await opens(reject)
  })

  it('[CAS-4] come from exactly one server when several start concurrently with different settings', async () => {
    const competingSettings = [DEFAULT_SESSION_SETTINGS, reject]
    const results = await Promise.allSettled(competingSettings.map(opens))
    const stored = (await settingsNow()).now
    const wanted = competingSettings.map((sessionSettings) =>
      sessionSettings.policy === stored.policy && sessionSettings.ttlMs === stored.ttlMs
        ? 'fulfilled'
        : 'rejected',
    )
    expect(results.map(({ status }) => status)).toEqual(wanted)
  })
})
