import type { DeletionPort } from '../../../src/backend/storage/cassandra/sessions/table-port.ts'
import type { FleetPlan } from '../fleet/fleet-plan.ts'
import type { SimTables } from '../fleet/database/sim-tables.ts'
import { HEALTHY_DATABASE } from '../fleet/database/faults.ts'
import { type PlantedBug, tableBug, withMethods } from './planted-bug.ts'

/** This plan has frequent erasures and slow replication, so that a lookup can read a stale `sessions` row. */
const ERASURE_PLAN: Partial<FleetPlan> = {
  sessionSettings: { policy: 'resume', ttlMs: 0 },
  consistency: 'LOCAL_QUORUM',
  erasureIntervalMs: 1_000,
  retentionMs: 0,
  database: { ...HEALTHY_DATABASE, lag: { localMs: 2_000, remoteMs: 6_000 } },
}
const RETENTION_PLAN: Partial<FleetPlan> = { erasureIntervalMs: 0, retentionMs: 3_000 }

function deletionBug(name: string, createMethods: (tables: SimTables) => Partial<DeletionPort>): PlantedBug {
  return tableBug(name, (tables) => ({ deletions: withMethods(tables.deletions, createMethods(tables)) }))
}

const ERASURE_BUGS: readonly PlantedBug[] = [
  {
    ...deletionBug('deletion markers are ignored', () => ({ readMarker: async () => undefined })),
    // Markers matter when a delayed start recreates a session after its erasure.
    plan: {
      database: { ...HEALTHY_DATABASE, decisions: { 'timed out but applied later': 0.5 }, latestMs: 12_000 },
    },
  },
  {
    ...tableBug('tombstones do not hide delayed writes', (tables) => ({
      write: async (rows, timestampUs) => {
        const [deletedId] = rows.flatMap((row) =>
          'deletedId' in row && row.table === 'sessions' ? row.deletedId : [],
        )
        if (deletedId === undefined) return tables.write(rows, timestampUs)
        const stored = await tables.readPublicRow(deletedId, 'quorum')
        return tables.write(rows, stored?.writtenAtUs ?? 0)
      },
    })),
    plan: { database: { ...HEALTHY_DATABASE, writes: { 'fails, written late': 0.2 }, latestMs: 4_000 } },
  },
  deletionBug('an erasure does not delete the pointer to the last session', (tables) => ({
    deleteRows: ({ userId, rows }) => tables.deletions.deleteRows({ userId, rows }),
  })),
  {
    name: 'a failed erasure is acknowledged',
    plant: () => ({
      store: (store) =>
        withMethods(store, { eraseUser: (...args) => store.eraseUser(...args).catch(() => []) }),
    }),
    plan: { database: { ...HEALTHY_DATABASE, writes: { 'fails, not written': 0.1 } } },
  },
  {
    name: 'an erasure does not delete the score',
    plant: () => ({
      players: (players) => withMethods(players, { erase: async () => undefined }),
    }),
  },
]

/** Creates a bug that shifts the retention cutoff by `shiftMs`. */
function retentionBug(name: string, shiftMs: number): PlantedBug {
  return {
    name,
    plant: () => ({
      store: (store) =>
        withMethods(store, {
          deleteEnded: (query, deadline) =>
            store.deleteEnded({ ...query, endedBeforeMs: query.endedBeforeMs + shiftMs }, deadline),
        }),
    }),
    plan: RETENTION_PLAN,
  }
}

export const DELETION_BUGS: readonly PlantedBug[] = [
  ...ERASURE_BUGS.map((bug) => ({ ...bug, plan: { ...ERASURE_PLAN, ...bug.plan } })),
  retentionBug('retention deletes sessions too early', 1_000),
  retentionBug('retention deletes nothing', -Infinity),
]
