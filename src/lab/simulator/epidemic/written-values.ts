import { type Json, jsonCodec } from '../../../mesh/crdt/codecs.ts'
import { GCounter } from '../../../mesh/crdt/counters.ts'
import { LwwRegister } from '../../../mesh/crdt/lww.ts'
import { MvRegister } from '../../../mesh/crdt/mv-register.ts'
import type { MergeKind } from '../cluster/cluster-options.ts'
import { nodeName } from '../world/schedule.ts'
import type { Epidemic } from './epidemic.ts'
import { listNodes, type NodeContent } from './report.ts'

/** The content of a broadcast, which sets a key to a value. */
export interface Write {
  readonly key: string
  readonly value: Json
}

interface Writer {
  readonly node: string
  /** The write's virtual timestamp, which is unique. */
  readonly moment: bigint
}

/** Defines how writes to the same key are merged. `V` is the type that nodes store for a key. */
export interface MergeRule<V> {
  /** Applies a write. `known` is the writer's current value for the key. */
  write(known: V | undefined, writer: Writer, value: Json): V
  merge(a: V, b: V): V
  read(value: V): Json
}

/** The last write wins, according to the writers' clocks. */
export const LAST_WRITER: MergeRule<LwwRegister<Json>> = {
  write: (_known, { node, moment }, value) => new LwwRegister(jsonCodec, { nanos: moment, node }, value),
  merge: (a, b) => a.merge(b),
  read: ({ value }) => value,
}

/** Keeps all concurrent writes. Vector clocks detect which writes are concurrent. */
export const SIBLINGS: MergeRule<MvRegister<Json>> = {
  write: (known, { node }, value) => (known ?? MvRegister.empty(jsonCodec)).write(node, value),
  merge: (a, b) => a.merge(b),
  read: ({ values }) => (values.length === 1 ? (values[0] ?? null) : values),
}

/** Sums the values. */
export const COUNTER: MergeRule<GCounter> = {
  write: (known, { node }, value) => (known ?? GCounter.empty).increment(node, Number(value)),
  merge: (a, b) => a.merge(b),
  read: ({ value }) => value,
}

/** Keeps the greatest number. */
export const GREATEST: MergeRule<number> = {
  write: (known, _writer, value) => Math.max(known ?? -Infinity, Number(value)),
  merge: (a, b) => Math.max(a, b),
  read: (value) => value,
}

export const MERGE_RULES: Readonly<Record<MergeKind, MergeRule<unknown>>> = {
  lww: LAST_WRITER,
  max: GREATEST,
  vector: SIBLINGS,
  crdt: COUNTER,
}

type NodeState<V> = ReadonlyMap<string, V>

/**
 * A write's timestamp is `tick * MOMENTS_PER_TICK + broadcastIndex`, so writes in the same tick get unique timestamps.
 */
const MOMENTS_PER_TICK = 1_000_000n

/**
 * Computes each node's key-value state. Broadcast i carries `writes[i]`, merged with the writer's previous value. The
 * state is derived from arrival times on demand, so a run needs no per-node objects.
 */
export class NodeStates<V> {
  readonly #epidemic: Epidemic
  readonly #rule: MergeRule<V>
  readonly #writes: readonly Write[]
  readonly #payloads: V[] = []

  constructor(epidemic: Epidemic, writes: readonly Write[], rule: MergeRule<V>) {
    this.#epidemic = epidemic
    this.#rule = rule
    this.#writes = writes
  }

  /**
   * Returns the merged values of the broadcasts. If the run has churn, call this method as soon as a broadcast starts.
   * A broadcast's value depends on the writer's state, and a later restart would erase that state.
   */
  getContent(broadcasts: readonly number[]): Record<string, unknown> {
    let state: NodeState<V> = new Map()
    for (const broadcast of broadcasts) state = this.#with(state, broadcast)
    return this.#read(state)
  }

  read(node: number): Record<string, unknown> {
    return this.#read(this.#stateAt(node, Infinity, this.#writes.length))
  }

  #read(state: NodeState<V>): Record<string, unknown> {
    return Object.fromEntries([...state].map(([key, value]) => [key, this.#rule.read(value)]))
  }

  #with(state: NodeState<V>, broadcast: number): NodeState<V> {
    const payload = this.#getPayload(broadcast)
    const key = this.#writes[broadcast]?.key
    if (payload === undefined || key === undefined) return state
    return mergedStates(state, new Map([[key, payload]]), this.#rule)
  }

  /** Payloads are computed in order, because each write may depend on earlier writes. */
  #getPayload(broadcast: number): V | undefined {
    while (this.#payloads.length <= broadcast) {
      const next = this.#payloads.length
      const write = this.#writes[next]
      if (!write) return undefined
      const origin = this.#epidemic.getOrigin(next)
      const startTick = this.#epidemic.startedAt(next)
      const moment = BigInt(Math.max(0, startTick)) * MOMENTS_PER_TICK + BigInt(next)
      const known = this.#stateAt(origin, startTick, next).get(write.key)
      this.#payloads.push(this.#rule.write(known, { node: nodeName(origin), moment }, write.value))
    }
    return this.#payloads[broadcast]
  }

  /** Returns a node's state at a tick, considering only the first `broadcasts` broadcasts. */
  #stateAt(node: number, tick: number, broadcasts: number): NodeState<V> {
    let state: NodeState<V> = new Map()
    for (let broadcast = 0; broadcast < broadcasts; broadcast++) {
      const at = this.#epidemic.informedAt(broadcast)[node] ?? -1
      if (at >= 0 && at <= tick) state = this.#with(state, broadcast)
    }
    return state
  }
}

export function mergedStates<V>(
  ours: NodeState<V>,
  theirs: NodeState<V>,
  rule: Pick<MergeRule<V>, 'merge'>,
): NodeState<V> {
  const merged = new Map(ours)
  for (const [key, value] of theirs) {
    const known = merged.get(key)
    merged.set(key, known === undefined ? value : rule.merge(known, value))
  }
  return merged
}

/** Whether all states have the same keys and values. A missing key differs from every value, including zero. */
export function haveConverged(states: ReadonlyArray<Readonly<Record<string, unknown>>>): boolean {
  return new Set(states.map(serializeState)).size <= 1
}

function serializeState(state: NodeContent): string {
  return JSON.stringify(Object.entries(state).toSorted(([a], [b]) => (a < b ? -1 : 1)))
}

export type FinalStates = ReturnType<typeof collectFinalStates>

export function collectFinalStates(epidemic: Epidemic, states: NodeStates<unknown>) {
  const { live, nodeStates } = epidemic.report()
  const isUp = (node: number) => epidemic.isUp(node)
  const listed = listNodes(live, epidemic.settings.messages, isUp, (node) => states.read(node))
  const found = new Map<string, { state: NodeContent; nodes: number }>()
  for (let node = 0; node < epidemic.settings.nodes; node++) {
    if (!isUp(node)) continue
    const state = states.read(node)
    const serialized = serializeState(state)
    const same = found.get(serialized)
    if (same) same.nodes += 1
    else found.set(serialized, { state, nodes: 1 })
  }
  const distinct = [...found.values()].toSorted((a, b) => b.nodes - a.nodes)
  return {
    /** The distinct states with their node counts, most common first. */
    states: distinct,
    agree: haveConverged(distinct.map(({ state }) => state)),
    nodeStates: { ...nodeStates, ...listed },
  }
}
