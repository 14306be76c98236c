import { integerBelow, type RandomStream } from '../../../../base/rng.ts'
import { jsonCodec } from '../../../../mesh/crdt/codecs.ts'
import { GCounter } from '../../../../mesh/crdt/counters.ts'
import { LwwRegister } from '../../../../mesh/crdt/lww.ts'
import { MvRegister } from '../../../../mesh/crdt/mv-register.ts'
import type { MeshEvent } from '../../../../mesh/engine/port.ts'
import { readableValue } from '../../../../mesh/sdk/node-event.ts'
import { SharedKeys } from '../../../../mesh/sdk/shared-keys.ts'
import { gCounter, lwwJson, maximum, mvJson } from '../../../../mesh/shared/value-types.ts'
import { EPOCH_MS } from '../../world/scheduler.ts'
import type { MergeKind } from '../cluster-options.ts'
import type { ClusterWorld } from '../cluster-world.ts'
import type { SimNode } from '../sim-node.ts'

const KEYS = 8
const HIGHEST = 1_000_000

/** Runs the production `SharedKeys` class on each process, and writes random values to its keys. */
export class KeyPrograms {
  readonly #world: ClusterWorld
  readonly #merge: MergeKind
  readonly #random: RandomStream
  readonly #skewMs: (node: SimNode) => number
  readonly #keys = new Map<SimNode, SharedKeys>()
  #count = 0

  constructor(
    world: ClusterWorld,
    merge: MergeKind,
    random: RandomStream,
    skewMs: (node: SimNode) => number,
  ) {
    this.#world = world
    this.#merge = merge
    this.#random = random
    this.#skewMs = skewMs
  }

  get written(): number {
    return this.#count
  }

  /** Call this when a process starts, to give it an empty key store. */
  attach(node: SimNode): void {
    const keys = new SharedKeys({
      self: node.name,
      types: [],
      spaces: () => node.engine,
      command: (command) => node.command(command),
      arm: (ms, fire) => this.#world.scheduler.after(ms, () => this.#fire(node, fire)),
      wallMs: () => EPOCH_MS + this.#world.nowMs + this.#skewMs(node),
      onChanges: () => {},
    })
    this.#keys.set(node, keys)
    keys.start()
  }

  see(node: SimNode, event: MeshEvent): void {
    this.#keys.get(node)?.handle(event)
  }

  /** Writes to a random key on this process, and returns the key. */
  write(node: SimNode): string {
    const keys = this.#keys.get(node)
    const key = `key-${integerBelow(this.#random, KEYS)}`
    if (keys) this.#change(keys, key, node)
    return key
  }

  #change(keys: SharedKeys, key: string, { name, generation }: SimNode): void {
    const value = `write ${this.#count++} by ${name}`
    switch (this.#merge) {
      case 'lww':
        return keys.change(key, lwwJson, (current, stamp) =>
          current ? current.write(stamp, value) : new LwwRegister(jsonCodec, stamp, value),
        )
      case 'max': {
        const drawn = integerBelow(this.#random, HIGHEST)
        return keys.change(key, maximum, (current = 0) => Math.max(current, drawn))
      }
      case 'vector':
        return keys.change(key, mvJson, (current = MvRegister.empty(jsonCodec)) => current.write(name, value))
      case 'crdt':
        // Each generation has its own counter slot, because a restarted process has lost its previous count.
        return keys.change(key, gCounter, (current = GCounter.empty) =>
          current.increment(`${name}/${generation}`),
        )
    }
  }

  /** Returns a process's values, formatted as strings. */
  valuesAt(node: SimNode): Map<string, string> {
    const keys = this.#keys.get(node)?.values.keys() ?? []
    return new Map(keys.map((key) => [key, this.valueAt(node, key) ?? '']))
  }

  /** Returns null if the key has no value. */
  valueAt(node: SimNode, key: string): string | null {
    const value = readableValue(this.#keys.get(node)?.values.getView(key)?.value)
    if (value === undefined) return null
    return typeof value === 'string' ? value : JSON.stringify(value)
  }

  /** Returns the processes whose values differ from the first process's values. */
  disagreeing(live: readonly SimNode[]): SimNode[] {
    const serialized = live.map((node) => JSON.stringify([...this.valuesAt(node)]))
    return live.filter((_, index) => serialized[index] !== serialized[0])
  }

  /**
   * Fires a timer. Timers never fire in a dead process. In a stalled process, they are delayed until the process
   * resumes.
   */
  #fire(node: SimNode, fire: () => void): void {
    if (!node.isAlive) return
    if (node.isStalled) this.#world.scheduler.after(RETRY_MS, () => this.#fire(node, fire))
    else fire()
  }
}

const RETRY_MS = 50
