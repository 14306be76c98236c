import { command, noFields, query } from '../node/call.ts'
import type { NodeProgram } from '../node/node-port.ts'
import { type NodeContext, nodeProgram } from '../node/program.ts'
import { EntryReplicator, type ReplicationOptions } from './replication/entry-replicator.ts'

const DIRECT_PERIOD_MS = 400

/**
 * The flush period. A flushed value travels two hops and waits briefly at the hub. With 100 ms of network latency, the
 * value reaches every node after 201 ms. The maximum latency is therefore one period plus 201 ms, and must stay below
 * the 600 ms limit of challenge 3d.
 */
const PERIOD_MS = 392

export const broadcasts = {
  /** For a single node. Values are not replicated. */
  single: broadcast(),
  'all-to-all': broadcast({ periodMs: DIRECT_PERIOD_MS, onPublish: 'direct', batchDelayMs: 1 }),
  tree: broadcast({ periodMs: DIRECT_PERIOD_MS, onPublish: 'to-hub', hub: 'first', batchDelayMs: 0 }),
  batched: broadcast({ periodMs: PERIOD_MS }),
  /** Sends fewer messages than `batched`, but can exceed the 600 ms limit of challenge 3d. */
  wide: broadcast({ periodMs: 450 }),
  throughput: broadcast({ periodMs: 1620 }),
  auto: broadcast({ periodMs: PERIOD_MS, onPublish: 'direct-when-idle' }),
}

/** Any node can accept a value. Each value is then delivered exactly once to every node. */
function broadcast(options?: ReplicationOptions): NodeProgram {
  return nodeProgram((context) => {
    const messages = replicatedSet(context, options)
    return {
      ...messages.handlers,
      topology: query(noFields, (_, call) => call.reply()),
      broadcast: messages.addFrom('message'),
      read: query(noFields, (_, call) => call.reply({ messages: messages.values })),
    }
  })
}

/** The g-set workload, which is the broadcast workload with different message names. */
export const gSet = nodeProgram((context) => {
  const elements = replicatedSet(context, { periodMs: 396 })
  return {
    ...elements.handlers,
    add: elements.addFrom('element'),
    read: query(noFields, (_, call) => call.reply({ value: elements.values })),
  }
})

function replicatedSet(context: NodeContext, options?: ReplicationOptions) {
  const keys = new Set<unknown>()
  /** The values in arrival order. */
  const values: unknown[] = []
  const insert = (value: unknown) => {
    const key = toSetKey(value)
    if (keys.has(key)) return false
    keys.add(key)
    values.push(value)
    return true
  }
  const replicator =
    options && new EntryReplicator(context, options, { deliver: (entries) => entries.forEach(insert) })
  return {
    values,
    /** Creates a handler that adds the value in a request's `field`. */
    addFrom: (field: string) =>
      command(
        (body) => (field in body ? { value: body[field] } : undefined),
        ({ value }, call) => {
          if (insert(value)) replicator?.publish(value)
          call.reply()
        },
      ),
    handlers: replicator?.handlers ?? {},
  }
}

/** Objects that differ only in key order are treated as different values. */
function toSetKey(value: unknown): unknown {
  if (typeof value === 'string') return `text ${value}`
  return typeof value === 'object' && value !== null ? `json ${JSON.stringify(value)}` : value
}
