import { type RandomStream, seededStream } from '../../../../base/rng.ts'
import type { Body, Envelope } from '../../protocol/messages.ts'
import { checkAgreement, type AgreementVerdict, ProtocolErrors } from '../checkers/general.ts'
import { attachClient } from '../client.ts'
import type { BenchClock } from '../clock.ts'
import { type History, Recorder } from '../history.ts'
import type { Connection, Load, LoadKind } from '../load/load.ts'
import { Journal, type NetStats } from '../network/journal.ts'
import { createNemesis, type Nemesis } from '../network/nemesis.ts'
import { Network } from '../network/network.ts'
import { buildTopology } from '../network/topologies.ts'
import { INIT_OK, type Reply, type ReplyShape, TOPOLOGY_OK } from '../replies.ts'
import { attachServices } from '../services.ts'
import type { RunOptions } from './run-options.ts'
import { trackVisibility, type Visibility } from './visibility.ts'
import { createScheduler, createWorker, performAll, type Worker } from './workers.ts'

const SECOND_MS = 1_000
const INIT_TIMEOUT_MS = 10_000
/** The pause between healing the network and starting the final operations. */
const QUIET_MS = 10_000
/** The pause before the nodes are compared. It gives the final operations time to replicate. */
const SETTLE_MS = 2_000
/**
 * How long probes keep running after the load stops. The extra time lets probes observe values that are still
 * replicating.
 */
const EXTRA_PROBE_MS = 5_000

/** Runs the nodes, either as functions in this process or as child processes. */
export interface NodeRunner {
  /** Starts a node. Returns the function that delivers messages to it. */
  start(id: string, port: NodePort): (message: Envelope) => void
  stop(): void
}

export interface NodePort {
  send(message: Envelope): void
  reportMalformedLine(what: string): void
  /** Aborts the run because the node has exited or crashed. */
  fail(why: string): void
}

/** The data that checkers and reports need from a completed run. */
export interface RunRecord {
  readonly options: RunOptions
  readonly load: Load
  readonly history: History
  readonly journal: Journal
  readonly net: NetStats
  readonly nemesis: Nemesis
  readonly protocolErrors: ProtocolErrors
  readonly agreement: AgreementVerdict | undefined
  readonly visibility: Visibility | undefined
  readonly startedMs: number
}

export interface RunProgress {
  /** The run's progress, from 0 to 1. */
  readonly share: number
  readonly phase: string
}

export type RunEnd = RunRecord | RunError

export class RunError extends Error {
  override readonly name = 'RunError'
}

/**
 * One run, from `init` to the final comparison of the nodes' states. The run never blocks, because it always waits by
 * setting a timer.
 */
export class BenchRun {
  readonly #options: RunOptions
  readonly #kind: LoadKind
  readonly #clock: BenchClock
  readonly #runner: NodeRunner
  readonly #onEnd: (end: RunEnd) => void
  readonly #network: Network
  readonly #journal: Journal
  readonly #nodes: readonly string[]
  readonly #recorder: Recorder
  readonly #load: Load
  readonly #nemesis: Nemesis
  readonly #protocolErrors = new ProtocolErrors()
  readonly #visibility: Visibility | undefined
  #workers: readonly Worker[] = []
  #clientCount = 0
  #isOver = false
  #isProbing = false
  #startedMs = Infinity
  #phase = 'starting the nodes'

