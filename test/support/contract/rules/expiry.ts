import { describe, expect, it } from '@jest/globals'
import { DEFAULT_POLICY } from '#src/backend/sessions/ports.ts'
import { type OpenStores, type Servers, useServers } from '../contract-servers.ts'
import { times } from './parallel.ts'

const TTL_MS = 60_000
const HOUR_MS = 3_600_000

export function expiryRules(open: OpenStores): void {
  describe('session expiry', () => {
    const servers = useServers(open, { policy: 'resume', ttlMs: TTL_MS })
    timeRules(servers)
    keepAliveRules(servers)
    sweepRules(servers)
  })
  describe('session expiry under the reject policy', () => {
    const servers = useServers(open, { policy: 'reject', ttlMs: TTL_MS })

    it('[SES-25] an expired session does not block a new session', async () => {
      const { first, second, command } = servers()
      const { session } = await first.start(command())
      const nowMs = session.startedAtMs + TTL_MS
      expect(await second.start(command({ userId: session.userId, nowMs }))).toMatchObject({
        outcome: 'created',
        ended: { sessionId: session.sessionId, status: 'expired', exitedAtMs: nowMs },
      })
    })
  })
}

function timeRules(servers: () => Servers): void {
  /** Every call that can detect an expired session. */
  const reads: Record<
    string,
    (servers: Servers, id: string, userId: string, nowMs: number) => Promise<unknown>
  > = {
    'a look-up': ({ second }, id, _user, nowMs) => second.find(id, nowMs),
    'an exit': ({ second }, id, _user, nowMs) => second.exit(id, nowMs),
    'a keep-alive': ({ second }, id, _user, nowMs) => second.keepAlive(id, nowMs),
    'a start': ({ second, command }, _id, userId, nowMs) => second.start(command({ userId, nowMs })),
    'a retry of its start': ({ second, command }, sessionId, userId, nowMs) =>
      second.start(command({ sessionId, userId, nowMs })),
    "the user's list": ({ second }, _id, userId, nowMs) => second.userSessions(userId, nowMs),
  }
  it('[SES-34] no call expires a session while expiry is paused, and a late keep-alive extends it', async () => {
    const { first, second, command } = servers()
    second.store.setPolicy({ ...DEFAULT_POLICY, expiryNowMs: () => 0 })
    try {
      for (const [name, read] of Object.entries(reads)) {
        const { session } = await first.start(command())
        const lateMs = session.startedAtMs + 2 * TTL_MS
        await read(servers(), session.sessionId, session.userId, lateMs)
        const found = await first.find(
          session.sessionId,
          name === 'a keep-alive' ? lateMs : session.startedAtMs,
        )
        expect([name, found?.status]).toEqual([name, name === 'an exit' ? 'exited' : 'active'])
      }
    } finally {
      second.store.setPolicy(DEFAULT_POLICY)
    }
  })

  for (const [name, read] of Object.entries(reads)) {
    it(`[SES-25] ${name} detects an expired session and ends it as of its expiry time`, async () => {
      const { first, second, command } = servers()
      const { session } = await first.start(command())
      const endMs = session.startedAtMs + TTL_MS
      await read(servers(), session.sessionId, session.userId, endMs + 2 * HOUR_MS)
      const expected = { ...session, status: 'expired', exitedAtMs: endMs, version: 2 }
      for (const server of [first, second]) {
        expect(await server.find(session.sessionId, endMs + 5 * HOUR_MS)).toEqual(expected)
      }
      expect(await first.activeSessions(session.region, endMs)).toEqual([])
    })
  }

  it('[SES-25] a session stays active until its last millisecond', async () => {
    const { first, second, command } = servers()
    const { session } = await first.start(command())
    const nowMs = session.startedAtMs + TTL_MS - 1
    expect(await second.find(session.sessionId, nowMs)).toEqual(session)
    expect(await second.start(command({ userId: session.userId, nowMs }))).toMatchObject({
      outcome: 'resumed',
      session,
    })
    expect(await second.activeSessions(session.region, nowMs)).toEqual([session])
  })

  it('[SES-26] an exit request for an expired session reports that it expired and when', async () => {
    const { first, second, command } = servers()
    const { session } = await first.start(command())
    const exits = await Promise.all(
      times(20, (index) =>
        (index % 2 === 0 ? first : second).exit(session.sessionId, session.startedAtMs + TTL_MS + index),
      ),
    )
    const expected = {
      ...session,
      status: 'expired',
      exitedAtMs: session.startedAtMs + TTL_MS,
      version: 2,
    }
    for (const exit of exits) expect(exit).toEqual({ outcome: 'repeated', session: expected })
  })

  it('[SES-2] concurrent start requests end an expired session once and create one new session', async () => {
    const { first, second, command } = servers()
    const { session } = await first.start(command())
    const nowMs = session.startedAtMs + TTL_MS
    const results = await Promise.all(
      times(40, (index) =>
        (index % 2 === 0 ? first : second).start(command({ userId: session.userId, nowMs })),
      ),
    )
    const created = results.filter(({ outcome }) => outcome === 'created')
    expect(created).toHaveLength(1)
    const listed = await first.userSessions(session.userId, nowMs)
    expect(listed.map(({ status }) => status)).toEqual(['active', 'expired'])
    for (const result of results) expect(result.session).toEqual(created[0]?.session)
  })

  it('[SES-3] a session that is ended before it expires keeps its exit time', async () => {
    const { first, second, command } = servers()
    const { session } = await first.start(command())
    const ended = await first.exit(session.sessionId, session.startedAtMs + 5)
    const laterMs = session.startedAtMs + TTL_MS + HOUR_MS
    expect(await second.exit(session.sessionId, laterMs)).toEqual({
      outcome: 'repeated',
      session: ended?.session,
    })
    expect(await second.sweep(session.region, laterMs)).toBe(0)
    expect(await second.find(session.sessionId, laterMs)).toEqual(ended?.session)
  })
}

