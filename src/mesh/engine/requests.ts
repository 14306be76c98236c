import type { Reply, Request } from '../wire/messages.ts'
import type { Command } from './port.ts'
import { type Outbox, Overload } from './parts.ts'

export const MAX_OPEN_REQUESTS = 1000

interface OpenRequest {
  readonly request: Request
  readonly waitingFor: Set<string>
  readonly endsMs: number
  nextTryMs: number
}

interface RequestsDeps {
  readonly self: string
  readonly retryMs: number
  readonly outbox: Outbox
  readonly addressOf: (name: string) => string | undefined
}

/** Requests to members, repeated until the reply or the timeout. The receiver handles each once and caches its answer. */
export class Requests {
  readonly #parts: RequestsDeps
  readonly #open = new Map<string, OpenRequest>()
  readonly #answered = new AnswerCache()
  readonly #overload: Overload

  constructor(parts: RequestsDeps) {
    this.#parts = parts
    this.#overload = new Overload('requests', parts.outbox)
  }

  ask(nowMs: number, { id, to, name, bytes, timeoutMs }: Command & { readonly kind: 'request' }): void {
    const { self, retryMs, outbox } = this.#parts
    const isFull = this.#open.size >= MAX_OPEN_REQUESTS
    if (isFull) this.#overload.reject(`${MAX_OPEN_REQUESTS} questions are open`, nowMs)
    if (isFull || to.length === 0 || this.#open.has(id)) {
      outbox.event({ kind: 'unanswered', id, from: to })
      return
    }
    const request: Request = { type: 'request', id, origin: self, name, bytes }
    this.#open.set(id, {
      request,
      waitingFor: new Set(to),
      endsMs: nowMs + timeoutMs,
      nextTryMs: nowMs + retryMs,
    })
    for (const member of to) this.#send(member, request)
  }

  receiveRequest(from: string, request: Request): void {
    const { id, origin, name, bytes } = request
    if (this.#answered.addRequest(from, id)) {
      this.#parts.outbox.event({ kind: 'request', id, from: origin, address: from, name, bytes })
      return
    }
    const answer = this.#answered.get(from, id)
    if (answer) this.#answer(from, id, answer)
  }

  /** The program answers a request of another node. */
  reply({ id, to, ok, bytes }: Command & { readonly kind: 'reply' }): void {
    const answer = { ok, bytes }
    this.#answered.storeAnswer(to, id, answer)
    this.#answer(to, id, answer)
  }

  receiveReply({ id, from, ok, bytes }: Reply): void {
    const open = this.#open.get(id)
    if (!open?.waitingFor.delete(from)) return
    this.#parts.outbox.event({ kind: 'reply', id, from, ok, bytes })
    if (open.waitingFor.size === 0) this.#end(id, open)
  }

  wake(nowMs: number): void {
    this.#overload.wake(nowMs)
    for (const [id, open] of this.#open) {
      if (nowMs >= open.endsMs) {
        this.#end(id, open)
      } else if (nowMs >= open.nextTryMs) {
        open.nextTryMs = nowMs + this.#parts.retryMs
        for (const member of open.waitingFor) this.#send(member, open.request)
      }
    }
  }

  get overloads(): number {
    return this.#overload.rejections
  }

  nextWakeMs(): number {
    let next = Number.POSITIVE_INFINITY
    for (const { endsMs, nextTryMs } of this.#open.values()) next = Math.min(next, endsMs, nextTryMs)
    return next
  }

  #end(id: string, { waitingFor }: OpenRequest): void {
    this.#open.delete(id)
    this.#parts.outbox.event({ kind: 'unanswered', id, from: [...waitingFor] })
  }

  #send(member: string, request: Request): void {
    const address = this.#parts.addressOf(member)
    if (address !== undefined) this.#parts.outbox.send(address, request)
  }

  #answer(to: string, id: string, { ok, bytes }: Answer): void {
    this.#parts.outbox.send(to, { type: 'reply', id, from: this.#parts.self, ok, bytes })
  }
}

export const MAX_CACHED_REQUESTS = 4096
export const MAX_ANSWER_BYTES = 16_777_216

export interface Answer {
  readonly ok: boolean
  readonly bytes: Uint8Array
}

/** Requests of other nodes and their answers. The oldest are removed first; a repeat of a removed one counts as new. */
export class AnswerCache {
  /** By sender and id, oldest first. Undefined while the program handles the request. */
  readonly #answers = new Map<string, Answer | undefined>()
  #bytes = 0

  /** Returns false for a repeated request. */
  addRequest(asker: string, id: string): boolean {
    const key = requestKey(asker, id)
    if (this.#answers.has(key)) return false
    this.#answers.set(key, undefined)
    this.#forget()
    return true
  }

  storeAnswer(asker: string, id: string, answer: Answer): void {
    const key = requestKey(asker, id)
    if (!this.#answers.has(key)) return
    this.#bytes += answer.bytes.length - (this.#answers.get(key)?.bytes.length ?? 0)
    this.#answers.set(key, answer)
    this.#forget()
  }

  get(asker: string, id: string): Answer | undefined {
    return this.#answers.get(requestKey(asker, id))
  }

  #forget(): void {
    for (const [oldest, answer] of this.#answers) {
      if (this.#answers.size <= MAX_CACHED_REQUESTS && this.#bytes <= MAX_ANSWER_BYTES) break
      this.#answers.delete(oldest)
      this.#bytes -= answer?.bytes.length ?? 0
    }
  }
}

/** Ids are unique per sender only. */
function requestKey(asker: string, id: string): string {
  return `${asker} ${id}`
}
