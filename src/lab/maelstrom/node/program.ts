import { BoundedMap } from '../../../base/bounded-map.ts'
import { errorMessage } from '../../../base/errors.ts'
import { ERROR_CODE } from '../protocol/errors.ts'
import type { Body, Envelope } from '../protocol/messages.ts'
import { Call, type Handlers, isString, readList } from './call.ts'
import type { MaelstromNode, NodeHost, NodeProgram } from './node-port.ts'
import { type RpcResult, PendingRequests, type RequestOptions } from './pending-requests.ts'

/**
 * The maximum number of messages from other servers to buffer before `init` arrives. Additional messages are dropped.
 */
export const MAX_EARLY_MESSAGES = 1024
/** How many recent requests are remembered for duplicate detection. */
const MAX_REMEMBERED_REQUESTS = 4096
const CLIENT_PREFIX = 'c'

/** The node's identity and network access. A workload receives this context after `init`. */
export interface NodeContext {
  readonly host: NodeHost
  readonly self: string
  /** All servers, including this one. The order is the same on every node. */
  readonly nodes: readonly string[]
  readonly peers: readonly string[]
  /** Sends a message without waiting for a reply. */
  send(dest: string, body: Body): void
  request(dest: string, request: Body, options: RequestOptions, done: (result: RpcResult) => void): void
}

/** Builds a node from a workload's handlers. The node handles `init`, replies, retries and duplicate requests. */
export function nodeProgram(workload: (context: NodeContext) => Handlers): NodeProgram {
  return (host) => new ProgrammedNode(host, workload)
}

class ProgrammedNode implements MaelstromNode {
  readonly #host: NodeHost
  readonly #workload: (context: NodeContext) => Handlers
  readonly #requests: PendingRequests
  /** Cached replies to non-idempotent requests. The value is undefined while the request is still being handled. */
  readonly #replies = new BoundedMap<string, Body | undefined>(MAX_REMEMBERED_REQUESTS)
  readonly #early: Envelope[] = []
  #self: string | undefined
  #handlers: Handlers = {}

  constructor(host: NodeHost, workload: (context: NodeContext) => Handlers) {
    this.#host = host
    this.#workload = workload
    this.#requests = new PendingRequests(host)
  }

  receive(message: Envelope): void {
    const { src, body } = message
    if (body.type === 'init') this.#init(message)
    else if (this.#self === undefined) this.#receiveEarly(message)
    else if (body.in_reply_to !== undefined) this.#requests.receiveReply(src, body)
    else this.#handle(message)
  }

  #init(message: Envelope): void {
    const call = this.#callOf(message)
    const name = message.body['node_id']
    const nodes = readList(message.body['node_ids'], isString)
    if (typeof name !== 'string' || !nodes?.includes(name)) {
      return call.fail(
        ERROR_CODE.malformedRequest,
        'init requires a node_id and a node_ids list that includes it',
      )
    }
    if (this.#self === undefined) this.#start(name, nodes)
    if (this.#self !== name)
      return call.fail(ERROR_CODE.malformedRequest, `this node is already initialized as ${this.#self}`)
    call.reply()
    for (const early of this.#early.splice(0)) this.receive(early)
  }

  #start(self: string, nodes: readonly string[]): void {
    this.#self = self
    this.#handlers = this.#workload({
      host: this.#host,
      self,
      nodes,
      peers: nodes.filter((node) => node !== self),
      send: (dest, body) => this.#host.send({ src: self, dest, body }),
      request: (dest, request, options, done) => this.#requests.send(self, dest, request, options, done),
    })
  }

  #receiveEarly(message: Envelope): void {
    if (message.src.startsWith(CLIENT_PREFIX)) {
      const text = 'this node has not received init yet'
      this.#callOf(message).fail(ERROR_CODE.temporarilyUnavailable, text)
    } else if (this.#early.length < MAX_EARLY_MESSAGES) {
      this.#early.push(message)
    } else {
      this.#host.log(`dropped a message from ${message.src}: too many messages arrived before init`)
    }
  }

  #handle(message: Envelope): void {
    const { src, body } = message
    const handler = Object.hasOwn(this.#handlers, body.type) ? this.#handlers[body.type] : undefined
    const mustRunOnce = body.msg_id !== undefined && handler?.isIdempotent === false
    // The cache key includes the whole body, because people often reuse a `msg_id` when they type requests by hand.
    const key = mustRunOnce ? `${src} ${JSON.stringify(body)}` : undefined
    if (key !== undefined && this.#replies.has(key)) {
      const result = this.#replies.get(key)
      if (result) this.#host.send({ src: message.dest, dest: src, body: result })
      return
    }
    if (key !== undefined) this.#replies.set(key, undefined)
    const call = this.#callOf(message, key)
    if (!handler) {
      if (body.type !== 'error') call.fail(ERROR_CODE.notSupported, `unsupported request type: ${body.type}`)
      return
    }
    try {
      handler.run(body, call)
    } catch (error) {
      // `crash` is an indefinite error, because the request may have been partly applied.
      this.#host.log(`request from ${call.src} failed: ${errorMessage(error)}`)
      call.fail(ERROR_CODE.crash, errorMessage(error))
    }
  }

  #callOf({ src, dest, body }: Envelope, key?: string): Call {
    return new Call(src, body, (result) => {
      if (key !== undefined && this.#replies.has(key)) this.#replies.set(key, result)
      this.#host.send({ src: this.#self ?? dest, dest: src, body: result })
    })
  }
}
