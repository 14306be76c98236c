import type { RequestContext } from '../../base/request-context.ts'
import type { Runtime } from '../../base/runtime-port.ts'
import { exitSession, type StartRequest, type StartResult } from './decide.ts'
import { RegionFullError, SessionEndedError, SessionNotFoundError } from './errors.ts'
import type {
  ActiveSessionsQuery,
  KeepAliveResult,
  KnownRegions,
  SessionEvents,
  SessionPage,
  SessionStore,
  UserSessionsQuery,
} from './ports.ts'
import {
  type EndedSession,
  MAX_RELOCATIONS_KEPT,
  type Relocation,
  type Session,
  type SessionExit,
} from './session.ts'

/** Runs before each session start. Throw an error to reject the request. */
export type StartGuard = (userId: string, context: RequestContext) => Promise<void>

/** Runs session operations on this server. New sessions are created in the server's own region. */
export class SessionService {
  readonly #store: SessionStore
  readonly #runtime: Runtime
  readonly #region: string
  readonly #events: SessionEvents
  readonly #knownRegions: KnownRegions
  readonly #guardStart: StartGuard | undefined

  constructor(
    store: SessionStore,
    runtime: Runtime,
    region: string,
    events: SessionEvents,
    knownRegions: KnownRegions,
    guardStart?: StartGuard,
  ) {
    this.#store = store
    this.#runtime = runtime
    this.#region = region
    this.#events = events
    this.#knownRegions = knownRegions
    this.#guardStart = guardStart
  }

  async start(request: StartRequest, context: RequestContext): Promise<StartResult> {
    if (this.#guardStart) await this.#guardStart(request.userId, context)
    const command = { ...request, region: this.#region, nowMs: this.#runtime.wallNowMs() }
    const stored = await this.#store.start(command, context.deadline)
    const result = await this.#failOver(stored, request.existingOnly ?? false, context)
    if (result.ended?.status === 'exited') this.#events.sessionReplaced(result.ended)
    this.#events.sessionStarted(result.outcome, result.session)
    context.log.debug('session start completed', {
      session_id: result.session.sessionId,
      outcome: result.outcome,
      of_region: result.session.region,
    })
    return result
  }

  /**
   * If the user's existing session is in an unavailable region, relocates the session to the local region. This lets
   * the player keep playing.
   */
  async #failOver(result: StartResult, isFull: boolean, context: RequestContext): Promise<StartResult> {
    const { sessionId, region: from, status } = result.session
    if (status !== 'active' || from === this.#region || !this.#knownRegions.isUnavailable(from)) return result
    if (isFull) throw new RegionFullError(this.#region)
    const session = await this.#relocateSession(sessionId, { to: this.#region, from }, context)
    // If the session ended before the relocation, return the original result, which was correct when it was read.
    return session?.status === 'active' ? { ...result, session } : result
  }

  /** Relocates an active session to the region `to`. Does nothing if the session is already in that region. */
  async relocate(sessionId: string, to: string, context: RequestContext): Promise<Session> {
    const session = await this.#relocateSession(sessionId, { to }, context)
    if (!session) throw notFound(sessionId)
    throwIfEnded(session)
    return session
  }

  async #relocateSession(
    sessionId: string,
    regions: { readonly to: string; readonly from?: string },
    context: RequestContext,
  ): Promise<Session | undefined> {
    const command = { ...regions, nowMs: this.#runtime.wallNowMs() }
    const result = await this.#store.relocate(sessionId, command, context.deadline)
    if (result?.hasRelocated) {
      this.#events.sessionRelocated(result.session)
      const { lastRelocation } = result.session
      context.log.info('session relocated', {
        session_id: sessionId,
        from_region: lastRelocation?.from,
        to_region: lastRelocation?.to,
      })
    }
    return result?.session
  }

  /** Returns the session's most recent relocations, newest first. */
  async listRelocations(
    { sessionId, lastRelocation }: Session,
    context: RequestContext,
  ): Promise<readonly Relocation[]> {
    const relocations = await this.#store.listRelocations(sessionId, context.deadline)
    // The stored history can lag behind the session, for example after a relocation at another site. If the session's
    // last relocation is missing from the history, add it.
    const isCurrent =
      !lastRelocation ||
      relocations.some(({ to, atMs }) => to === lastRelocation.to && atMs === lastRelocation.atMs)
    return isCurrent ? relocations : [lastRelocation, ...relocations].slice(0, MAX_RELOCATIONS_KEPT)
  }

  async exit(sessionId: string, context: RequestContext, owner?: string): Promise<SessionExit> {
    const nowMs = this.#runtime.wallNowMs()
    const result = await this.#store.exit(sessionId, nowMs, context.deadline, owner)
    if (result) {
      this.#events.sessionExited(result.outcome, result.session)
      return result.session
    }

    // This exit emits no event, because a listener could mistake it for the end of the user's current session.
    const adopted = await this.#store.exitAdopted?.(sessionId, nowMs, context.deadline, owner)
    if (!adopted) throw notFound(sessionId)
    return adopted
  }

  /** Deletes all of the user's sessions. Reports the active sessions as exited, and returns them. */
  async eraseUser(userId: string, context: RequestContext): Promise<readonly EndedSession[]> {
    const active = await this.#store.eraseUser(userId, context.deadline)
    const ended = active.map((session) => exitSession(session, this.#runtime.wallNowMs()))
    for (const session of ended) this.#events.sessionExited('ended', session)
    return ended
  }

  async keepAlive(sessionId: string, context: RequestContext, owner?: string): Promise<KeepAliveResult> {
    const result = await this.#store.keepAlive(sessionId, this.#runtime.wallNowMs(), context.deadline, owner)
    if (!result) throw notFound(sessionId)
    throwIfEnded(result.session)
    return result
  }

  async find(sessionId: string, context: RequestContext, owner?: string): Promise<Session> {
    const session = await this.#store.find(sessionId, this.#runtime.wallNowMs(), context.deadline, owner)
    if (!session) throw notFound(sessionId)
    return session
  }

  listByUser(query: Omit<UserSessionsQuery, 'nowMs'>, context: RequestContext): Promise<SessionPage> {
    return this.#store.listByUser({ ...query, nowMs: this.#runtime.wallNowMs() }, context.deadline)
  }

  /** Returns the region of the user's newest session, if that session is active. */
  async findRegion(userId: string, context: RequestContext): Promise<string | undefined> {
    const [session] = (await this.listByUser({ userId, limit: 1 }, context)).sessions
    return session?.status === 'active' ? session.region : undefined
  }

  countActive(region: string, context: RequestContext): Promise<number> {
    return this.#store.countActive(region, context.deadline)
  }

  listActive(query: Omit<ActiveSessionsQuery, 'nowMs'>, context: RequestContext): Promise<SessionPage> {
    return this.#store.listActive({ ...query, nowMs: this.#runtime.wallNowMs() }, context.deadline)
  }
}

function throwIfEnded({ sessionId, status }: Session): void {
  if (status !== 'active')
    throw new SessionEndedError(`Session ${sessionId} has already ${status}. Start a new session.`)
}

function notFound(sessionId: string): SessionNotFoundError {
  return new SessionNotFoundError(`Session ${sessionId} was not found.`)
}
