import type { IncomingResponse } from '#src/backend/regions/ports.ts'
import type { RandomStream } from '#src/base/rng.ts'
import type { SimNetwork } from '../../world/sim-network.ts'
import type { SimProcess } from '../../world/sim-process.ts'
import { SimSocket } from '../../world/sim-socket.ts'

export interface MatchSocketEvents<View> {
  opened?(): void
  /** `match` is the whole match, even if the message has only its state. */
  message(message: { readonly type: string; readonly match: View | undefined }, text: string): void
  closed(code?: number): void
}

export interface MoveFields {
  readonly move: unknown
  readonly state_version: number
  readonly update_id: string
}

/** A player's WebSocket. Like the SDK, it expands `state` messages, and treats a move like an HTTP request. */
export class MatchSocket<View> {
  readonly origin: string
  readonly #socket: SimSocket
  readonly #events: MatchSocketEvents<View>
  /** Keyed by update ID. */
  readonly #pendingMoves = new Map<string, (response: IncomingResponse | undefined) => void>()
  #isOpen = false
  #lastMatch: View | undefined

  constructor(
    network: SimNetwork,
    random: RandomStream,
    client: SimProcess,
    url: URL,
    events: MatchSocketEvents<View>,
  ) {
    this.origin = url.origin
    this.#events = events
    this.#socket = new SimSocket(network, random, client, url, {
      opened: () => {
        this.#isOpen = true
        events.opened?.()
      },
      message: (text) => this.#receive(text),
      closed: (code) => this.#handleClose(code),
    })
  }

  get isOpen(): boolean {
    return this.#isOpen
  }

  send(message: object): void {
    this.#socket.send(JSON.stringify(message))
  }

  /**
   * Resolves with the equivalent HTTP response, or with undefined if the socket closes. The caller sets the timeout.
   */
  async move(matchId: string, fields: MoveFields): Promise<IncomingResponse | undefined> {
    if (!this.#isOpen) return undefined
    this.send({ type: 'move', match_id: matchId, ...fields })
    return new Promise((resolve) => this.#pendingMoves.set(fields.update_id, resolve))
  }

  close(): void {
    this.#socket.close()
    this.#handleClose()
  }

  #receive(text: string): void {
    const { type, ...fields } = JSON.parse(text)
    const match = type === 'state' ? { ...this.#lastMatch, ...fields } : fields.match

    if (type === 'move_applied') this.#respond(fields.update_id, 200, match ?? this.#lastMatch ?? {})
    else if (type === 'move_failed') this.#respond(fields.update_id, fields.problem.status, fields.problem)
    else this.#lastMatch = match ?? this.#lastMatch
    this.#events.message({ type, match }, text)
  }

  #respond(updateId: string, status: number, body: object): void {
    this.#pendingMoves.get(updateId)?.({ status, headers: {}, body: JSON.stringify(body) })
    this.#pendingMoves.delete(updateId)
  }

  #handleClose(code?: number): void {
    this.#isOpen = false
    for (const resolve of this.#pendingMoves.values()) resolve(undefined)
    this.#events.closed(code)
  }
}
