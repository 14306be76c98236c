import cassandra from 'cassandra-driver'
import { type CassandraOptions, CassandraStartError, type Consistency } from '../options.ts'
import type { ReadLevel } from '../sessions/table-port.ts'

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
   * The level for writes. It is at least LOCAL_QUORUM, so that an acknowledged write survives the loss of a replica and
   * the next read sees it.
   */
  readonly write: cassandra.types.consistencies
  /**
   * Like `write`, but at least QUORUM, for rows that every data center must see:
   *
   * - Keep-alives, because another data center may expire the session.
   * - Unconditional session inserts, because a conditional start must detect those sessions.
   * - Session owners, because a lookup treats a missing row as a nonexistent session.
   * - A relocated session's index rows, because they cannot be rebuilt after the session's next relocation.
   * - `active_session_hours`, because a server does not repeat its writes.
   *
   * `active_sessions` is read at this level, because its hints expire within seconds. After a network partition, a data
   * center can be missing rows until the next repair. `ClusterValues` also reads at this level.
   */
  readonly global: cassandra.types.consistencies
  readonly serial: cassandra.types.consistencies
  /** Returns the commit level for the next conditional write. It can change at run time; see `LocalCommitGuard`. */
  commit(): cassandra.types.consistencies
  /** The level for reads whose result is verified by a later statement. */
  readonly lookup: cassandra.types.consistencies
  read(level: ReadLevel): cassandra.types.consistencies
}

type LevelOptions = Pick<CassandraOptions, 'consistency' | 'serialConsistency'>

/** Returns whether writes use LOCAL_QUORUM. Weaker configured levels are raised to LOCAL_QUORUM. */
export function usesLocalQuorum({ consistency }: LevelOptions): boolean {
  return consistency === 'LOCAL_QUORUM' || BELOW_QUORUM.includes(consistency)
}

/**
 * Returns true if conditional writes are configured to run Paxos across all sites but commit only locally. That
 * combination is safe only with certain node settings. With LOCAL_SERIAL, Paxos and the commit use one local quorum.
 */
export function prefersLocalCommit(options: LevelOptions): boolean {
  return usesLocalQuorum(options) && options.serialConsistency === 'SERIAL'
}

export function consistencyLevels(
  options: CassandraOptions,
  isLocalCommitSafe: () => boolean = () => false,
): ConsistencyLevels {
  const { consistency } = options
  const atLeastQuorum = usesLocalQuorum(options) ? consistencies.localQuorum : LEVELS[consistency]
  const serial =
    options.serialConsistency === 'LOCAL_SERIAL' ? consistencies.localSerial : consistencies.serial
  // Unlike LOCAL_ONE, ONE also works while a site's only replica is down.
  const nearest = usesLocalQuorum(options) ? consistencies.localQuorum : consistencies.one
  const reads = { nearest, plain: atLeastQuorum, quorum: consistencies.quorum, serial }
  return {
    write: atLeastQuorum,
    global: usesLocalQuorum(options) ? consistencies.quorum : atLeastQuorum,
    serial,
    commit: () =>
      prefersLocalCommit(options) && !isLocalCommitSafe() ? consistencies.quorum : atLeastQuorum,
    // ANY is valid only for writes.
    lookup: consistency === 'ANY' ? consistencies.one : LEVELS[consistency],
    read: (level) => reads[level],
  }
}

/**
 * Returns the data centers that hold replicas. Every known data center can hold them with `SimpleStrategy`, or if the
 * settings for a new keyspace have a default factor, as in `NetworkTopologyStrategy:3`.
 */
export function replicaDataCenters(
  replication: Readonly<Record<string, string | number>>,
  known: readonly string[],
): string[] {
  const { class: strategy, ...factors } = replication
  if (!String(strategy).endsWith('NetworkTopologyStrategy') || 'replication_factor' in factors)
    return [...new Set(known)].sort()
  return Object.keys(factors).filter((name) => Number.parseInt(String(factors[name]), 10) > 0)
}

/**
 * Throws if LOCAL_SERIAL is used across several data centers. Each data center would run Paxos independently, so a user
 * could get one active session per data center.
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