function keepAliveRules(servers: () => Servers): void {
  it('[SES-27] a keep-alive on any server extends the session', async () => {
    const { first, second, command } = servers()
    const { session } = await first.start(command())
    const seenMs = session.startedAtMs + TTL_MS - 1
    expect(await second.keepAlive(session.sessionId, seenMs)).toEqual({
      session,
      expiresAtMs: seenMs + TTL_MS,
    })
    expect(await first.find(session.sessionId, seenMs + TTL_MS - 1)).toEqual(session)
    expect(await first.find(session.sessionId, seenMs + TTL_MS)).toMatchObject({
      status: 'expired',
      exitedAtMs: seenMs + TTL_MS,
    })
  })

  it('[SES-35] a keep-alive that is dated ahead counts from that date, even after a later heartbeat', async () => {
    const { first, second, command } = servers()
    const { session } = await first.start(command())
    const nowMs = session.startedAtMs + TTL_MS - 1_000
    await first.keepAliveAhead(session.sessionId, nowMs, 20_000)
    await second.keepAlive(session.sessionId, nowMs + 1)
    const endMs = nowMs + 20_000 + TTL_MS
    expect(await second.find(session.sessionId, endMs - 1)).toMatchObject({ status: 'active' })
    expect(await second.find(session.sessionId, endMs)).toMatchObject({ exitedAtMs: endMs })
  })

  it('[SES-27] the latest keep-alive wins when keep-alives arrive out of order', async () => {
    const { first, second, command } = servers()
    const { session } = await first.start(command())
    await first.keepAlive(session.sessionId, session.startedAtMs + 1_000)
    await second.keepAlive(session.sessionId, session.startedAtMs + 400)
    const endMs = session.startedAtMs + 1_000 + TTL_MS
    expect(await second.find(session.sessionId, endMs - 1)).toMatchObject({ status: 'active' })
    expect(await second.find(session.sessionId, endMs)).toMatchObject({ exitedAtMs: endMs })
  })

  it('[SES-27] a keep-alive does not change an ended session, and does not find an unknown session', async () => {
    const { first, second, command, runtime } = servers()
    const { session } = await first.start(command())
    const ended = await first.exit(session.sessionId, session.startedAtMs + 1)
    expect(await second.keepAlive(session.sessionId, session.startedAtMs + 2)).toEqual({
      session: ended?.session,
    })
    expect(await second.find(session.sessionId)).toEqual(ended?.session)
    expect(await second.keepAlive(runtime.newId(), 1)).toBeUndefined()
    expect(await second.keepAlive('no id', 1)).toBeUndefined()
  })

  it('[SES-27] an expired session cannot be revived', async () => {
    const { first, second, command } = servers()
    const { session } = await first.start(command())
    const endMs = session.startedAtMs + TTL_MS
    expect(await second.keepAlive(session.sessionId, endMs)).toEqual({
      session: { ...session, status: 'expired', exitedAtMs: endMs, version: 2 },
    })
    await second.keepAlive(session.sessionId, endMs - 1_000)
    expect(await first.find(session.sessionId, endMs)).toMatchObject({ status: 'expired', exitedAtMs: endMs })
  })
}

function sweepRules(servers: () => Servers): void {
  it('[SES-28] a sweep ends only sessions whose grace period has passed', async () => {
    const { first, second, command, newRegion } = servers()
    const region = newRegion()
    const { nowMs } = command()
    const old = await Promise.all(
      times(7, (index) => first.start(command({ region, nowMs: nowMs - TTL_MS - 5_000 - index }))),
    )
    const kept = old.slice(0, 2).map(({ session }) => session)
    for (const { sessionId } of kept) await second.keepAlive(sessionId, nowMs - TTL_MS + 1_000)
    const { session: young } = await first.start(command({ region, nowMs }))

    expect(await second.sweep(region, nowMs, { graceMs: 10_000, limit: 3 })).toBe(0)
    expect(await second.sweep(region, nowMs, { graceMs: 5_000, limit: 3 })).toBe(5)
    expect(await first.sweep(region, nowMs, { graceMs: 5_000, limit: 3 })).toBe(0)
    const active = await first.activeSessions(region, nowMs)
    expect(new Set(active)).toEqual(new Set([young, ...kept]))
    for (const { session } of old.slice(2)) {
      expect(await first.find(session.sessionId, nowMs)).toMatchObject({
        status: 'expired',
        exitedAtMs: session.startedAtMs + TTL_MS,
      })
    }
  })

  it('[SES-28] every server can list the regions that have active sessions', async () => {
    const { first, second, command } = servers()
    const one = command()
    const { session: other } = await first.start(command())
    await second.start(one)
    for (const server of [first, second]) {
      expect(await server.activeRegions()).toEqual(expect.arrayContaining([one.region, other.region]))
    }
  })
}
