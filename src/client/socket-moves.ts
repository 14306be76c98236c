import { GamemeshError } from './errors.ts'
import { withTimeout } from './http.ts'

/** How long a move waits for its response on a socket that still works. Pings detect a broken socket much sooner. */
const MOVE_SILENCE_MS = 30_000

export interface MoveMessage {
  readonly match_id: string
  readonly update_id: string
}

/** A `move_applied` or `move_failed` message. */
export interface MoveResponse {
  readonly update_id: string
  /** Omitted if the socket has already delivered the move's state. */
  readonly match?: unknown
  readonly problem?: {
    readonly code: string
    readonly detail: string
    readonly status: number
    readonly limit?: string
  }
  /** In seconds. */
  readonly retry_after?: number
}

/**
 * The moves that are in flight on one WebSocket. Each settles like an HTTP request, but can wait much longer. A
 * saturated server keeps the move in its queue, so another copy would only add to its load. A server without the store
 * rejects it.
 */
export class SocketMoves {
  readonly #send: (message: object) => void
  /** The moves that are in flight, and those that this socket must not carry again. */
  readonly #pending = new Map<string, { resolve(match: unknown): void; reject(error: Error): void }>()

  constructor(send: (message: object) => void) {
    this.#send = send
  }

  /**
   * Resolves to the response's `match`. Returns undefined if the move has timed out on this socket or its server does
   * not support the match, so that the retry takes another path.
   */
  send(move: MoveMessage): Promise<unknown> | undefined {
    if (this.#pending.has(move.update_id)) return undefined

    const response = new Promise((resolve, reject) => {
      this.#pending.set(move.update_id, { resolve, reject })
      this.#send({ type: 'move', ...move })
    })
    return withTimeout(MOVE_SILENCE_MS, response)
  }

  receive({ update_id, match, problem, retry_after = 0 }: MoveResponse): void {
    const pending = this.#pending.get(update_id)
    // During an upgrade, an HTTP request to the same load balancer can reach a server that supports the match.
    if (problem?.code !== 'match_unsupported') this.#pending.delete(update_id)
    if (!problem) return pending?.resolve(match)

    const { code, detail, status } = problem
    pending?.reject(new GamemeshError(code, detail, status, problem, 1_000 * retry_after))
  }

  close(): void {
    for (const pending of this.#pending.values())
      pending.reject(new GamemeshError('unreachable', 'The socket closed before the server responded.'))
  }
}
