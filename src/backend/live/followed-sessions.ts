import { errorMessage } from '../../base/errors.ts'
import type { Logger } from '../../base/logger-port.ts'
import type { RequestContext } from '../../base/request-context.ts'
import { contain, type Deadline, type Runtime, withDeadline } from '../../base/runtime-port.ts'
import type { KnownRegions, SessionEvents, SessionStore } from '../sessions/ports.ts'
import type { Session } from '../sessions/session.ts'
import { guardSocket } from '../../platform/http/sockets.ts'
import type { Feed } from './feed.ts'
import { CLOSE, sessionMessage } from './protocol.ts'

/** How often the store is asked about a session without news of it, unless its time to live asks for more. */
const LONGEST_LOOK_INTERVAL_MS = 30_000
/** Lets two of three keep-alives fail. */
const LOOKS_PER_TTL = 3
/** Other servers send no change events until they learn that this one has feeds. A second poll covers that gap. */
export const SECOND_POLL_MS = 2_000
const LOOKS_AT_ONCE = 32
const CALL_TIMEOUT_MS = 5_000

export interface FollowedSessionsDeps {
  readonly store: Pick<SessionStore, 'keepAlive' | 'move'>
  readonly regions: KnownRegions
  /** The region that takes a session whose own one is gone. */
  readonly placeFor: (session: Session, context: RequestContext) => Promise<string | undefined>
  /** Where players reach a server of the region. */
  readonly urlOf: (region: string) => string | undefined
  readonly ttlMs: number
  readonly events: Pick<SessionEvents, 'sessionMoved'>
  readonly runtime: Runtime
  readonly log: Logger
}

interface Followed {
  readonly feeds: Set<Feed>
  session: Session
  /** What the news say; the store may not show it yet. */
  newestVersion: number
  lookAtMs: number
  isLooking: boolean
}

/**
 * The sessions that clients of this server follow. News tell when to look into the store, and regular looks replace those that
 * are lost. A look also keeps the session alive, and moves it if its region is gone.
 */
export class FollowedSessions {
  readonly #parts: FollowedSessionsDeps
  readonly #followed = new Map<string, Followed>()
  readonly #due = new Set<string>()
  readonly #lookIntervalMs: number
  #looking = 0

  constructor(parts: FollowedSessionsDeps) {
    this.#parts = parts
    const perTtl = parts.ttlMs === 0 ? Infinity : parts.ttlMs / LOOKS_PER_TTL
    this.#lookIntervalMs = Math.min(LONGEST_LOOK_INTERVAL_MS, perTtl)
  }

  /** Undefined once the session has ended. */
  activeUserOf({ sessionId }: Feed): string | undefined {
    const session = this.#followed.get(sessionId)?.session
    return session?.status === 'active' ? session.userId : undefined
  }

  add(feed: Feed, session: Session): void {
    const { sessionId, version } = session
    // A client cannot know more than the store.
    if (feed.sentVersion > version) feed.sentVersion = 0
    const followed = this.#followed.get(sessionId)
    if (followed) followed.feeds.add(feed)
    else {
      const lookAtMs = this.#parts.runtime.monotonicNowMs() + Math.min(SECOND_POLL_MS, this.#lookIntervalMs)
      const feeds = new Set([feed])
      this.#followed.set(sessionId, { feeds, session, newestVersion: version, lookAtMs, isLooking: false })
    }
    this.seen(session)
    // Others may have learned of a later state while this one was read.
    if (followed) this.#tell(feed, followed.session)
    this.#look(sessionId)
  }

  leave(feed: Feed): void {
    const followed = this.#followed.get(feed.sessionId)
    followed?.feeds.delete(feed)
    if (followed?.feeds.size === 0) this.#followed.delete(feed.sessionId)
  }

  /** Another server says that the session has this version. */
  changed(sessionId: string, version: number): void {
    const followed = this.#followed.get(sessionId)
    if (!followed || followed.newestVersion >= version) return
    followed.newestVersion = version
    this.#look(sessionId)
  }

  /** This server has read the session, or decided about it. */
  seen(session: Session): void {
    const followed = this.#followed.get(session.sessionId)
    if (!followed || session.version < followed.session.version) return
    followed.session = session
    followed.newestVersion = Math.max(followed.newestVersion, session.version)
    for (const feed of followed.feeds) guardSocket(this.#parts.runtime, feed, () => this.#tell(feed, session))
  }

  /** Called about once a second. */
  tick(nowMs: number): void {
    const gone = new Map<string, boolean>()
    for (const [sessionId, { session, lookAtMs, newestVersion }] of this.#followed) {
      const { region, version } = session
      const isGone = gone.get(region) ?? this.#parts.regions.isGone(region)
      gone.set(region, isGone)
      if (lookAtMs <= nowMs || version < newestVersion || isGone) this.#look(sessionId)
    }
  }

  #tell(feed: Feed, session: Session): void {
    if (session.version > feed.sentVersion) {
      feed.sentVersion = session.version
      feed.send('session', sessionMessage(session, this.#parts.urlOf(session.region)))
    }
    if (session.status !== 'active') feed.finish(CLOSE.ended, 'the session has ended')
  }

  #look(sessionId: string): void {
    this.#due.add(sessionId)
    while (this.#looking < LOOKS_AT_ONCE && this.#due.size > 0) {
      const [next = ''] = this.#due
      this.#due.delete(next)
      const followed = this.#followed.get(next)
      if (followed && !followed.isLooking) contain(this.#parts.runtime, () => this.#lookAt(next, followed))
    }
  }

  async #lookAt(sessionId: string, followed: Followed): Promise<void> {
    const { store, runtime, log, regions } = this.#parts
    this.#looking += 1
    followed.isLooking = true
    const nowMs = runtime.monotonicNowMs()
    // An unscheduled poll must not postpone the scheduled one.
    if (followed.lookAtMs <= nowMs) followed.lookAtMs = nowMs + this.#lookIntervalMs
    try {
      const kept = await this.#inTime((deadline) => store.keepAlive(sessionId, runtime.wallNowMs(), deadline))
      const session = kept?.session
      if (session) this.seen(session)
      if (session?.status === 'active' && regions.isGone(session.region)) await this.#moveAway(session)
    } catch (error) {
      log.debug('a followed session could not be read', { error: errorMessage(error) })
    }
    followed.isLooking = false
    this.#looking -= 1
    const [next] = this.#due
    if (next !== undefined) this.#look(next)
  }

  /** The player goes on in another region, as if it had started again. */
  async #moveAway(session: Session): Promise<void> {
    const { store, placeFor, events, runtime, log } = this.#parts
    const { sessionId, region: from } = session
    const result = await this.#inTime(async (deadline) => {
      const to = await placeFor(session, { requestId: runtime.newId(), deadline, log })
      if (to === undefined || to === from) return undefined
      return store.move(sessionId, { from, to, nowMs: runtime.wallNowMs() }, deadline)
    })
    if (result?.hasMoved) events.sessionMoved(result.session)
    if (result) this.seen(result.session)
  }

  #inTime<T>(work: (deadline: Deadline) => Promise<T>): Promise<T> {
    return withDeadline(this.#parts.runtime, CALL_TIMEOUT_MS, work)
  }
}
