import { HybridClock, MAX_NANOS, msToNanos, parseNanos, type Stamp } from '../../../mesh/crdt/hlc.ts'
import { type Codec, jsonCodec } from '../../../mesh/crdt/codecs.ts'
import { LwwRegister } from '../../../mesh/crdt/lww.ts'
import { command, readList } from '../node/call.ts'
import { nodeProgram } from '../node/program.ts'
import { EntryReplicator } from './replication/entry-replicator.ts'

const PERIOD_MS = 120
const RETRY_MS = 500
/** Values come from JSON, and go back to it unread. */
const VALUES: Codec<unknown> = jsonCodec

/** Each node runs transactions on its own copy at once, whichever nodes it can reach. Copies converge with the period. */
export const readCommitted = nodeProgram((context) => {
  const { host, self } = context
  const registers = new Registers(self)
  const replicator = new EntryReplicator(
    context,
    { periodMs: PERIOD_MS, retryMs: RETRY_MS },
    {
      deliver: (entries) => {
        for (const entry of entries) registers.merge(entry, host.nowMs())
      },
      gather: () => {
        const writes = registers.takeChanged()
        return writes.length > 0 ? [writes] : []
      },
    },
  )
  return {
    ...replicator.handlers,
    txn: command(
      ({ txn }) => readList(txn, isOperation),
      (operations, call) => {
        call.reply({ txn: registers.run(operations, host.nowMs()) })
        if (registers.hasChanged) replicator.flushNextPeriod()
      },
    ),
  }
})

export const transactions = { 'read-uncommitted': readCommitted, 'read-committed': readCommitted }

type Operation = readonly [kind: 'r' | 'w', key: unknown, value: unknown]

function isOperation(value: unknown): value is Operation {
  if (!Array.isArray(value) || value.length !== 3) return false
  const [kind, key, written]: unknown[] = value
  if (key === undefined || (typeof key === 'object' && key !== null)) return false
  return kind === 'w' || (kind === 'r' && written === null)
}

/** A write as it is sent to other nodes. */
export type Write = readonly [key: unknown, nanos: string, node: string, value: unknown]

/**
 * Last-writer-wins registers, ordered by hybrid clocks.
 *
 * A transaction runs in one step, and all its writes get one stamp, later than everything that this node knows. So two
 * transactions have the same order in all keys, and a transaction follows those from which it has read: there are no cycles
 * of writes and reads (G0, G1c), in whatever order messages arrive. Only the final writes of a transaction are sent, and no
 * transaction fails: intermediate and aborted values are never read (G1a, G1b).
 */
export class Registers {
  readonly #node: string
  /** Follows clocks that are ahead by any amount: otherwise this node would write into the past. */
  readonly #clock = new HybridClock(MAX_NANOS)
  readonly #registers = new Map<unknown, LwwRegister<unknown>>()
  readonly #changed = new Set<unknown>()

  constructor(node: string) {
    this.#node = node
  }

  run(operations: readonly Operation[], nowMs: number): Operation[] {
    const stamp = { nanos: this.#clock.now(msToNanos(nowMs)), node: this.#node }
    const written = new Map<unknown, unknown>()
    const results = operations.map(([kind, key, value]): Operation => {
      if (kind === 'r') return [kind, key, written.has(key) ? written.get(key) : this.#read(key)]
      written.set(key, value)
      return [kind, key, value]
    })
    for (const [key, value] of written) {
      this.#write(key, stamp, value)
      this.#changed.add(key)
    }
    return results
  }

  get hasChanged(): boolean {
    return this.#changed.size > 0
  }

  /** Returns the last value of each key that was written here since the previous call. */
  takeChanged(): Write[] {
    const writes = [...this.#changed].flatMap((key): Write[] => {
      const register = this.#registers.get(key)
      return register ? [[key, String(register.stamp.nanos), register.stamp.node, register.value]] : []
    })
    this.#changed.clear()
    return writes
  }

  /** Applies all writes of a message, or none if one is malformed. */
  merge(message: unknown, nowMs: number): void {
    for (const { key, stamp, value } of readWrites(message) ?? []) {
      this.#clock.observe(stamp.nanos, msToNanos(nowMs))
      this.#write(key, stamp, value)
    }
  }

  #read(key: unknown): unknown {
    return this.#registers.get(key)?.value ?? null
  }

  #write(key: unknown, stamp: Stamp, value: unknown): void {
    const register = this.#registers.get(key)
    this.#registers.set(key, register?.write(stamp, value) ?? new LwwRegister(VALUES, stamp, value))
  }
}

function readWrites(message: unknown): Array<{ key: unknown; stamp: Stamp; value: unknown }> | undefined {
  if (!Array.isArray(message)) return undefined
  const writes = message.flatMap((item) => {
    if (!Array.isArray(item)) return []
    const [key, digits, node, value]: unknown[] = item
    const nanos = typeof digits === 'string' ? parseNanos(digits) : undefined
    return nanos !== undefined && typeof node === 'string' && value !== undefined
      ? [{ key, stamp: { nanos, node }, value }]
      : []
  })
  return writes.length === message.length ? writes : undefined
}
