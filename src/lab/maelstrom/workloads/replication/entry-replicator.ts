import { ReplicatedLogs, type Run, minFrontier, maxFrontier } from './replicated-logs.ts'
import { type Handlers, command, query } from '../../node/call.ts'
import type { NodeContext } from '../../node/program.ts'
import { type Absence, HubDelay, HubRotation } from './hubs.ts'
import {
  type Batch,
  type Delta,
  type Flush,
  readBatch,
  readDelta,
  readFlush,
  readFrontier,
  readSync,
  type Sync,
} from './messages.ts'
import { DEFAULT_RETRY_MS, Repair } from './repair.ts'
import { EarliestTimer, Periods } from './timing.ts'

/** Messages may overtake each other: entries that a batch mentions may arrive so much later. */
const GRACE_MS = 250
/** How often a node tries the first hub again. */
const PERIODS_TO_RETURN = 4
/** A batch is missing when it is late by this much. */
const OVERDUE_MS = 60
/** The moment of the periodic check, as a share of the period: after its flushes have been sent. */
const CHECK_AT = 1 / 8

export interface ReplicationOptions {
  readonly periodMs: number
  /**
   * What happens to an entry when it is published.
   * `wait` (default): it goes to the hub with the next period.
   * `direct-when-idle`: the same under load; otherwise its node sends it to all at once.
   * `direct`: its node always sends it to all at once.
   * `to-hub`: it goes to the hub at once, which sends it to all.
   */
  readonly onPublish?: 'wait' | 'direct-when-idle' | 'direct' | 'to-hub'
  /** The role of the hub rotates (default), or stays with the first node that answers. */
  readonly hub?: 'rotating' | 'first'
  /** How long a hub waits for more entries that arrive outside the rhythm of the periods. */
  readonly batchDelayMs?: number
  /** The interval of requests to a node that does not answer. After a partition, healing takes as long. */
  readonly retryMs?: number
}

const DEFAULT_OPTIONS = {
  onPublish: 'wait',
  hub: 'rotating',
  batchDelayMs: 15,
  retryMs: DEFAULT_RETRY_MS,
} as const

export interface Subscriber {
  /** Gets every entry of the other nodes once, in the order of its writer, whose index among all nodes it gets too. */
  readonly deliver: (entries: readonly unknown[], writer: number) => void
  /** Called before each sending. Returns entries that summarise what has changed since the last call. */
  readonly gather?: () => readonly unknown[]
}

/**
 * Brings every published entry to all nodes, with few messages.
 *
 * All nodes flush in phase, by the wall clock. At the beginning of period k each node with news sends them to the hub of
 * that period. When all flushes have arrived, the hub sends one batch to everybody. So a period costs one message per node
 * with news and one per node. The next period has another hub, so no single node is needed.
 *
 * There are no acknowledgements while all goes well. A batch carries its frontier: how far the hub knows the log of every
 * node. That confirms the flushes, the batch before and the copies of all other nodes at once. What a batch covers is not
 * sent again; what it does not cover goes with the next flush; a node that lacks something asks the hub. When no batch
 * arrives although one was due, either there is no more news or this node is cut off; `Repair` finds out which. What is
 * learned by repair goes to a hub at once.
 *
 * Clocks that differ cost time or messages, never an entry: after a late flush the hub sends once more, and hubs wait
 * longer for nodes that are always late.
 */
export class EntryReplicator {
  /** For the messages between the nodes. */
  readonly handlers: Handlers
  readonly #context: NodeContext
  readonly #options: Required<ReplicationOptions>
  readonly #subscriber: Subscriber
  readonly #logs: ReplicatedLogs<unknown>
  readonly #repair: Repair
  readonly #self: number
  readonly #hubDelay: HubDelay
  readonly #hubs: HubRotation
  readonly #periods: Periods
  readonly #batch: EarliestTimer
  /** The frontier up to which batches have informed all nodes. */
  #covered: number[]
  /** The latest flush: its hub, and the end of this node's log at that time. */
  #flushed: { readonly hub: number; readonly end: number; readonly period: number } | undefined
  /** The next period begins with a flush. */
  #willFlush = false
  /** Batches are expected: one was sent or is due. */
  #isActive = false
  /** The frontier at the previous check. */
  #checked: readonly number[] = []
  #hubsLost = 0
  #hasReceivedBatch = false
  /** How much of this node's log was covered at the last two checks; the older one first. */
  #localCovered: readonly [number, number] = [0, 0]

