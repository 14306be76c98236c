import type { Runtime } from '../../../base/runtime-port.ts'
import { stringifyJson } from '../../../base/serialized-json.ts'
import { guardSocket } from '../../../platform/http/sockets.ts'
import type { RulesMatch } from '../../matches/match.ts'
import type { TicketState } from '../../matchmaking/ticket.ts'
import { lobbyViewKey } from '../../schemas/lobby-view.ts'
import { clockView, type MatchViewer, ticketView } from '../../schemas/match-views.ts'
import type { Feed } from '../feed.ts'
import { BUSY_MESSAGE } from '../protocol.ts'

/** Pushes a player's ticket and match to the player's feeds on this server. */
export class TicketFeeds {
  readonly #viewer: MatchViewer
  readonly #runtime: Runtime
  /** Maps each feed to what it last received. */
  readonly #sent = new Map<Feed, { ticketKey: string; position: string; lobbyKey: string } | undefined>()
  /** True if the last message had no state, which happens while the rules are throttled. */
  #lacksView = false

  constructor(viewer: MatchViewer, runtime: Runtime) {
    this.#viewer = viewer
    this.#runtime = runtime
  }

  get size(): number {
    return this.#sent.size
  }

  get lacksView(): boolean {
    return this.#lacksView
  }

  add(feed: Feed): void {
    this.#sent.set(feed, undefined)
  }

  remove(feed: Feed): void {
    this.#sent.delete(feed)
  }

  confirmAlive(): boolean {
    const nowMs = this.#runtime.monotonicNowMs()
    return this.#sent.keys().some((feed) => feed.confirmAlive(nowMs))
  }

  /** Builds a message only if something has changed, because building it runs the rules' `view`. */
  push(state: TicketState): void {
    const ticketKey = `${state.ticket.version} ${state.status}`
    const position = `${ticketKey} ${state.status === 'matched' && state.match?.version}`
    const lateView = this.#lacksView && state.match && this.#viewer.state(state.match, state.ticket.userId)
    const outdated = [...this.#sent.keys()].filter(
      (feed) => lateView || this.#sent.get(feed)?.position !== position,
    )
    if (outdated.length === 0) return

    const lobbyKey = `${ticketKey} ${state.match && lobbyViewKey(state.match)}`
    // A slow feed keeps only its latest message, so that message must be complete.
    const isRepeat = outdated.every((feed) => !feed.isSlow && this.#sent.get(feed)?.lobbyKey === lobbyKey)

    const ticket = ticketView(state, this.#viewer, { isRepeat })
    this.#lacksView = ticket.match !== undefined && !state.match?.hosting && !('state' in ticket.match)
    const { match } = ticket
    for (const feed of outdated) {
      const hasTicket = this.#sent.get(feed)?.ticketKey === ticketKey
      this.#sent.set(feed, { ticketKey, position, lobbyKey })
      guardSocket(this.#runtime, feed, () => {
        if (match && hasTicket) feed.send(`match ${match.match_id}`, stringifyJson({ type: 'match', match }))
        else feed.send('ticket', stringifyJson({ type: 'ticket', ...ticket }))
      })
    }
  }

  pushClock(match: RulesMatch, isInOutage: boolean): void {
    const clock = clockView(this.#viewer.clock.read(match))
    const message = JSON.stringify({ type: 'clock', match_id: match.matchId, ...clock, outage: isInOutage })
    for (const feed of this.#sent.keys()) guardSocket(this.#runtime, feed, () => feed.send('clock', message))
  }

  /** Stops the client from polling, and from sending copies of its moves to other servers. */
  pushBusy(): void {
    for (const feed of this.#sent.keys())
      guardSocket(this.#runtime, feed, () => feed.send('busy', BUSY_MESSAGE))
  }

  close(code: number, reason: string): void {
    for (const feed of this.#sent.keys()) guardSocket(this.#runtime, feed, () => feed.close(code, reason))
  }
}
