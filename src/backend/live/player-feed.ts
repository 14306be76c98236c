import type { Runtime } from '../../base/runtime-port.ts'
import { stringifyJson } from '../../base/serialized-json.ts'
import { guardSocket } from '../../platform/http/sockets.ts'
import type { Match, RulesMatch } from '../matches/match.ts'
import { isCurrentMember } from '../matches/roster.ts'
import type { TicketFeed } from '../matchmaking/ports.ts'
import type { TicketState } from '../matchmaking/ticket.ts'
import { lobbyViewKey } from '../schemas/lobby-view.ts'
import { clockView, type MatchViewer, memberMatchView, ticketView } from '../schemas/match-views.ts'
import type { Feed } from './feed.ts'
import { BUSY_MESSAGE, CLOSE } from './protocol.ts'

const VIEW_RETRY_MS = 500

/** Turns a player's ticket and match into messages on one socket, and skips what that socket already has. */
export class PlayerFeed implements TicketFeed {
  readonly #feed: Feed
  readonly #userId: string
  readonly #viewer: MatchViewer
  readonly #runtime: Runtime
  #ticketKey = ''
  #sent: { readonly version: number; readonly lobbyKey: string } | undefined

  constructor(feed: Feed, userId: string, viewer: MatchViewer, runtime: Runtime) {
    this.#feed = feed
    this.#userId = userId
    this.#viewer = viewer
    this.#runtime = runtime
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
    this.#guard(() => {
      const ticket = ticketView(state, this.#viewer)
      this.#feed.send('ticket', stringifyJson({ type: 'ticket', ...ticket }))
      if (match && ticket.match) this.#recordSent(match, 'state' in ticket.match)
    })
  }

  /** Builds a message only for a new version, because building it runs the rules' `view`. */
  sendMatch(match: Match): void {
    if (match.version > (this.#sent?.version ?? 0)) this.#guard(() => this.#sendMatch(match))
  }

  sendClock(match: RulesMatch, isInOutage: boolean): void {
    const clock = clockView(this.#viewer.clock.read(match))
    const message = JSON.stringify({ type: 'clock', match_id: match.matchId, ...clock, outage: isInOutage })
    this.#guard(() => this.#feed.send('clock', message))
  }

  sendBusy(): void {
    this.#guard(() => this.#feed.send('busy', BUSY_MESSAGE))
  }

  confirmAlive(): boolean {
    return this.#feed.confirmAlive(this.#runtime.monotonicNowMs())
  }

  disconnect(): void {
    this.#guard(() =>
      this.#feed.close(CLOSE.restart, 'the server cannot reach the store; connect to another server'),
    )
  }

  #sendMatch(match: Match): void {
    // A slow feed keeps only a match's latest message, so that message must be complete.
    const isRepeat = !this.#feed.isSlow && this.#sent?.lobbyKey === lobbyViewKey(match)
    const view = memberMatchView(match, this.#userId, this.#viewer, isRepeat)
    this.#feed.send(`match ${match.matchId}`, stringifyJson({ type: 'match', match: view }))
    this.#recordSent(match, 'state' in view)
  }

  #recordSent(match: Match, hasState: boolean): void {
    this.#sent = { version: match.version, lobbyKey: lobbyViewKey(match) }
    if (!hasState && !match.hosting && isCurrentMember(match, this.#userId))
      this.#guard(() => this.#sendLateView(match))
  }

  /** A message has no state while the rules are throttled. */
  async #sendLateView(match: Match): Promise<void> {
    const sent = this.#sent
    for (;;) {
      await this.#runtime.sleep(VIEW_RETRY_MS)
      if (this.#sent !== sent || !this.#feed.isOpen) return
      if (this.#viewer.state(match, this.#userId) !== undefined) return this.#sendMatch(match)
    }
  }

  #guard(work: () => unknown): void {
    guardSocket(this.#runtime, this.#feed, work)
  }
}
