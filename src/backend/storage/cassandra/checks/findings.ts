import type { CassandraNode } from './node-settings.ts'
import type { CassandraOptions } from '../options.ts'

/** One result of a check. Servers log findings at startup, and `gamemesh doctor` prints them. */
export interface Finding {
  /** An error makes `doctor` exit with status 1. Servers still start, unless a consistency level can never be met. */
  readonly severity: 'ok' | 'note' | 'warn' | 'error'
  readonly message: string
  readonly remedy?: string
}

export interface ClusterDescription {
  /** The keyspace's replication, as `{ class, ...factors }`. */
  readonly replication: Readonly<Record<string, string | number>>
  /** Includes the nodes that are down. */
  readonly nodes: readonly CassandraNode[]
  /** The data center that this server queries first. */
  readonly localDataCenter: string | undefined
  readonly options: Pick<CassandraOptions, 'consistency' | 'serialConsistency' | 'username'>
}

export function joinNames(names: readonly string[], conjunction: 'and' | 'or' = 'and'): string {
  const type = conjunction === 'and' ? 'conjunction' : 'disjunction'
  return new Intl.ListFormat('en-US', { type }).format(names)
}
