import { command, noFields, query } from '../node/call.ts'
import type { NodeProgram } from '../node/node-port.ts'
import { type NodeContext, nodeProgram } from '../node/program.ts'
import { EntryReplicator, type ReplicationOptions } from './replication/entry-replicator.ts'

const DIRECT_PERIOD_MS = 400

/**
 * With 100 ms between nodes a value is everywhere 201 ms after its flush (two ways and the wait of the hub). So the longest
 * latency is a period and 201 ms.
 */
const PERIOD_MS = 392

export const broadcasts = {
  /** For a single node: sends nothing to others. */
  single: broadcast(),
  'all-to-all': broadcast({ periodMs: DIRECT_PERIOD_MS, onPublish: 'direct', batchDelayMs: 1 }),
  tree: broadcast({ periodMs: DIRECT_PERIOD_MS, onPublish: 'to-hub', hub: 'first', batchDelayMs: 0 }),
  batched: broadcast({ periodMs: PERIOD_MS }),
  /** Fewer messages, still within the limits as the reference bench measures them. */
  wide: broadcast({ periodMs: 450 }),
  throughput: broadcast({ periodMs: 1620 }),
  auto: broadcast({ periodMs: PERIOD_MS, onPublish: 'direct-when-idle' }),
}

/** Every value that any node accepts reaches all nodes, once. */
function broadcast(options?: ReplicationOptions): NodeProgram {
  return nodeProgram((context) => {
    const messages = replicatedSet(context, options)
    return {
      ...messages.handlers,
      topology: query(noFields, (_, call) => call.reply()),
      broadcast: command(
        (body) => ('message' in body ? { message: body['message'] } : undefined),
        ({ message }, call) => {
          messages.add(message)
          call.reply()
        },
      ),
      read: query(noFields, (_, call) => call.reply({ messages: messages.values })),
    }
  })
}

/** The workload g-set: the same set under other names. */
export const gSet = nodeProgram((context) => {
  const elements = replicatedSet(context, { periodMs: 396 })
  return {
    ...elements.handlers,
    add: command(
      (body) => ('element' in body ? { element: body['element'] } : undefined),
      ({ element }, call) => {
        elements.add(element)
        call.reply()
      },
    ),
    read: query(noFields, (_, call) => call.reply({ value: elements.values })),
  }
})

function replicatedSet(context: NodeContext, options?: ReplicationOptions) {
  const keys = new Set<unknown>()
  /** In the order of arrival. */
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
    add: (value: unknown) => {
      if (insert(value)) replicator?.publish(value)
    },
    handlers: replicator?.handlers ?? {},
  }
}

/** Objects with the same members in another order count as different. */
function toSetKey(value: unknown): unknown {
  if (typeof value === 'string') return `text ${value}`
  return typeof value === 'object' && value !== null ? `json ${JSON.stringify(value)}` : value
}
