import { ERROR_CODE, errorName } from '../protocol/errors.ts'
import type { Body } from '../protocol/messages.ts'

import type { NodeHost } from './node-port.ts'

/** Requests beyond this limit fail immediately. */
const MAX_PENDING_REQUESTS = 8192
const DEFAULT_TIMEOUT_MS = 1000

export interface RequestOptions {
  /** The timeout for each attempt. */
  readonly timeoutMs?: number
  /**
   * The maximum number of attempts (default 1). Retries reuse the `msg_id`, so that the receiver can detect duplicates.
   */
  readonly attempts?: number
}

export type RpcResult =
  | { readonly ok: true; readonly body: Body }
  | { readonly ok: false; readonly code: number; readonly text: string }

interface Pending {
  readonly dest: string
  readonly done: (result: RpcResult) => void
  cancelTimeout: () => void
}

/** Tracks this node's outgoing requests. Each request completes exactly once, with a reply or a timeout. */
export class PendingRequests {
  readonly #host: NodeHost
  readonly #pending = new Map<number, Pending>()
  #lastId = 0

  constructor(host: NodeHost) {
    this.#host = host
  }

  send(
    src: string,
    dest: string,
    request: Body,
    { timeoutMs = DEFAULT_TIMEOUT_MS, attempts = 1 }: RequestOptions,
    done: (result: RpcResult) => void,
  ): void {
    if (this.#pending.size >= MAX_PENDING_REQUESTS) {
      done({ ok: false, code: ERROR_CODE.temporarilyUnavailable, text: 'too many requests in flight' })
      return
    }
    const id = ++this.#lastId
    const pending = { dest, done, cancelTimeout: () => {} }
    this.#pending.set(id, pending)
    const attempt = (number: number) => {
      this.#host.send({ src, dest, body: { ...request, msg_id: id } })
      pending.cancelTimeout = this.#host.after(timeoutMs, () => {
        if (number < attempts) return attempt(number + 1)
        this.#pending.delete(id)
        done({ ok: false, code: ERROR_CODE.timeout, text: `${dest} did not reply` })
      })
    }
    attempt(1)
  }

  /** Completes the request that the reply belongs to. Replies that are late or match no request are dropped. */
  receiveReply(src: string, body: Body): void {
    const id = body.in_reply_to
    const pending = id === undefined ? undefined : this.#pending.get(id)
    if (id === undefined || !pending || pending.dest !== src) return
    this.#pending.delete(id)
    pending.cancelTimeout()
    pending.done(body.type === 'error' ? readError(body) : { ok: true, body })
  }
}

function readError(body: Body): RpcResult {
  const code = typeof body['code'] === 'number' ? body['code'] : ERROR_CODE.crash
  const text = typeof body['text'] === 'string' ? body['text'] : errorName(code)
  return { ok: false, code, text }
}
