import cassandra from 'cassandra-driver'
import { type CassandraOptions, CassandraStartError, type Consistency } from './options.ts'
import type { ReadLevel } from './table-port.ts'

const { consistencies } = cassandra.types

const LEVELS: Readonly<Record<Consistency, cassandra.types.consistencies>> = {
  ANY: consistencies.any,
  ONE: consistencies.one,
  TWO: consistencies.two,
  THREE: consistencies.three,
  QUORUM: consistencies.quorum,
  ALL: consistencies.all,
  LOCAL_QUORUM: consistencies.localQuorum,
  EACH_QUORUM: consistencies.eachQuorum,
  LOCAL_ONE: consistencies.localOne,
}

const BELOW_QUORUM: readonly Consistency[] = ['ANY', 'ONE', 'TWO', 'THREE', 'LOCAL_ONE']

/** The consistency level for each kind of statement, derived from the two configured levels. */
export interface ConsistencyLevels {
  /**
   * The level for writes. It is at least LOCAL_QUORUM, so that an acknowledged write survives the loss of a
   * replica and the next read sees it.
   */
  readonly write: cassandra.types.consistencies
  /**
   * The level for rows that a QUORUM read in any data center must see. A LOCAL_QUORUM write is not enough,
   * because its replicas may not overlap with those of a QUORUM read from another data center.
   *
   * It applies to keep-alives, because another data center may expire the session. It applies to
   * unconditional inserts, because a conditional start checks for them. It also applies to `sessions`,
   * because a missing row there means that the session does not exist.
   */
  readonly globalWrite: cassandra.types.consistencies
  readonly serial: cassandra.types.consistencies
  /** The level for reads whose result is verified by a later statement. */
  readonly lookup: cassandra.types.consistencies
  read(level: ReadLevel): cassandra.types.consistencies
}

export function consistencyLevels(options: CassandraOptions): ConsistencyLevels {
  const { consistency } = options
  const atLeastQuorum = BELOW_QUORUM.includes(consistency) ? consistencies.localQuorum : LEVELS[consistency]
  const serial =
    options.serialConsistency === 'LOCAL_SERIAL' ? consistencies.localSerial : consistencies.serial
  const reads = { plain: atLeastQuorum, quorum: consistencies.quorum, serial }
  return {
    write: atLeastQuorum,
    globalWrite: atLeastQuorum === consistencies.localQuorum ? consistencies.quorum : atLeastQuorum,
    serial,
    // ANY is valid only for writes.
    lookup: consistency === 'ANY' ? consistencies.one : LEVELS[consistency],
    read: (level) => reads[level],
  }
}

/** Returns the data centers that hold replicas. `SimpleStrategy` can place replicas in any of them. */
export function replicaDataCenters(
  replication: Readonly<Record<string, string>>,
  known: readonly string[],
): string[] {
  const { class: strategy = '', ...factors } = replication
  if (!strategy.endsWith('NetworkTopologyStrategy')) return [...new Set(known)].sort()
  return Object.keys(factors).filter((name) => Number.parseInt(factors[name] ?? '0', 10) > 0)
}

/**
 * With LOCAL_SERIAL, each data center runs Paxos on its own, so a user could get an active session in each
 * one.
 */
export function checkSerialLevel(options: CassandraOptions, dataCenters: readonly string[]): void {
  const isSingleDataCenter = dataCenters.length <= 1 || options.serialSingleDc === true
  if (options.serialConsistency === 'SERIAL' || isSingleDataCenter) return
  throw new CassandraStartError(
    `LOCAL_SERIAL is not safe in keyspace ${options.keyspace}, which is replicated to ${dataCenters.join(', ')}: ` +
      'a user could get an active session in each data center; set CASSANDRA_SERIAL_CONSISTENCY=SERIAL, or ' +
      'CASSANDRA_SERIAL_SINGLE_DC=true if only one data center ever handles starts and exits',
  )
}
