import type { HasMatchStore } from '../matches/ports.ts'
import type { HasPlayerStore } from '../players/player-store.ts'
import type { HasClusterValues } from '../regions/cluster-secret.ts'
import type { HasServerRegistry } from '../regions/discovery/server-registry.ts'
import type { DeletionMarkers, SessionStore } from '../sessions/ports.ts'

export interface HasNodes {
  /** Returns the number of Cassandra nodes from the driver's metadata. No query is sent. */
  readonly nodes?: (() => { readonly up: number; readonly total: number }) | undefined
}

export interface HasVersion {
  /** Only a server calls this method, so that a command of a version that never serves leaves no record. */
  recordVersion(): Promise<void>
  /** Retries idempotent `work` while the store has no quorum for it. */
  retryAtStartup?<T>(work: () => Promise<T>): Promise<T>
  /** Names the schema steps that `skipSchemaUpgrade` has left for the servers. */
  readonly pendingSchemaSteps?: readonly string[]
}

/** Everything that a storage engine provides. */
export type OpenedStore = SessionStore &
  DeletionMarkers &
  HasClusterValues &
  HasServerRegistry &
  HasPlayerStore &
  HasMatchStore &
  HasVersion &
  HasNodes
