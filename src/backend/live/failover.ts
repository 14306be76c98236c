import { errorMessage } from '../../base/errors.ts'
import type { Logger } from '../../base/logger-port.ts'
import { type Deadline, type Runtime, withDeadline } from '../../base/runtime-port.ts'
import { isReadOnly } from '../../platform/http/callers.ts'
import type { Relocate } from '../regions/failover/relocation.ts'
import type { SessionEvents, SessionStore } from '../sessions/ports.ts'
import type { Session } from '../sessions/session.ts'
import type { Feed } from './feed.ts'

const RELOCATION_TIMEOUT_MS = 5_000
/**
 * For this long after a session relocates, its player's reports of an unreachable region are ignored. This keeps the
 * session from flapping between two regions during a network partition.
 */
const RELOCATION_COOLDOWN_MS = 10_000
/**
 * While this many relocations are in flight, players' reports of an unreachable region are dropped. The affected
 * sessions still relocate after the mesh detects the outage.
 */
const MAX_RELOCATIONS_IN_FLIGHT = 512

export interface FailoverDeps {
  readonly store: Pick<SessionStore, 'relocate'>
  readonly chooseRegion: Relocate
  /** Resolves with true if this server cannot reach the region. */
  readonly isSilent: (region: string) => Promise<boolean>
  readonly events: Pick<SessionEvents, 'sessionRelocated'>
  readonly runtime: Runtime
  readonly log: Logger
}

/** Relocates a connected player's session to the nearest available region. */
export class Failover {
  readonly #deps: FailoverDeps
  readonly #onUpdate: (session: Session) => void
  readonly #relocatingSessionIds = new Set<string>()

  constructor(deps: FailoverDeps, onUpdate: (session: Session) => void) {
    this.#deps = deps
    this.#onUpdate = onUpdate
  }

  /**
   * Relocates the session out of its region. Does nothing if the session is already relocating or no other region can
   * accept the session.
   */
  async relocate(session: Session, feeds: Iterable<Feed>): Promise<void> {
    const { store, chooseRegion, events, runtime } = this.#deps
    const { sessionId, region: from } = session
    if (this.#relocatingSessionIds.has(sessionId)) return
    const nearest = [...feeds].findLast((feed) => feed.nearest.length > 0)?.nearest ?? []
    const to = chooseRegion(session, nearest)
    if (to === undefined || to === from) return
    this.#relocatingSessionIds.add(sessionId)
    try {
      // A match continues in any region, so its moves must not wait for the relocation.
      const priority = [...feeds].some(({ resumesMatch }) => resumesMatch) ? 'low' : undefined
      const relocate = (deadline: Deadline) =>
        store.relocate(sessionId, { from, to, nowMs: runtime.wallNowMs() }, deadline, session)
      const result = await withDeadline(runtime, RELOCATION_TIMEOUT_MS, relocate, { priority })
      if (result?.hasRelocated) events.sessionRelocated(result.session)
      if (result) this.#onUpdate(result.session)
    } finally {
      this.#relocatingSessionIds.delete(sessionId)
    }
  }

  /**
   * Handles a player's report that the session's region is unreachable. Relocates the session if this server cannot
   * reach the region either. A report affects only the player's own session.
   */
  async handleReport(followed: { readonly session: Session }, feed: Feed): Promise<void> {
    const { isSilent, runtime, log } = this.#deps
    const { region, status, lastRelocation, version } = followed.session
    const { unreachable } = feed
    feed.unreachable = undefined
    if (status !== 'active' || unreachable !== region) return
    if (isReadOnly(feed.caller)) return
    if (lastRelocation && Math.abs(runtime.wallNowMs() - lastRelocation.atMs) < RELOCATION_COOLDOWN_MS) return
    if (
      !(await isSilent(region)) ||
      !feed.isOpen ||
      this.#relocatingSessionIds.size >= MAX_RELOCATIONS_IN_FLIGHT
    )
      return
    // The session may have relocated or ended during the probe.
    if (followed.session.version !== version) return
    try {
      await this.relocate(followed.session, [feed])
    } catch (error) {
      log.debug('failed to relocate a session out of a silent region', { error: errorMessage(error) })
    }
  }
}
