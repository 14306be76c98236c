import type { MatchScanner, MatchStore } from '../matches/ports.ts'
import type { PlayerStore } from '../players/player-store.ts'
import type { ClusterValues } from '../regions/cluster-secret.ts'
import type { ServerRegistry } from '../regions/discovery/server-registry.ts'
import type { DeletionMarkers, SessionStore } from '../sessions/ports.ts'

/** Everything that a storage engine provides. */
export interface OpenedStore extends SessionStore, DeletionMarkers {
  readonly clusterValues: ClusterValues
  readonly serverRegistry: ServerRegistry
  readonly players: PlayerStore
  readonly matches: MatchStore & MatchScanner
  /** Returns the number of Cassandra nodes from the driver's metadata. No query is sent. */
  readonly nodes?: (() => { readonly up: number; readonly total: number }) | undefined
  /** Only a server calls this method, so that a command of a version that never serves leaves no record. */
  recordVersion(): Promise<void>
  /** Retries idempotent `work` while the store has no quorum for it. */
  retryAtStartup?<T>(work: () => Promise<T>): Promise<T>
  /** Names the schema steps that `skipSchemaUpgrade` has left for the servers. */
  readonly pendingSchemaSteps?: readonly string[]
}
