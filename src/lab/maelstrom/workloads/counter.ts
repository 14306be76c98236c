import { isObject } from '../../../base/exact-json.ts'
import { integerBelow } from '../../../base/rng.ts'
import { GCounter, PnCounter } from '../../../mesh/crdt/counters.ts'
import { command, type Handlers, noFields, query, readInteger } from '../node/call.ts'
import type { NodeProgram } from '../node/node-port.ts'
import { type NodeContext, nodeProgram } from '../node/program.ts'
import { KvClient } from './kv-client.ts'
import { StateReplicator } from './replication/state-replicator.ts'

interface Counter {
  add(delta: number): void
  readonly value: number
}

/** The requests of clients. A grow-only counter refuses negative deltas. */
function counterHandlers(counter: Counter, isGrowOnly: boolean): Handlers {
  return {
    add: command(
      (body) => {
        const delta = readInteger(body['delta'])
        return delta === undefined || (isGrowOnly && delta < 0) ? undefined : delta
      },
      (delta, call) => {
        counter.add(delta)
        call.reply()
      },
    ),
    read: query(noFields, (_, call) => call.reply({ value: counter.value })),
  }
}

/** The range of the random number that distinguishes the starts of one node. */
const STARTS = 2 ** 32

// The variant `crdt`

/** A read is behind by a period and two latencies at most: below a second with 100 ms between nodes. */
const CRDT_PERIOD_MS = 785

interface Crdt<T> {
  readonly value: number
  merge(other: T): T
  encode(): Uint8Array
}

interface CrdtClass<T> {
  readonly empty: T
  decode(bytes: Uint8Array): T | undefined
}

/** Each node counts its own additions, and nodes exchange the counts of all. The value is their sum. */
function crdtCounter<T extends Crdt<T>>(
  type: CrdtClass<T>,
  add: (counts: T, actor: string, delta: number) => T,
  isGrowOnly: boolean,
): NodeProgram {
  return nodeProgram((context) => {
    // After a restart a node counts under a new name, because it has lost its old count.
    const actor = `${context.self}:${integerBelow(context.host.random, STARTS)}`
    let counts = type.empty
    const replicator = new StateReplicator(context, CRDT_PERIOD_MS, {
      get serialized() {
        return btoa(String.fromCharCode(...counts.encode()))
      },
      merge: (text) => {
        const bytes = decodeBase64(text)
        const received = bytes && type.decode(bytes)
        if (received) counts = counts.merge(received)
        return received !== undefined
      },
    })
    const counter = {
      add: (delta: number) => {
        counts = add(counts, actor, delta)
      },
      get value() {
        return counts.value
      },
    }
    return { ...replicator.handlers, ...counterHandlers(counter, isGrowOnly) }
  })
}

function decodeBase64(text: string): Uint8Array | undefined {
  try {
    return Uint8Array.from(atob(text), (character) => character.charCodeAt(0))
  } catch {
    return undefined
  }
}

// The variant `seq-kv`

const STORE_PERIOD_MS = 700

function storedCounter(isGrowOnly: boolean): NodeProgram {
  return nodeProgram((context) => counterHandlers(new StoredCounter(context), isGrowOnly))
}

/**
 * Each node stores its own count under a key of its own, and caches the counts that it last read of the others. Reads use the
 * cache, also while the store cannot be reached. The store is sequentially consistent: it may return old states, but none
 * from before the caller's last change. So each round first writes a new value, the count and the number of the round.
 */
class StoredCounter implements Counter {
  readonly #context: NodeContext
  readonly #store: KvClient
  readonly #others = new Map<string, number>()
  #localCount = 0
  #round = 0

  constructor(context: NodeContext) {
    this.#context = context
    this.#store = new KvClient(context, 'seq-kv')
    this.#recover()
  }

  get value(): number {
    return [...this.#others.values()].reduce((sum, count) => sum + count, this.#localCount)
  }

  add(delta: number): void {
    this.#localCount += delta
  }

  /** Continues from the count that was stored before a restart. The write makes the following read recent. */
  #recover(): void {
    const { host, self } = this.#context
    const retry = () => void host.after(STORE_PERIOD_MS, () => this.#recover())
    this.#store.write(`life ${self}`, integerBelow(host.random, STARTS), ({ ok }) => {
      if (!ok) return retry()
      return this.#store.read(storeKey(self), ({ value, error }) => {
        if (error !== undefined) return retry()
        this.#localCount += parseCount(value) ?? 0
        return this.#exchange()
      })
    })
  }

  #exchange(): void {
    const { host, self, peers } = this.#context
    this.#store.write(storeKey(self), { count: this.#localCount, turn: ++this.#round }, ({ ok }) => {
      for (const peer of ok ? peers : []) {
        this.#store.read(storeKey(peer), ({ value }) => {
          const count = parseCount(value)
          if (count !== undefined) this.#others.set(peer, count)
        })
      }
    })
    host.after(STORE_PERIOD_MS, () => this.#exchange())
  }
}

function parseCount(stored: unknown): number | undefined {
  return isObject(stored) && typeof stored['count'] === 'number' ? stored['count'] : undefined
}

function storeKey(node: string): string {
  return `counter ${node}`
}

export const gCounters = {
  crdt: crdtCounter(GCounter, (counts, actor, by) => counts.increment(actor, by), true),
  'seq-kv': storedCounter(true),
}
export const pnCounters = {
  crdt: crdtCounter(PnCounter, (counts, actor, by) => counts.add(actor, by), false),
  'seq-kv': storedCounter(false),
}
