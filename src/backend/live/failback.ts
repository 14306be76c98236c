import { errorMessage } from '../../base/errors.ts'
import type { Logger } from '../../base/logger-port.ts'
import { type Deadline, every, type Runtime, withDeadline } from '../../base/runtime-port.ts'
import type { ServerDescriptor } from '../regions/discovery/server-registry.ts'
import { returnsPerSecond, returnWaitMs } from '../regions/failover/return-pace.ts'
import type { SessionEvents, SessionStore } from '../sessions/ports.ts'
import type { Session } from '../sessions/session.ts'
import type { FollowedSessions } from './followed-sessions.ts'
import type { FollowedTickets } from '../matchmaking/followed-tickets.ts'

/** The pause begins when a round has ended, so a slow store slows the returns. */
const PAUSE_MS = 1_000
const RETURN_TIMEOUT_MS = 5_000
/**
 * A random sample spreads out even a few players, and keeps a session that cannot relocate from blocking the others.
 */
const SHARE_PER_ROUND = 1 / 4

export interface FailbackDeps {
  readonly store: Pick<SessionStore, 'relocate'>
  readonly tickets?: Pick<FollowedTickets, 'hasOpenTicket' | 'readHasOpenTicket'> | undefined
  /** Returns the servers that accept sessions and can reach the store. */
  readonly availableServers: () => readonly ServerDescriptor[]
  readonly isSilent: (region: string) => Promise<boolean>
  readonly events: Pick<SessionEvents, 'sessionRelocated'>
  readonly runtime: Runtime
  readonly log: Logger
}

type Sessions = Pick<FollowedSessions, 'displacedByHome' | 'update'>

/** Returns connected players to the region that a failover or drain took them from, once they have no open ticket. */
export class Failback {
  readonly #deps: FailbackDeps
  readonly #sessions: Sessions
  /** Has an entry only for the available regions that sessions are waiting to return to. */
  readonly #availableSinceMs = new Map<string, number>()

  constructor(deps: FailbackDeps, sessions: Sessions) {
    this.#deps = deps
    this.#sessions = sessions
  }

  start(stopped: AbortSignal): void {
    void every(this.#deps.runtime, stopped, () => this.#runRound(), PAUSE_MS)
  }

  async #runRound(): Promise<void> {
    const displaced = this.#sessions.displacedByHome()
    for (const home of this.#availableSinceMs.keys())
      if (!displaced.has(home)) this.#availableSinceMs.delete(home)

    for (const [home, sessions] of displaced) {
      const chosen = this.#chooseSessions(home, sessions)
      if (chosen.length === 0) continue

      // A region that has just failed again still has its leases.
      if (await this.#deps.isSilent(home)) this.#availableSinceMs.delete(home)
      else await Promise.all(chosen.map((session) => this.#tryReturn(session, home)))
    }
  }

  #chooseSessions(home: string, sessions: readonly Session[]): Session[] {
    const { availableServers, tickets, runtime } = this.#deps
    const servers = availableServers()
    const availableMs = this.#trackAvailability(home, servers)
    const random = runtime.random('failback')
    // Random rounding keeps many servers with small shares from all relocating a session in the same second.
    const limit = Math.floor(returnsPerSecond(home, servers) + random.next())

    return sessions
      .values()
      .filter(({ epoch, userId }) => availableMs >= returnWaitMs(epoch) && !tickets?.hasOpenTicket(userId))
      .filter(() => random.next() < SHARE_PER_ROUND)
      .take(limit)
      .toArray()
  }

  /** Returns how long the region has been available without interruption. */
  #trackAvailability(home: string, servers: readonly ServerDescriptor[]): number {
    const nowMs = this.#deps.runtime.monotonicNowMs()
    if (!servers.some(({ region }) => region === home)) this.#availableSinceMs.delete(home)
    else if (!this.#availableSinceMs.has(home)) this.#availableSinceMs.set(home, nowMs)

    return nowMs - (this.#availableSinceMs.get(home) ?? nowMs)
  }

  async #tryReturn(session: Session, home: string): Promise<void> {
    const { runtime, log } = this.#deps
    try {
      await withDeadline(runtime, RETURN_TIMEOUT_MS, (deadline) => this.#return(session, home, deadline), {
        priority: 'low',
      })
    } catch (error) {
      log.debug('failed to return a session to its region; retrying later', { error: errorMessage(error) })
    }
  }

  async #return(session: Session, home: string, deadline: Deadline): Promise<void> {
    const { store, tickets, events, runtime } = this.#deps
    if (await tickets?.readHasOpenTicket(session.userId, deadline)) return

    const command = { from: session.region, to: home, nowMs: runtime.wallNowMs() }
    const result = await store.relocate(session.sessionId, command, deadline, session)
    if (result?.hasRelocated) events.sessionRelocated(result.session)
    if (result) this.#sessions.update(result.session)
  }
}
