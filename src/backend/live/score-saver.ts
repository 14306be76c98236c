import { errorMessage } from '../../base/errors.ts'
import type { Logger } from '../../base/logger-port.ts'
import { backoffMs } from '../../base/rng.ts'
import { type Deadline, type Runtime, withDeadline } from '../../base/runtime-port.ts'
import { isReadOnly } from '../../platform/http/callers.ts'
import { problemCode } from '../../platform/http/problems.ts'
import type { RateLimiter } from '../admission/rate-limiter.ts'
import { scoreWriteError, type ScoreWriters } from '../auth/score-access.ts'
import { SessionErasedError } from '../players/player-row.ts'
import type { PlayerService } from '../players/player-service.ts'
import type { Session } from '../sessions/session.ts'
import type { Feed } from './feed.ts'
import { CLOSE, rejectedMessage, savedMessage, type ScoreMessage, toPlayerWrite } from './protocol.ts'

const SAVE_TIMEOUT_MS = 5_000
const FIRST_RETRY_MS = 1_000
/** Low enough that every waiting score is saved soon after an outage of the store. */
const MAX_RETRY_MS = 4_000
/** A completed write shows for this long that the server can reach the store. */
const WRITE_EVIDENCE_MS = 3_000
/**
 * Only a write that completes this long after a score began to wait counts as evidence. Writes from just before the
 * server was cut off would otherwise delay its players' switch to another server.
 */
const MIN_BUSY_WAIT_MS = 250
const MAX_STAMP_LEAD_MS = 86_400_000
const TOO_FAR_AHEAD = 'write must be a time in milliseconds, at most one day ahead of the server.'
const HTTP_ONLY = 'A socket cannot write protected_metadata. Use PUT /game/players/{id}.'

export interface ScoreSaverDeps {
  readonly players: Pick<PlayerService, 'write'>
  readonly rateLimiter: RateLimiter
  readonly scoreWriters: ScoreWriters
  /** Returns when this server last renewed its lease, which takes a write at QUORUM. */
  readonly leaseRenewedAtMs: () => number
  readonly runtime: Runtime
  readonly log: Logger
}

/** Saves the scores that arrive over WebSockets. */
export class ScoreSaver {
  readonly #deps: ScoreSaverDeps
  readonly #stopped: AbortSignal
  #savedAtMs = -Infinity

  constructor(deps: ScoreSaverDeps, stopped: AbortSignal) {
    this.#deps = deps
    this.#stopped = stopped
  }

  /** Validates a score and queues it for saving. `session` is undefined if the session has ended. */
  receive(feed: Feed, session: Session | undefined, message: ScoreMessage): void | Promise<void> {
    if (isReadOnly(feed.caller)) return feed.close(CLOSE.forbidden, 'a read-only token cannot write scores')
    const rejection =
      scoreWriteError(feed.caller, this.#deps.scoreWriters, message)?.message ??
      ('protected_metadata' in message ? HTTP_ONLY : undefined) ??
      ((message.write ?? 0) > this.#deps.runtime.wallNowMs() + MAX_STAMP_LEAD_MS ? TOO_FAR_AHEAD : undefined)
    if (rejection !== undefined) return feed.send('error', rejectedMessage(message.write, rejection))
    // A score replaces the waiting score, but not that score's metadata.
    const waiting = feed.score
    feed.score = waiting && 'metadata' in waiting ? { metadata: waiting.metadata, ...message } : message
    if (feed.savingSinceMs === undefined && session) return this.#saveAll(feed, session)
  }

  /**
   * Returns true if the feed's score is waiting while other writes complete, so another server would be no faster.
   * Reads are no evidence, because a site that is cut off can still read its own replicas.
   */
  isWaitingForSlowStore(feed: Feed, nowMs: number): boolean {
    if (feed.savingSinceMs === undefined) return false
    const writtenAtMs = Math.max(this.#savedAtMs, this.#deps.leaseRenewedAtMs())
    return writtenAtMs >= Math.max(feed.savingSinceMs + MIN_BUSY_WAIT_MS, nowMs - WRITE_EVIDENCE_MS)
  }

  /**
   * Saves one score at a time, so that an older score cannot overwrite a newer one. A failed write is retried with
   * backoff as long as the client stays connected.
   */
  async #saveAll(feed: Feed, session: Session): Promise<void> {
    const { runtime, log } = this.#deps
    feed.savingSinceMs = runtime.monotonicNowMs()
    let failures = 0
    while (feed.score) {
      const message: ScoreMessage = feed.score
      try {
        await this.#save(feed, session, message)
        feed.savingSinceMs = runtime.monotonicNowMs()
        failures = 0
        if (feed.score === message) feed.score = undefined
      } catch (error) {
        // Retrying after an unexpected error would hide the bug.
        if (problemCode(error) === 'internal') throw error
        log.debug('failed to save a score', { error: errorMessage(error) })
        // The client will resend the score after it reconnects.
        if (!feed.isOpen || this.#stopped.aborted) break
        const delayMs = backoffMs(runtime.random('scores'), ++failures, FIRST_RETRY_MS, MAX_RETRY_MS)
        await runtime.sleep(delayMs, this.#stopped)
      }
    }
    feed.savingSinceMs = undefined
  }

  async #save(feed: Feed, session: Session, message: ScoreMessage): Promise<void> {
    const { players, rateLimiter, runtime, log } = this.#deps
    const { write, score } = message
    const save = (deadline: Deadline) =>
      players.write(session.userId, toPlayerWrite(message, session), {
        requestId: runtime.newId(),
        deadline,
        log,
      })
    try {
      const row = await withDeadline(runtime, SAVE_TIMEOUT_MS, save, {
        budget: rateLimiter.openBudget(feed.caller),
      })
      if (write !== 0) this.#savedAtMs = runtime.monotonicNowMs()
      if (write !== undefined) feed.send('saved', savedMessage(write, score, row, runtime.wallNowMs()))
    } catch (error) {
      if (!(error instanceof SessionErasedError)) throw error
      feed.send('error', rejectedMessage(write, error.message))
    }
  }
}