  constructor(context: NodeContext, options: ReplicationOptions, subscriber: Subscriber) {
    const { host, nodes, self } = context
    this.#context = context
    this.#options = { ...DEFAULT_OPTIONS, ...options }
    this.#subscriber = subscriber
    this.#self = nodes.indexOf(self)
    this.#logs = new ReplicatedLogs(nodes.length, this.#self)
    this.#covered = this.#logs.frontier
    this.#hubDelay = new HubDelay(options.periodMs / 2)
    this.#hubs = new HubRotation(nodes.length)
    this.#repair = new Repair(context, this.#options.retryMs, (peer) => this.#sync(peer))
    this.handlers = {
      flush: query(readFlush, (flush) => this.#onFlush(flush)),
      batch: query(readBatch, (batch, { src }) => this.#onBatch(src, batch)),
      confirm: query(
        ({ frontier }) => readFrontier(frontier),
        (frontier, { src }) => this.#onConfirm(src, frontier),
      ),
      sync: command(readSync, (sync, { src }) => this.#onSync(src, sync)),
      delta: query(readDelta, (delta, { src }) => this.#onDelta(src, delta)),
    }
    this.#batch = new EarliestTimer(host, () => this.#sendBatch())
    this.#periods = new Periods(host, options.periodMs)
    if (nodes.length > 1) this.#periods.forEach((period) => this.#check(period), CHECK_AT * options.periodMs)
  }

  publish(entry: unknown): void {
    this.#logs.append(entry)
    switch (this.#options.onPublish) {
      case 'direct-when-idle':
        return this.#isActive ? this.flushNextPeriod() : this.#batch.set(0)
      case 'direct':
        return this.#batch.set(this.#options.batchDelayMs)
      case 'to-hub':
        return this.#flush(this.#options.batchDelayMs)
      case 'wait':
        return this.flushNextPeriod()
    }
  }

  /** Nodes without news skip the beginning of a period, when machines are busy with the flushes of the others. */
  flushNextPeriod(): void {
    if (this.#willFlush || this.#context.peers.length === 0) return
    this.#willFlush = true
    this.#periods.atNext((period) => {
      this.#willFlush = false
      this.#flush(this.#hubDelay.ms, period)
    })
  }

  get #waitsForPeriod(): boolean {
    const { onPublish } = this.#options
    return onPublish === 'wait' || onPublish === 'direct-when-idle'
  }

  // Periods

  #check(period: number): void {
    this.#localCovered = [this.#localCovered[1], this.#covered[this.#self] ?? 0]
    const overdueMs = 2 * this.#hubDelay.ms + OVERDUE_MS - CHECK_AT * this.#options.periodMs
    this.#context.host.after(Math.max(0, overdueMs), () => this.#checkBatch(period))
    if (this.#options.onPublish === 'to-hub') this.#flushStuckEntries(period)
  }

  /** Entries that have waited for a whole period are stuck: their hub cannot be reached, and the next one gets them. */
  #flushStuckEntries(period: number): void {
    const isStuck = this.#logs
      .runsSince(this.#covered)
      .some(([writer, start]) => start < (this.#checked[writer] ?? 0))
    this.#checked = this.#logs.frontier
    if (isStuck) {
      this.#hubsLost += 1
      this.#flush(this.#options.batchDelayMs)
    } else if (period % PERIODS_TO_RETURN === 0) {
      this.#hubsLost = 0
    }
  }

  /** Checks that the batch of this period has arrived, and that it covered the flush of this node. */
  #checkBatch(period: number): void {
    if (this.#flushed?.period === period && (this.#covered[this.#self] ?? 0) < this.#flushed.end)
      this.#hubs.reportFailure(this.#flushed.hub, period)
    if (this.#waitsForPeriod && this.#logs.isAheadOf(this.#covered)) this.flushNextPeriod()
    const isMissing = this.#isActive && !this.#hasReceivedBatch
    this.#hasReceivedBatch = false
    if (!isMissing) return
    this.#isActive = false
    this.#repair.expectConfirmation()
    const frontier = minFrontier(this.#logs.frontier, this.#covered)
    if (this.#repair.next !== undefined) this.#context.send(this.#repair.next, { type: 'confirm', frontier })
  }

  // Flushes

  #flush(delayMs: number, period?: number): void {
    this.#gather()
    const runs = this.#logs.runsSince(this.#covered)
    if (runs.length > 0) this.#isActive = true
    const hub = this.#selectHub(period ?? this.#periods.current)
    if (hub === this.#self) return this.#batch.set(delayMs)
    if (runs.length === 0) return
    if (period !== undefined) this.#flushed = { hub, period, end: this.#logs.frontier[this.#self] ?? 0 }
    this.#context.send(this.#context.nodes[hub] ?? '', { type: 'flush', period, runs, ...this.#absences() })
  }

  #gather(): void {
    for (const entry of this.#subscriber.gather?.() ?? []) this.#logs.append(entry)
  }

  #selectHub(period: number): number {
    if (this.#options.hub === 'first') return this.#hubsLost % this.#context.nodes.length
    return this.#hubs.hubForPeriod(period)
  }

  #absences(): { readonly absent?: readonly Absence[] } {
    const absent = this.#hubs.absencesAt(this.#periods.current)
    return absent.length > 0 ? { absent } : {}
  }

  #onFlush({ period, runs, absent }: Flush): void {
    this.#hubs.merge(absent, this.#periods.current)
    const lateMs = period === undefined ? undefined : this.#periods.sinceMs(period)
    if (lateMs !== undefined) this.#hubDelay.measure(lateMs)
    this.#apply(runs)
    // A node that flushes what a batch has covered did not get that batch, and others may have missed it too.
    const starts = new Map(runs.map(([writer, start]) => [writer, start]))
    this.#covered = this.#covered.map((end, writer) => Math.min(end, starts.get(writer) ?? end))
    if (this.#batch.isSet || !this.#logs.isAheadOf(this.#covered)) return
    // The hub of this period waits for all flushes. Later ones wait for others that are late too.
    const waitMs = lateMs === undefined ? -1 : this.#hubDelay.remainingMs(lateMs)
    this.#batch.set(waitMs >= 0 ? waitMs : this.#options.batchDelayMs)
  }

  // Batches

  #sendBatch(): void {
    this.#gather()
    const runs = this.#logs.runsSince(this.#covered)
    if (runs.length === 0) return
    const { frontier } = this.#logs
    const batch = { type: 'batch', runs, frontier, ...this.#hubDelay.takeReport(), ...this.#absences() }
    for (const peer of this.#context.peers) this.#context.send(peer, batch)
    this.#coverUpTo(frontier)
  }

  #onBatch(hub: string, { runs, frontier, late, absent }: Batch): void {
    this.#apply(runs)
    this.#hubs.merge(absent, this.#periods.current)
    if (late !== undefined) this.#hubDelay.addReport(late)
    this.#coverUpTo(frontier)
    this.#uncoverLocal(frontier[this.#self] ?? 0)
    if (!this.#logs.isBehind(frontier)) return
    this.#context.host.after(GRACE_MS, () => {
      if (this.#logs.isBehind(frontier)) this.#repair.request(hub)
    })
  }

  #coverUpTo(frontier: readonly number[]): void {
    this.#covered = maxFrontier(this.#covered, frontier)
    this.#isActive = true
    this.#hasReceivedBatch = true
  }

  /** A hub that lacks what was covered a period ago missed that batch, and so may others: the entries go out again. */
  #uncoverLocal(knownByHub: number): void {
    if (knownByHub >= this.#localCovered[0]) return
    this.#covered[this.#self] = knownByHub
    if (this.#waitsForPeriod) this.flushNextPeriod()
  }

  // Repair

  #onConfirm(peer: string, theirs: readonly number[]): void {
    this.#repair.receiveConfirmation(peer)
    if (this.#logs.isBehind(theirs)) this.#repair.request(peer)
    const runs = this.#logs.runsSince(theirs)
    if (runs.length > 0) this.#context.send(peer, { type: 'delta', runs })
  }

  #sync(peer: string): void {
    const runs = this.#logs.runsSince(this.#covered)
    this.#context.send(peer, { type: 'sync', frontier: this.#logs.frontier, runs })
  }

  #onSync(peer: string, { frontier, runs }: Sync): void {
    this.#applyLate(runs)
    const missing = this.#logs.runsSince(frontier)
    this.#context.send(peer, { type: 'delta', runs: missing, frontier: this.#logs.frontier })
  }

  #onDelta(peer: string, { frontier, runs }: Delta): void {
    this.#applyLate(runs)
    if (frontier === undefined) return
    this.#repair.receiveReply(peer)
    // The size of a message is limited, so there may be more.
    if (this.#logs.isBehind(frontier)) this.#repair.request(peer)
    const missing = this.#logs.runsSince(frontier)
    if (missing.length > 0) this.#context.send(peer, { type: 'delta', runs: missing })
  }

  /** Returns whether there was anything new. */
  #apply(runs: ReadonlyArray<Run<unknown>>): boolean {
    const added = this.#logs.apply(runs)
    for (const [writer, , entries] of added) this.#subscriber.deliver(entries, writer)
    return added.length > 0
  }

  /** Entries that arrive by repair are late already, so a hub gets them at once. */
  #applyLate(runs: ReadonlyArray<Run<unknown>>): void {
    if (!this.#apply(runs)) return
    if (this.#options.onPublish === 'direct') this.#batch.set(this.#options.batchDelayMs)
    else this.#flush(this.#options.batchDelayMs)
  }
}
