import type { Availability } from '../checkers/general.ts'
import type { ConsistencyModel } from '../checkers/txn.ts'
import type { Delivery, Latency } from '../network/network.ts'
import type { TopologyName } from '../network/topologies.ts'

export interface RunOptions extends Readonly<typeof DEFAULT_OPTIONS> {
  readonly workload: string
}

export const DEFAULT_OPTIONS = {
  nodeCount: 5,
  /** The number of clients. */
  concurrency: 5,
  /** Operations per second. */
  rate: 5,
  timeLimitMs: 60_000,
  latency: { meanMs: 0, kind: 'constant' } as Latency,
  /** Share of the messages between servers that get lost. */
  loss: 0,
  delivery: 'prompt' as Delivery,
  topology: 'grid' as TopologyName,
  partitions: false,
  nemesisIntervalMs: 10_000,
  availability: undefined as Availability | undefined,
  consistencyModel: 'strict-serializable' as ConsistencyModel,
  keyCount: 10,
  maxTxnLength: 4,
  maxWritesPerKey: 16,
  seed: 1,
  /** The largest error of a node's clock, ahead or behind. In virtual time only. */
  clockErrorMs: 0,
  /** The interval at which each node is asked what it shows, beside the load. Zero: never. */
  probeMs: 0,
  /** Whether messages are recorded, or only counted. */
  keepJournal: true,
}
