import type { Reply, Request } from '../wire/messages.ts'
import type { Command } from './port.ts'
import type { EngineDeps } from './deps.ts'

interface OpenRequest {
  readonly request: Request
  readonly waitingFor: Set<string>
  readonly deadlineMs: number
  nextRetryMs: number
}

/**
 * Sends requests to members. Each request is retried until the member replies or the request times out. Receivers
 * deduplicate retries and cache replies. The SDK's `Queries` limits the open requests and reports their timeouts.
 */
export class Requests {
  readonly #deps: EngineDeps
  readonly #open = new Map<string, OpenRequest>()
  readonly #replyCache = new ReplyCache()

  constructor(deps: EngineDeps) {
    this.#deps = deps
  }

  start(nowMs: number, { id, to, name, bytes, timeoutMs }: Command & { readonly kind: 'request' }): void {
    const { state, config } = this.#deps
    const request: Request = { type: 'request', id, origin: state.self, name, bytes }
    this.#open.set(id, {
      request,
      waitingFor: new Set(to),
      deadlineMs: nowMs + timeoutMs,
      nextRetryMs: nowMs + config.requestRetryMs,
    })
    for (const member of to) this.#send(member, request)
  }

  receiveRequest(from: string, request: Request): void {
    const { id, origin, name, bytes } = request
    if (this.#replyCache.addRequest(from, id)) {
      this.#deps.outbox.event({ kind: 'request', id, from: origin, address: from, name, bytes })
      return
    }
    const reply = this.#replyCache.get(from, id)
    if (reply) this.#reply(from, id, reply)
  }

  /** Sends the application's reply to another node's request. */
  reply({ id, to, ok, bytes }: Command & { readonly kind: 'reply' }): void {
    const reply = { ok, bytes }
    this.#replyCache.storeReply(to, id, reply)
    this.#reply(to, id, reply)
  }

  receiveReply({ id, from, ok, bytes }: Reply): void {
    const open = this.#open.get(id)
    if (!open?.waitingFor.delete(from)) return
    this.#deps.outbox.event({ kind: 'reply', id, from, ok, bytes })
    if (open.waitingFor.size === 0) this.#open.delete(id)
  }

  wake(nowMs: number): void {
    for (const [id, open] of this.#open) {
      if (nowMs >= open.deadlineMs) {
        this.#open.delete(id)
      } else if (nowMs >= open.nextRetryMs) {
        open.nextRetryMs = nowMs + this.#deps.config.requestRetryMs
        for (const member of open.waitingFor) this.#send(member, open.request)
      }
    }
  }

  nextWakeMs(): number {
    let next = Number.POSITIVE_INFINITY
    for (const { deadlineMs, nextRetryMs } of this.#open.values())
      next = Math.min(next, deadlineMs, nextRetryMs)
    return next
  }

  #send(member: string, request: Request): void {
    const address = this.#deps.table.get(member)?.row.address
    if (address !== undefined) this.#deps.outbox.send(address, request)
  }

  #reply(to: string, id: string, { ok, bytes }: CachedReply): void {
    this.#deps.outbox.send(to, { type: 'reply', id, from: this.#deps.state.self, ok, bytes })
  }
}

export const MAX_CACHED_REQUESTS = 4096
export const MAX_CACHED_REPLY_BYTES = 16_777_216

export interface CachedReply {
  readonly ok: boolean
  readonly bytes: Uint8Array
}

/** Caches replies so that retried requests are not handled twice. The oldest entries are evicted first. */
export class ReplyCache {
  /** Keyed by sender and request ID. The value is undefined while the request is still being handled. */
  readonly #replies = new Map<string, CachedReply | undefined>()
  #bytes = 0

  /** Returns false if the request is a duplicate. */
  addRequest(requester: string, id: string): boolean {
    const key = requestKey(requester, id)
    if (this.#replies.has(key)) return false
    this.#replies.set(key, undefined)
    this.#forget()
    return true
  }

  storeReply(requester: string, id: string, reply: CachedReply): void {
    const key = requestKey(requester, id)
    if (!this.#replies.has(key)) return
    this.#bytes += reply.bytes.length - (this.#replies.get(key)?.bytes.length ?? 0)
    this.#replies.set(key, reply)
    this.#forget()
  }

  get(requester: string, id: string): CachedReply | undefined {
    return this.#replies.get(requestKey(requester, id))
  }

  #forget(): void {
    for (const [oldest, reply] of this.#replies) {
      if (this.#replies.size <= MAX_CACHED_REQUESTS && this.#bytes <= MAX_CACHED_REPLY_BYTES) break
      this.#replies.delete(oldest)
      this.#bytes -= reply?.bytes.length ?? 0
    }
  }
}

/** Request IDs are unique only per sender. */
function requestKey(requester: string, id: string): string {
  return `${requester} ${id}`
}
