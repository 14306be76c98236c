import type { Runtime } from '../../base/runtime-port.ts'
import { stringifyJson } from '../../base/serialized-json.ts'
import type { Caller } from '../../platform/http/callers.ts'
import type { Problem } from '../../platform/http/problems.ts'
import { guardSocket } from '../../platform/http/sockets.ts'
import type { Match, RulesMatch } from '../matches/match.ts'
import { isCurrentMember } from '../matches/roster.ts'
import type { TicketFeed } from '../matchmaking/ports.ts'
import type { TicketState } from '../matchmaking/ticket.ts'
import { lobbyViewKey } from '../schemas/lobby-view.ts'
import {
  clockView,
  matchDetailsView,
  type MatchViewer,
  memberMatchView,
  playView,
  ticketView,
} from '../schemas/match-views.ts'
import type { Feed } from './feed.ts'
import { BUSY_MESSAGE, CLOSE } from './protocol.ts'

const VIEW_RETRY_MS = 500
/** An HTTP connection has one request in flight. Without a limit, a few sockets could fill the load shedder's queue. */
const MAX_MOVES_IN_FLIGHT = 5

export interface SocketMove {
  /** The whole message. */
  readonly text: string
  readonly caller: Caller
  /** The session's player. */
  readonly userId: string
  readonly address: string | undefined
  readonly isClosed: () => boolean
}

export type MoveOutcome = { readonly match: Match } | { readonly problem: Problem }

export interface PlayerFeedDeps {
  readonly moves: { handleMessage(move: SocketMove): Promise<MoveOutcome> }
  readonly viewer: MatchViewer
  readonly runtime: Runtime
}

/** Identifies a match as the socket has delivered it. */
interface SentMatch {
  readonly matchId: string
  readonly version: number
  readonly lobbyKey: string
  /** Changes with every field that a `state` message lacks, except those that `lobbyKey` covers. */
  readonly detailsKey: string
}

/** A player's ticket, match and moves on one socket. Skips what that socket already has. */
export class PlayerFeed implements TicketFeed {
  readonly #feed: Feed
  readonly #userId: string
  readonly #deps: PlayerFeedDeps
  #ticketKey = ''
  #sent: SentMatch | undefined
  /** The version of the last state that the socket delivered for that match. */
  #sentStateVersion = 0
  #movesInFlight = 0

  constructor(feed: Feed, userId: string, deps: PlayerFeedDeps) {
    this.#feed = feed
    this.#userId = userId
    this.#deps = deps
  }

  /** Applies the move in a `move` message, and responds to it. */
  async move(updateId: string, text: string): Promise<void> {
    const feed = this.#feed
    if (this.#movesInFlight >= MAX_MOVES_IN_FLIGHT)
      return feed.close(CLOSE.tooManyMessages, 'too many moves at once; wait for the responses')

    this.#movesInFlight += 1
    const outcome = await this.#deps.moves.handleMessage({
      text,
      caller: feed.caller,
      userId: this.#userId,
      address: feed.address,
      // A server that was frozen reads a move together with its sender's close frame, and must drop that move.
      isClosed: () => !feed.isOpen || !feed.socket.isOpen,
    })
    this.#movesInFlight -= 1

    const response = 'match' in outcome ? this.#moveApplied(outcome.match) : moveFailed(outcome.problem)
    feed.send(`move ${updateId}`, stringifyJson({ ...response, update_id: updateId }))
  }

  get resumesMatch(): boolean {
    return this.#feed.resumesMatch
  }

  sendTicket(state: TicketState): void {
    const match = state.status === 'matched' ? state.match : undefined
    const ticketKey = `${state.ticket.version} ${state.status}`
    if (ticketKey === this.#ticketKey) return match && this.sendMatch(match)

    this.#ticketKey = ticketKey
    this.#sent = undefined
    this.#sentStateVersion = 0
    this.#guard(() => {
      const ticket = ticketView(state, this.#deps.viewer)
      this.#feed.send('ticket', stringifyJson({ type: 'ticket', ...ticket }))
      if (match && ticket.match) this.#recordSent(match, this.#identify(match), 'state' in ticket.match)
    })
  }

  /** Builds a message only for a new version, because building it runs the rules' `view`. */
  sendMatch(match: Match): void {
    if (match.version > (this.#sent?.version ?? 0)) this.#guard(() => this.#sendMatch(match))
  }

  sendClock(match: RulesMatch, isInOutage: boolean): void {
    const clock = clockView(this.#deps.viewer.clock.read(match))
    const message = JSON.stringify({ type: 'clock', match_id: match.matchId, ...clock, outage: isInOutage })
    this.#guard(() => this.#feed.send('clock', message))
  }

  sendBusy(): void {
    this.#guard(() => this.#feed.send('busy', BUSY_MESSAGE))
  }

  confirmAlive(): boolean {
    return this.#feed.confirmAlive(this.#deps.runtime.monotonicNowMs())
  }

  disconnect(): void {
    this.#guard(() =>
      this.#feed.close(CLOSE.restart, 'the server cannot reach the store; connect to another server'),
    )
  }

  #sendMatch(match: Match): void {
    const { viewer } = this.#deps
    const { matchId, version } = match
    const next = this.#identify(match)
    // A slow feed keeps only a match's latest message, so that message must be complete.
    const isRepeat = !this.#feed.isSlow && this.#sent?.lobbyKey === next.lobbyKey
    const play = playView(match, this.#userId, viewer, isRepeat ? this.#sentStateVersion : 0)

    const message =
      isRepeat && 'state' in play && this.#sent?.detailsKey === next.detailsKey
        ? { type: 'state', match_id: matchId, version, ...play }
        : { type: 'match', match: { ...matchDetailsView(match, this.#userId, viewer, isRepeat), ...play } }
    this.#feed.send(`match ${matchId}`, stringifyJson(message))
    this.#recordSent(match, next, 'state' in play)
  }

  /** The socket has usually delivered the move's state already. In a slow feed's backlog, the response could overtake it. */
  #moveApplied(match: Match) {
    const sent = this.#sent
    const isDelivered = !this.#feed.isSlow && sent?.matchId === match.matchId && sent.version >= match.version
    return {
      type: 'move_applied',
      match: isDelivered ? undefined : memberMatchView(match, this.#userId, this.#deps.viewer),
    }
  }

  #identify(match: Match): SentMatch {
    const details = matchDetailsView(match, this.#userId, this.#deps.viewer, true)
    return {
      matchId: match.matchId,
      version: match.version,
      lobbyKey: lobbyViewKey(match),
      detailsKey: JSON.stringify({ ...details, version: 0 }),
    }
  }

  #recordSent(match: Match, sent: SentMatch, hasState: boolean): void {
    this.#sent = sent
    if (hasState) this.#sentStateVersion = match.stateVersion
    if (!hasState && !match.hosting && isCurrentMember(match, this.#userId))
      this.#guard(() => this.#sendLateView(match))
  }

  /** A message has no state while the rules are throttled. */
  async #sendLateView(match: Match): Promise<void> {
    const sent = this.#sent
    for (;;) {
      await this.#deps.runtime.sleep(VIEW_RETRY_MS)
      if (this.#sent !== sent || !this.#feed.isOpen) return
      if (this.#deps.viewer.state(match, this.#userId) !== undefined) return this.#sendMatch(match)
    }
  }

  #guard(work: () => unknown): void {
    guardSocket(this.#deps.runtime, this.#feed, work)
  }
}

function moveFailed({ document, headers }: Problem) {
  const retryAfter = headers['retry-after']
  return { type: 'move_failed', problem: document, retry_after: retryAfter && Number(retryAfter) }
}
