import { between } from '../../../../base/rng.ts'
import type { Runtime } from '../../../../base/runtime-port.ts'
import type { BackgroundTasks } from '../../../matches/background-tasks.ts'
import type { MatchRows } from '../../../matches/match-rows.ts'
import type { Match } from '../../../matches/match.ts'
import { changePresence, type PresenceDeps } from '../../../matches/presence/presence.ts'
import type { MatchPresence } from './match-presence.ts'

/** After a failover, thousands of writes are due at once. They wait here, so that they do not crowd out moves. */
export const MAX_WRITES_IN_FLIGHT = 32
const FIRST_RETRY_MS = 1_000
const MAX_RETRY_MS = 16_000

export interface PresenceWriterDeps extends PresenceDeps {
  readonly rows: Pick<MatchRows, 'changeMatch'>
  readonly tasks: Pick<BackgroundTasks, 'run' | 'withTimeout' | 'stopped'>
  readonly runtime: Runtime
}

/** Writes the changes of presence, with one write for all of a match's members. */
export class PresenceWriter {
  readonly #deps: PresenceWriterDeps
  readonly #inFlight = new Set<MatchPresence>()
  readonly #retries = new WeakMap<MatchPresence, { readonly failures: number; readonly atMs: number }>()
  /** A late connection would make a player appear away, so these go first. */
  readonly #connections = new Set<MatchPresence>()
  readonly #absences = new Set<MatchPresence>()

  constructor(deps: PresenceWriterDeps) {
    this.#deps = deps
  }

  /** Returns true if the row may contain a write that this server has not seen yet. */
  isUnconfirmed(presence: MatchPresence): boolean {
    return this.#inFlight.has(presence) || this.#retries.has(presence)
  }

  failures(presence: MatchPresence): number {
    return this.#retries.get(presence)?.failures ?? 0
  }

  writeIfDue(presence: MatchPresence): void {
    const retry = this.#retries.get(presence)
    if (this.#inFlight.has(presence) || (retry && this.#deps.runtime.monotonicNowMs() < retry.atMs)) return

    const changes = presence.pendingChanges(presence.match)
    if (changes.some(({ type }) => type === 'connected')) this.#connections.add(presence)
    else if (changes.length > 0 || retry) this.#absences.add(presence)
    else return this.cancel(presence)
    this.#startNext()
  }

  cancel(presence: MatchPresence): void {
    this.#connections.delete(presence)
    this.#absences.delete(presence)
  }

  #startNext(): void {
    const { tasks } = this.#deps
    if (this.#inFlight.size >= MAX_WRITES_IN_FLIGHT || tasks.stopped.aborted) return

    const [next] = this.#connections.size > 0 ? this.#connections : this.#absences
    if (!next) return

    this.cancel(next)
    void tasks.run(() => this.#attempt(next))
  }

  async #attempt(presence: MatchPresence): Promise<void> {
    let isComplete = false
    this.#inFlight.add(presence)
    try {
      isComplete = await this.#write(presence)
    } finally {
      if (isComplete) this.#retries.delete(presence)
      else this.#backOff(presence)

      this.#inFlight.delete(presence)
      this.#startNext()
    }
  }

  /** Returns false if a change remains, as it does while the rules are throttled. */
  async #write(presence: MatchPresence): Promise<boolean> {
    const { rows, tasks } = this.#deps
    // Both the row and the sockets may have changed since the write became due.
    const decide = (match: Match, nowMs: number) =>
      presence
        .pendingChanges(match)
        .reduce((next, change) => changePresence(this.#deps, next, change, nowMs), match)

    // The match's moves wait for this write, so it needs their priority.
    const match = await tasks.withTimeout('high', (deadline) =>
      rows.changeMatch(
        presence.match.matchId,
        { decide, isIdempotent: true, knownRow: () => presence.match },
        deadline,
      ),
    )
    if (!match) return false

    presence.update(match)
    // The store works, so a remaining change must not wait long. Its member could be marked as away meanwhile.
    this.#retries.delete(presence)
    return presence.pendingChanges(match).length === 0
  }

  #backOff(presence: MatchPresence): void {
    const { runtime } = this.#deps
    const failures = this.failures(presence)
    const maxMs = Math.min(FIRST_RETRY_MS * 2 ** failures, MAX_RETRY_MS)
    const delayMs = between(runtime.random('presence'), maxMs / 2, maxMs)
    this.#retries.set(presence, { failures: failures + 1, atMs: runtime.monotonicNowMs() + delayMs })
  }
}
