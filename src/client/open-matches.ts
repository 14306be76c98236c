import { GamemeshError } from './errors.ts'
import { Match, type SharedMatchDeps } from './match.ts'
import { MatchClock } from './match-clock.ts'
import type { MatchList } from './match-list.ts'
import { endReason, type MatchSnapshot } from './match-snapshot.ts'

interface OpenMatchesDeps extends SharedMatchDeps {
  readonly list: Pick<MatchList, 'ticketVersion'>
  /** The player's latest ticket delivers its live match, so that match must not get a second object. */
  tickets(): {
    knownMatch(matchId: string): Match | undefined
    fetchLastTicket(): Promise<unknown>
  }
  readonly watchChanged: () => void
}

/** The server accepts this many IDs in a watch. */
const MAX_OPEN_MATCHES = 50

/** The matches that the game has open, apart from the latest ticket's live match. */
export class OpenMatches {
  readonly #deps: OpenMatchesDeps
  /** In the order in which they were opened. */
  readonly #byId = new Map<string, OpenMatch>()
  /**
   * The latest messages for matches that are not open. If the game closes and reopens a match between two watches,
   * the server notices neither, and does not send these again.
   */
  readonly #missedById = new Map<string, MatchSnapshot>()

  constructor(deps: OpenMatchesDeps) {
    this.#deps = deps
  }

  /** A live match is here only once it is over for the player, so it needs no watch. */
  get watchedIds(): string[] {
    return [...this.#byId.values()].flatMap(({ match }) => (match.isAsync ? match.id : []))
  }

  /** See `GameSession.open()`. */
  async open(matchId: string): Promise<Match> {
    const tickets = this.#deps.tickets()
    this.#checkRunning()
    const known = tickets.knownMatch(matchId) ?? this.#byId.get(matchId)?.match
    if (known) return known

    try {
      const snapshot = await this.#fetch(matchId)
      if (!snapshot.async) await tickets.fetchLastTicket()
      return tickets.knownMatch(matchId) ?? this.add(snapshot)
    } finally {
      this.#checkRunning()
    }
  }

  /** Opens the match, unless it is already open. */
  add(snapshot: MatchSnapshot): Match {
    this.#apply(snapshot)
    const known = this.#byId.get(snapshot.match_id)
    if (known) return known.match

    if (this.#byId.size >= MAX_OPEN_MATCHES) this.#closeOldestEnded()
    const { match } = this.#create(snapshot)
    if (match.isAsync) this.#deps.watchChanged()

    const missed = this.#missedById.get(match.id)
    this.#missedById.delete(match.id)
    return missed && missed.version > snapshot.version ? this.add(missed) : match
  }

  /** Handles a `match` message from the socket. */
  receive(snapshot: MatchSnapshot): void {
    const id = snapshot.match_id
    if (this.#byId.has(id)) return this.#apply(snapshot)

    this.#missedById.delete(id)
    this.#missedById.set(id, snapshot)
    const [oldestId = id] = this.#missedById.keys()
    if (this.#missedById.size > MAX_OPEN_MATCHES) this.#missedById.delete(oldestId)
  }

  /** Ignores a match that is not open. `requestedAtMs` is the monotonic time of the HTTP request. */
  #apply(snapshot: MatchSnapshot, requestedAtMs?: number): void {
    const known = this.#byId.get(snapshot.match_id)
    if (!known) return

    // A player who rejoins a lobby gets a new `Match`, because the previous one has emitted `ended`.
    const hasRejoined =
      snapshot.version > known.snapshot.version && this.#hasEnded(known.snapshot) && !this.#hasEnded(snapshot)
    if (hasRejoined) this.#create(snapshot)
    else known.apply(snapshot, requestedAtMs)
  }

  #create(snapshot: MatchSnapshot): OpenMatch {
    const { list, watchChanged } = this.#deps
    const id = snapshot.match_id
    const opened = new OpenMatch(snapshot, {
      ...this.#deps,
      ticketVersion: () => list.ticketVersion(id),
      refresh: () => void this.#refresh(id).catch(() => {}),
      close: () => {
        if (this.#byId.get(id) !== opened) return
        this.#byId.delete(id)
        if (snapshot.async) watchChanged()
      },
    })
    this.#byId.set(id, opened)
    return opened
  }

  #closeOldestEnded(): void {
    const ended = [...this.#byId.values()].find(({ snapshot }) => this.#hasEnded(snapshot))
    if (!ended)
      throw new GamemeshError(
        'too_many_matches',
        `A session can follow ${MAX_OPEN_MATCHES} matches at once. Call close() on one of them first.`,
      )
    ended.match.close()
  }

  #hasEnded(snapshot: MatchSnapshot): boolean {
    return !!endReason(snapshot, this.#deps.userId)
  }

  async #refresh(matchId: string): Promise<void> {
    const requestedAtMs = performance.now()
    this.#apply(await this.#fetch(matchId), requestedAtMs)
  }

  #fetch(matchId: string): Promise<MatchSnapshot> {
    const { request, userId, stopped } = this.#deps
    return request('GET', `/game/matches/${matchId}?user_id=${encodeURIComponent(userId)}`, {
      signal: stopped,
    })
  }

  #checkRunning(): void {
    if (this.#deps.stopped.aborted)
      throw new GamemeshError('session_ended', 'The session has ended or disconnected. Call start() again.')
  }
}

interface OpenMatchDeps extends SharedMatchDeps {
  readonly ticketVersion: () => number | undefined
  /** Fetches the match, for a new reading of its clock. */
  readonly refresh: () => void
  readonly close: () => void
}

/** Delivers snapshots to one `Match`, and keeps the latest one. */
class OpenMatch {
  readonly match: Match
  snapshot: MatchSnapshot
  readonly #clock: MatchClock
  #applyToMatch: ((snapshot: MatchSnapshot) => void) | undefined

  constructor(snapshot: MatchSnapshot, deps: OpenMatchDeps) {
    this.snapshot = snapshot
    this.#clock = new MatchClock(deps.refresh)
    this.#clock.apply(snapshot)
    this.match = new Match(snapshot, {
      ...deps,
      clock: this.#clock,
      subscribe: (apply) => (this.#applyToMatch = apply),
      updated: (latest) => deps.updated((this.snapshot = latest)),
    })
  }

  /** An older snapshot would set the clock back and repeat a withdrawn rematch offer. */
  apply(snapshot: MatchSnapshot, requestedAtMs: number | undefined): void {
    if (snapshot.version < this.snapshot.version) return
    this.#clock.apply(snapshot, requestedAtMs)
    this.#applyToMatch?.(snapshot)
  }
}
