import type { Call, ExitCall, Found, ReportedSession, StartCall } from './history.ts'

type AcknowledgedStart = StartCall & { readonly outcome: { readonly kind: 'answered' } }
type AcknowledgedExit = ExitCall & { readonly outcome: { readonly kind: 'answered' } }

const NEVER = Infinity

/** One user's calls in start order, and that user's final state. */
export class UserHistory {
  readonly userId: string
  readonly starts: readonly StartCall[]
  readonly answered: readonly AcknowledgedStart[]
  readonly exits: readonly ExitCall[]
  readonly acknowledgedExits: readonly AcknowledgedExit[]
  readonly listed: readonly ReportedSession[]
  readonly #found: Found

  constructor(userId: string, calls: readonly Call[], found: Found) {
    const ordered = calls.toSorted((a, b) => a.startedMs - b.startedMs)
    this.userId = userId
    this.starts = ordered.filter((call) => call.kind === 'start')
    this.exits = ordered.filter((call) => call.kind === 'exit')
    this.answered = this.starts.filter((call): call is AcknowledgedStart => call.outcome.kind === 'answered')
    this.acknowledgedExits = this.exits.filter(
      (call): call is AcknowledgedExit => call.outcome.kind === 'answered',
    )
    this.listed = found.listed.get(userId) ?? []
    this.#found = found
  }

  /** Returns the session as the user's list reported it, and as its lookup by ID reported it if there was one. */
  found(sessionId: string): (ReportedSession | undefined)[] {
    const { lookedUp } = this.#found
    const byId = lookedUp.has(sessionId) ? [lookedUp.get(sessionId)] : []
    return [this.listed.find((session) => session.sessionId === sessionId), ...byId]
  }

  /** Whether the session has been in several regions. */
  hasRelocated(sessionId: string): boolean {
    return this.found(sessionId).some((session) => session?.hasRelocated)
  }

  /** The earliest time at which the session may have ended. */
  exitStartedMs(sessionId: string): number {
    return this.exits.find((call) => call.sessionId === sessionId)?.startedMs ?? NEVER
  }

  /** The time by which the session must have ended. */
  exitAcknowledgedMs(sessionId: string): number {
    const ends = this.acknowledgedExits.filter((call) => call.sessionId === sessionId)
    return Math.min(NEVER, ...ends.map((call) => call.endedMs))
  }

  /**
   * Whether a call with this key that started before `ms` may have created the session. This includes calls that
   * returned 200, because a region may have created the session and died before it responded to main.
   */
  mayHaveCreated(key: string, sessionId: string, ms: number): boolean {
    return this.starts.some(
      ({ key: usedKey, startedMs, outcome }) =>
        usedKey === key &&
        startedMs < ms &&
        (outcome.kind === 'unanswered' ||
          (outcome.kind === 'answered' && outcome.session.sessionId === sessionId)),
    )
  }
}
