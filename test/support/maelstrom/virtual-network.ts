import { assert } from '#src/base/errors.ts'
import { EventHeap } from '#src/base/event-heap.ts'
import { type RandomStream, seededStream } from '#src/base/rng.ts'
import type { MaelstromNode, NodeProgram } from '#src/lab/maelstrom/node/node-port.ts'
import type { Body, Envelope } from '#src/lab/maelstrom/protocol/messages.ts'

export interface NetworkOptions {
  readonly nodes: number
  readonly latencyMs?: number
  /** Overrides `latencyMs` with a random latency for each message. */
  readonly drawLatencyMs?: (random: RandomStream) => number
  readonly seed?: number
  /** The clock skew of each node. */
  readonly clockErrorMs?: (index: number) => number
}

/** Handles requests to a service such as lin-kv. */
export type Service = (body: Body, src: string) => { readonly type: string; readonly [key: string]: unknown }

const EPOCH_MS = 1_700_000_000_000
const MAX_PHASE_MS = 10_000

/** Runs nodes, clients and services on one virtual clock. Messages to and from clients have no latency. */
export class VirtualNetwork {
  readonly names: readonly string[]
  readonly random: RandomStream
  readonly logs: string[] = []
  /** The number of messages sent between servers and services, including lost messages. */
  serverMessages = 0
  readonly sentByType = new Map<string, number>()
  onSent: (message: Envelope) => void = () => {}
  nowMs = 0
  readonly #options: NetworkOptions
  readonly #events = new EventHeap()
  readonly #nodes = new Map<string, MaelstromNode>()
  readonly #services = new Map<string, Service>()
  readonly #blocked = new Set<string>()
  readonly #dead = new Set<string>()
  readonly #incarnations = new Map<string, number>()
  readonly #start: (name: string) => void
  readonly #waiting = new Map<string, (body: Body) => void>()
  #lastMsgId = 0

  constructor(program: NodeProgram, options: NetworkOptions) {
    this.#options = options
    this.random = seededStream(options.seed ?? 1, 'network')
    this.names = Array.from({ length: options.nodes }, (_, index) => `n${index}`)
    // Start the run at a random point in a replication period.
    const startMs = EPOCH_MS + Math.floor(this.random.next() * MAX_PHASE_MS)
    this.#start = (name) => {
      const error = options.clockErrorMs?.(this.names.indexOf(name)) ?? 0
      const incarnation = (this.#incarnations.get(name) ?? 0) + 1
      this.#incarnations.set(name, incarnation)
      const isAlive = () => this.#incarnations.get(name) === incarnation && !this.#dead.has(name)
      const node = program({
        nowMs: () => startMs + this.nowMs + error,
        after: (ms, fire) => {
          assert(ms >= 0, `a wait of ${ms} ms lies in the past`)
          return this.after(ms, () => {
            if (isAlive()) fire()
          })
        },
        random: seededStream(options.seed ?? 1, `${name} ${incarnation}`),
        send: (message) => this.#send(message),
        log: (line) => void this.logs.push(`${name}: ${line}`),
      })
      this.#nodes.set(name, node)
      this.request(name, { type: 'init', node_id: name, node_ids: this.names })
    }
    for (const name of this.names) this.#start(name)
    this.runFor(0)
  }

  service(name: string, service: Service): void {
    this.#services.set(name, service)
  }

  /** Sends a client request. `done` receives the reply, if one arrives. */
  request(node: string, body: Body, done: (reply: Body) => void = () => {}, client = 'c0'): void {
    const msgId = ++this.#lastMsgId
    this.#waiting.set(`${client} ${msgId}`, done)
    this.#send({ src: client, dest: node, body: { ...body, msg_id: msgId } })
  }

  /** Sends a request and runs the network until the reply arrives. */
  call(node: string, body: Body, limitMs = 5000): Body {
    const replies: Body[] = []
    this.request(node, body, (reply) => void replies.push(reply))
    const endsAtMs = this.nowMs + limitMs
    while (replies.length === 0 && this.#step(endsAtMs));
    const [reply] = replies
    if (!reply) throw new Error(`${node} does not answer ${JSON.stringify(body)}`)
    return reply
  }

  after(ms: number, fire: () => void): () => void {
    return this.#events.add(this.nowMs + Math.max(0, ms), fire)
  }

  runFor(ms: number): void {
    const endsAtMs = this.nowMs + ms
    while (this.#step(endsAtMs));
    this.nowMs = endsAtMs
  }

  /** Drops all messages between the two groups, in both directions. */
  partition(left: readonly string[], right: readonly string[]): void {
    for (const a of left) {
      for (const b of right) {
        this.#blocked.add(`${a} ${b}`)
        this.#blocked.add(`${b} ${a}`)
      }
    }
  }

  isolate(name: string): void {
    this.partition(
      [name],
      this.names.filter((other) => other !== name),
    )
  }

  heal(): void {
    this.#blocked.clear()
  }

  /** Restarts the node with empty state. */
  restart(name: string): void {
    this.#start(name)
    this.#dead.delete(name)
    this.runFor(0)
  }

  /** The node stops sending and receiving. */
  kill(name: string): void {
    this.#dead.add(name)
  }

  #send(message: Envelope): void {
    const { src, dest } = message
    const withClient = src.startsWith('c') || dest.startsWith('c')
    if (this.#dead.has(src)) return
    if (!withClient) {
      this.serverMessages += 1
      this.sentByType.set(message.body.type, (this.sentByType.get(message.body.type) ?? 0) + 1)
      this.onSent(message)
    }
    const serialized = JSON.stringify(message)
    this.after(withClient ? 0 : this.#latencyMs(), () => this.#deliver(serialized))
  }

  #deliver(serialized: string): void {
    const message = JSON.parse(serialized) as Envelope
    const { src, dest, body } = message
    if (this.#blocked.has(`${src} ${dest}`) || this.#dead.has(dest)) return
    const service = this.#services.get(dest)
    if (service) {
      const reply: Body = { ...service(body, src), in_reply_to: body.msg_id ?? 0 }
      this.#send({ src: dest, dest: src, body: reply })
    } else if (dest.startsWith('c')) {
      const key = `${dest} ${body.in_reply_to}`
      this.#waiting.get(key)?.(body)
      this.#waiting.delete(key)
    } else {
      this.#nodes.get(dest)?.receive(message)
    }
  }

  #latencyMs(): number {
    return this.#options.drawLatencyMs?.(this.random) ?? this.#options.latencyMs ?? 0
  }

  /** Runs the next event if it is due by `untilMs`. */
  #step(untilMs: number): boolean {
    const event = this.#events.take(untilMs)
    if (!event) return false
    this.nowMs = Math.max(this.nowMs, event.atMs)
    event.fire()
    return true
  }
}
