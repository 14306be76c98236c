import { describe, expect, it } from '@jest/globals'
import { SessionEndedError, SessionNotFoundError } from '#src/backend/sessions/errors.ts'
import { SessionService } from '#src/backend/sessions/session-service.ts'
import {
  DEFAULT_SESSION_SETTINGS,
  sessionIdForKey,
  type SessionSettings,
} from '#src/backend/sessions/session.ts'
import { memorySessionStore, MemoryTables } from '#support/memory-session-store.ts'
import { manualRuntime } from '#support/manual-runtime.ts'
import { requestContext } from '#support/request-context.ts'

function createService(
  region = 'eu',
  sessionSettings: SessionSettings = DEFAULT_SESSION_SETTINGS,
  { tables, runtime, advance } = { tables: new MemoryTables(), ...manualRuntime() },
) {
  const unavailable = new Set<string>()
  const recorded: string[] = []
  const store = memorySessionStore(runtime, { tables, sessionSettings })
  const events = {
    sessionStarted: (outcome: string) => recorded.push(`started: ${outcome}`),
    sessionExited: (outcome: string) => recorded.push(`exited: ${outcome}`),
    sessionReplaced: () => recorded.push('replaced'),
    sessionRelocated: () => recorded.push('relocated'),
  }
  const knownRegions = { isUnavailable: (name: string) => unavailable.has(name) }
  const service = new SessionService(store, runtime, region, events, knownRegions)
  const context = () => requestContext(runtime)
  const start = (userId: string, sessionId = runtime.newId()) =>
    service.start({ userId, sessionId, idFrom: 'here', mayRepeat: false }, context())
  return { service, start, context, advance, runtime, recorded, unavailable }
}

/** Creates two servers in different regions that share the same data. */
function newRegions(sessionSettings?: SessionSettings) {
  const shared = { tables: new MemoryTables(), ...manualRuntime() }
  return [createService('eu', sessionSettings, shared), createService('us', sessionSettings, shared)] as const
}

describe('the session service', () => {
  it('starts sessions in its own region, using its own clock', async () => {
    const { start, runtime } = createService('us')
    const { session } = await start('ann')
    expect(session).toMatchObject({
      userId: 'ann',
      region: 'us',
      startedAtMs: runtime.wallNowMs(),
      status: 'active',
    })
  })

  it('[SITE-2] lists the last relocation even if the stored history lags', async () => {
    const { service, start, context } = createService()
    const { session } = await start('ann')
    const relocated = await service.relocate(session.sessionId, 'us', context())
    expect(await service.listRelocations(relocated, context())).toEqual([relocated.lastRelocation])
    const lastRelocation = { from: 'us', to: 'asia', atMs: session.startedAtMs + 1 }
    expect(await service.listRelocations({ ...relocated, lastRelocation }, context())).toEqual([
      lastRelocation,
      relocated.lastRelocation,
    ])
  })

  it('[SES-23] reports a replaced session to the metrics', async () => {
    const { start, recorded } = createService('eu', { policy: 'replace', ttlMs: 0 })
    await start('ann')
    await start('ann')
    expect(recorded).toEqual(['started: created', 'replaced', 'started: created'])
  })

  it('[SES-27] extends an active session, and rejects a keep-alive for an ended session', async () => {
    const { service, start, context, advance } = createService('eu', { policy: 'resume', ttlMs: 10_000 })
    const { session } = await start('ann')
    await advance(9_000)
    const { expiresAtMs } = await service.keepAlive(session.sessionId, context())
    expect((expiresAtMs ?? 0) - session.startedAtMs).toBe(19_000)
    await advance(9_000)
    expect(await service.find(session.sessionId, context())).toEqual(session)
    await advance(1_000)
    await expect(service.keepAlive(session.sessionId, context())).rejects.toThrow(SessionEndedError)
    await expect(service.keepAlive('nobody', context())).rejects.toThrow(SessionNotFoundError)
  })

  it('starts a new session after an exit', async () => {
    const { service, start, context, advance } = createService()
    const one = await start('ann')
    await advance(60_000)
    const exited = await service.exit(one.session.sessionId, context())
    expect(exited.exitedAtMs - one.session.startedAtMs).toBe(60_000)
    const two = await start('ann')
    expect(two.outcome).toBe('created')
    expect(two.session.sessionId).not.toBe(one.session.sessionId)
  })

  it('names an unknown session in its error', async () => {
    const { service, context, runtime } = createService()
    const id = runtime.newId()
    await expect(service.exit(id, context())).rejects.toThrow(SessionNotFoundError)
    await expect(service.find(id, context())).rejects.toThrow(id)
  })

  it('records the outcome of each start and exit request in the metrics', async () => {
    const { service, start, context, recorded } = createService()
    const { session } = await start('ann')
    await start('ann')
    await service.exit(session.sessionId, context())
    await service.exit(session.sessionId, context())
    expect(recorded).toEqual(['started: created', 'started: resumed', 'exited: ended', 'exited: repeated'])
  })
})

describe('a session whose region is unavailable', () => {
  it("[SES-33] relocates to the region of the server that handles the user's next start request", async () => {
    const [eu, us] = newRegions()
    const { session } = await eu.start('ann')
    expect(await us.start('ann')).toEqual({ outcome: 'resumed', session })
    us.unavailable.add('eu')
    const failedOver = await us.start('ann')
    expect(failedOver).toMatchObject({ outcome: 'resumed', session: { region: 'us', epoch: 1 } })
    expect(await eu.service.find(session.sessionId, eu.context())).toEqual(failedOver.session)
    expect(await eu.start('ann')).toEqual(failedOver)
    expect(us.recorded).toEqual(['started: resumed', 'relocated', 'started: resumed'])
  })

  it('[SES-4] also relocates when its start request is retried, unless the session has ended', async () => {
    const [eu, us] = newRegions({ policy: 'replace', ttlMs: 0 })
    const { session } = await eu.start('ann')
    us.unavailable.add('eu')
    const retried = await us.start('ann', session.sessionId)
    expect(retried).toMatchObject({ outcome: 'repeated', session: { region: 'us', version: 2 } })

    const other = await eu.start('bob')
    const ended = await eu.service.exit(other.session.sessionId, eu.context())
    expect((await us.start('bob', other.session.sessionId)).session).toEqual(ended)
  })
})

describe('the session ID for an idempotency key', () => {
  it('[SES-4] is the same on every server, and differs for another user or key', () => {
    expect(sessionIdForKey('ann', 'k1')).toBe(sessionIdForKey('ann', 'k1'))
    const ids = [sessionIdForKey('ann', 'k1'), sessionIdForKey('ann', 'k2'), sessionIdForKey('bob', 'k1')]
    expect(new Set(ids).size).toBe(3)
  })

  it('[SES-4] does not collide when the user or key contains separator characters', () => {
    expect(sessionIdForKey('a","b', 'c')).not.toBe(sessionIdForKey('a', 'b","c'))
  })
})
