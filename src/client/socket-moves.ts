import { GamemeshError } from './errors.ts'
import { ATTEMPT_TIMEOUT_MS, withTimeout } from './http.ts'

export interface MoveMessage {
  readonly match_id: string
  readonly update_id: string
}

/** A `move_applied` or `move_failed` message. */
export interface MoveResponse {
  readonly update_id: string
  /** Omitted if the socket has already delivered the move's state. */
  readonly match?: unknown
  readonly problem?: { readonly code: string; readonly detail: string; readonly status: number }
  /** In seconds. */
  readonly retry_after?: number
}

/** The moves that are in flight on one WebSocket. Each settles like an HTTP request. */
export class SocketMoves {
  readonly #send: (message: object) => void
  readonly #pending = new Map<string, { resolve(match: unknown): void; reject(error: Error): void }>()
  readonly #sent = new WeakSet<MoveMessage>()

  constructor(send: (message: object) => void) {
    this.#send = send
  }

  /**
   * Resolves to the response's `match`. Returns undefined if this socket has already carried the move, so that a retry
   * never depends on the path that has just failed.
   */
  send(move: MoveMessage): Promise<unknown> | undefined {
    if (this.#sent.has(move)) return undefined
    this.#sent.add(move)

    const response = new Promise((resolve, reject) => {
      this.#pending.set(move.update_id, { resolve, reject })
      this.#send({ type: 'move', ...move })
    })
    return withTimeout(ATTEMPT_TIMEOUT_MS, response).finally(() => this.#pending.delete(move.update_id))
  }

  receive({ update_id, match, problem, retry_after = 0 }: MoveResponse): void {
    const pending = this.#pending.get(update_id)
    if (!problem) return pending?.resolve(match)

    const { code, detail, status } = problem
    pending?.reject(new GamemeshError(code, detail, status, problem, 1_000 * retry_after))
  }

  close(): void {
    for (const pending of this.#pending.values())
      pending.reject(new GamemeshError('unreachable', 'The socket closed before the server responded.'))
  }
}