  constructor(
    options: RunOptions,
    kind: LoadKind,
    clock: BenchClock,
    runner: NodeRunner,
    onEnd: (end: RunEnd) => void,
  ) {
    const { seed, nodeCount, nemesisIntervalMs, probeMs } = options
    const random = (name: string): RandomStream => seededStream(seed, name)
    const nowMs = () => clock.nowMs()
    this.#options = options
    this.#kind = kind
    this.#clock = clock
    this.#runner = runner
    this.#onEnd = onEnd
    this.#journal = new Journal(options.keepJournal)
    this.#network = new Network(clock, options, random('network'), this.#journal)
    attachServices(this.#network, random)
    this.#nodes = Array.from({ length: nodeCount }, (_, index) => `n${index}`)
    this.#recorder = new Recorder(nowMs)
    const nextOrder = () => this.#recorder.nextOrder()
    this.#load = kind.create({ options, random: random('load'), nowMs, nextOrder })
    this.#nemesis = createNemesis(clock, this.#network, this.#nodes, random('nemesis'), nemesisIntervalMs)
    this.#visibility = probeMs > 0 ? trackVisibility(nodeCount, probeMs) : undefined
  }

  get progress(): RunProgress {
    const { finalGenerator, readState } = this.#load
    const afterLoadMs = (finalGenerator || readState ? QUIET_MS : 0) + (readState ? SETTLE_MS : 0)
    const spentMs = Math.max(0, this.#clock.nowMs() - this.#startedMs)
    return { share: Math.min(1, spentMs / (this.#options.timeLimitMs + afterLoadMs)), phase: this.#phase }
  }

  start(): void {
    for (const id of this.#nodes) {
      const port: NodePort = {
        send: (message) => this.#route(id, message),
        reportMalformedLine: (what) => this.#protocolErrors.add('malformed-line', `${id}: ${what}`),
        fail: (why) => this.fail(why),
      }
      this.#network.attach(id, this.#runner.start(id, port))
    }
    this.#requestAll(
      (node) => ({ type: 'init', node_id: node, node_ids: this.#nodes }),
      INIT_OK,
      () => (this.#kind.needsTopology ? this.#sendTopology() : this.#startLoad()),
      INIT_TIMEOUT_MS,
    )
  }

  fail(why: string): void {
    this.#end(new RunError(why))
  }

  #route(id: string, message: Envelope): void {
    if (message.src !== id)
      this.#protocolErrors.add('wrong-source', `${id} sent a message with src ${message.src}`)
    const error = this.#network.send(message)
    if (error !== undefined) this.#protocolErrors.add('unknown-destination', error)
  }

  #sendTopology(): void {
    const topology = buildTopology(this.#options.topology, this.#nodes)
    this.#requestAll(
      () => ({ type: 'topology', topology }),
      TOPOLOGY_OK,
      () => this.#startLoad(),
    )
  }

  /** Sends a request to every node, and calls `next` once all of them have replied successfully. */
  #requestAll(
    requestTo: (node: string) => Body,
    shape: ReplyShape,
    next: () => void,
    timeoutMs?: number,
  ): void {
    let missing = this.#nodes.length
    for (const node of this.#nodes) {
      const request = requestTo(node)
      const done = (reply: Reply) => {
        missing -= 1
        if (reply.kind === 'timeout') this.fail(`${node} did not reply to "${request.type}" in time`)
        else if (reply.kind !== 'ok')
          this.fail(`${node} rejected "${request.type}": ${JSON.stringify(reply)}`)
        else if (missing === 0 && !this.#isOver) next()
      }
      this.#attachClient()(node, request, shape, done, timeoutMs)
    }
  }

  #startLoad(): void {
    const { concurrency, rate, timeLimitMs, partitions, seed } = this.#options
    this.#startedMs = this.#clock.nowMs()
    this.#phase = 'sending requests'
    this.#workers = Array.from({ length: concurrency }, (_, index) => {
      const node = `n${index % this.#nodes.length}`
      const openClient = (process: number) => this.#load.openClient(this.#connect(node, process))
      return createWorker(index, node, concurrency, openClient, this.#recorder)
    })
    const scheduler = createScheduler(this.#clock, seededStream(seed, 'streams'), this.#workers)
    scheduler.start({ meanGapMs: SECOND_MS / rate, next: () => this.#load.next() })
    const { crashEveryMs } = this.#load
    if (crashEveryMs !== undefined)
      scheduler.start({ meanGapMs: crashEveryMs / concurrency, next: () => ({ f: 'crash', value: null }) })
    if (partitions) this.#nemesis.start()
    this.#isProbing = true
    this.#startProbes()
    this.#clock.after(timeLimitMs, () => scheduler.stop(() => this.#heal()))
    this.#clock.after(timeLimitMs + EXTRA_PROBE_MS, () => (this.#isProbing = false))
  }

  #startProbes(): void {
    const visibility = this.#visibility
    if (!visibility || !this.#load.createProbe) return
    for (const node of this.#nodes) {
      const probe = this.#load.createProbe()
      const connection = this.#connect(node)
      const report = (item: string) => visibility.add(item, node, this.#clock.nowMs())
      const run = () => {
        if (this.#isProbing) probe(connection, report, () => this.#clock.after(this.#options.probeMs, run))
      }
      run()
    }
  }

  #heal(): void {
    this.#nemesis.stop()
    const { finalGenerator, readState } = this.#load
    if (!finalGenerator && !readState) return this.#finish(this.#journal.stats(this.#recorder.history.length))
    this.#phase = 'waiting for delivery'
    this.#clock.after(QUIET_MS, () => (finalGenerator ? this.#runFinals(finalGenerator) : this.#compare()))
  }

  #runFinals(createGenerator: NonNullable<Load['finalGenerator']>): void {
    this.#phase = 'final reads'
    let missing = this.#workers.length
    for (const worker of this.#workers) {
      performAll(worker, createGenerator(), this.#clock, () => {
        missing -= 1
        if (missing === 0) this.#compare()
      })
    }
  }

  /** Compares the final states of the nodes. Messages sent from this point on are excluded from the metrics. */
  #compare(): void {
    const net = this.#journal.stats(this.#recorder.history.length)
    this.#isProbing = false
    this.#phase = 'comparing the nodes'
    const { readState } = this.#load
    if (!readState) return this.#finish(net)
    const states = new Map<string, string | undefined>()
    this.#clock.after(SETTLE_MS, () => {
      for (const node of this.#nodes) {
        readState(this.#connect(node), (state) => {
          states.set(node, state)
          if (states.size === this.#nodes.length) this.#finish(net, checkAgreement(states))
        })
      }
    })
  }

  #finish(net: NetStats, agreement?: AgreementVerdict): void {
    this.#end({
      options: this.#options,
      load: this.#load,
      history: this.#recorder.history,
      journal: this.#journal,
      net,
      nemesis: this.#nemesis,
      protocolErrors: this.#protocolErrors,
      agreement,
      visibility: this.#visibility,
      startedMs: this.#startedMs,
    })
  }

  /** Connections that are not part of the load use process number -1. */
  #connect(node: string, process = -1): Connection {
    const send = this.#attachClient()
    return { node, process, rpc: (request, shape, done) => send(node, request, shape, done) }
  }

  #attachClient() {
    return attachClient(`c${this.#clientCount++}`, this.#network, this.#clock, this.#protocolErrors)
  }

  #end(end: RunEnd): void {
    if (this.#isOver) return
    this.#isOver = true
    this.#runner.stop()
    this.#onEnd(end)
  }
}
