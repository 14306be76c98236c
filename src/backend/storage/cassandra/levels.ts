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

const WEAK: readonly Consistency[] = ['ANY', 'ONE', 'TWO', 'THREE', 'LOCAL_ONE']

/** The consistency level of each kind of statement, derived from the two configured ones. */
export interface Levels {
  /** Never below LOCAL_QUORUM: an acknowledged write survives the loss of a replica, and the next read sees it. */
  readonly write: cassandra.types.consistencies
  /**
   * For rows that a read at QUORUM in any data centre must find; LOCAL_QUORUM in one and QUORUM from another need not
   * overlap. These rows are keep-alives, because another data centre may decide about expiry; unconditional inserts,
   * because a conditional start looks for them; and `sessions`, because a missing row there means that the session does
   * not exist.
   */
  readonly writeForAll: cassandra.types.consistencies
  readonly serial: cassandra.types.consistencies
  /** For reads that a later statement confirms. */
  readonly lookup: cassandra.types.consistencies
  read(level: ReadLevel): cassandra.types.consistencies
}

export function levelsOf(options: CassandraOptions): Levels {
  const { consistency } = options
  const firm = WEAK.includes(consistency) ? consistencies.localQuorum : LEVELS[consistency]
  const serial =
    options.serialConsistency === 'LOCAL_SERIAL' ? consistencies.localSerial : consistencies.serial
  const reads = { plain: firm, quorum: consistencies.quorum, serial }
  return {
    write: firm,
    writeForAll: firm === consistencies.localQuorum ? consistencies.quorum : firm,
    serial,
    // ANY is a level of writes only.
    lookup: consistency === 'ANY' ? consistencies.one : LEVELS[consistency],
    read: (level) => reads[level],
  }
}

/** The data centres that hold replicas. `SimpleStrategy` ignores data centres, so any of them may. */
export function holdersOf(replication: Readonly<Record<string, string>>, known: readonly string[]): string[] {
  const { class: strategy = '', ...factors } = replication
  if (!strategy.endsWith('NetworkTopologyStrategy')) return [...new Set(known)].sort()
  return Object.keys(factors).filter((name) => Number.parseInt(factors[name] ?? '0', 10) > 0)
}

/** With LOCAL_SERIAL each data centre decides alone, so a user could get an active session in every one. */
export function checkSerialLevel(options: CassandraOptions, holders: readonly string[]): void {
  const isAlone = holders.length <= 1 || options.serialSingleDc === true
  if (options.serialConsistency === 'SERIAL' || isAlone) return
  throw new CassandraStartError(
    `LOCAL_SERIAL is not safe in keyspace ${options.keyspace}, which is replicated to ${holders.join(', ')}: ` +
      'a user could get an active session in each; set CASSANDRA_SERIAL_CONSISTENCY=SERIAL, or ' +
      'CASSANDRA_SERIAL_SINGLE_DC=true if only one of them ever takes starts and exits',
  )
}
