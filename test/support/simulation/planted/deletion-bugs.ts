import type { DeletionPort } from '#src/backend/storage/cassandra/sessions/table-port.ts'
import type { FleetPlan } from '../fleet/fleet-plan.ts'
import type { Sabotage } from '../fleet/fleet-server.ts'
import type { SimTables } from '../fleet/database/sim-tables.ts'
import { HEALTHY_DATABASE } from '../fleet/database/faults.ts'
import { FEW_CLIENTS, onTables, type PlantedBug, withMethods } from './planted-bug.ts'

/** This plan has frequent erasures and slow replication, so that a lookup can read a stale `sessions` row. */
const ERASURE_PLAN: Partial<FleetPlan> = {
  ...FEW_CLIENTS,
  consistency: 'LOCAL_QUORUM',
  erasureIntervalMs: 1_000,
  database: { ...HEALTHY_DATABASE, lag: { localMs: 2_000, remoteMs: 6_000 } },
}
const RETENTION_PLAN: Partial<FleetPlan> = { ...FEW_CLIENTS, retentionMs: 3_000 }

function onDeletions(createMethods: (tables: SimTables) => Partial<DeletionPort>): Sabotage {
  return onTables((tables) => ({ deletions: withMethods(tables.deletions, createMethods(tables)) }))
}

const ERASURE_BUGS: readonly PlantedBug[] = [
  {
    name: 'tombstones do not hide delayed writes',
    rule: 'a deleted session still has a row',
    plant: () =>
      onTables((tables) => ({
        write: async (rows, timestampUs) => {
          const tombstone = rows.find((row) => row.table === 'sessions')
          if (!tombstone || !('deletedId' in tombstone)) return tables.write(rows, timestampUs)

          const otherRows = rows.filter((row) => row !== tombstone)
          if (otherRows.length > 0) await tables.write(otherRows, timestampUs)

          const stored = await tables.readPublicRow(tombstone.deletedId, 'quorum')
          return tables.write([tombstone], stored?.writtenAtUs ?? 0)
        },
      })),
    plan: {
      clientsPerUser: 1,
      database: { ...HEALTHY_DATABASE, writes: { 'fails, written late': 0.2 }, latestMs: 4_000 },
    },
  },
  {
    name: 'an erasure does not delete the pointer to the last session',
    rule: "a user's slot refers to a deleted session",
    runsInCi: true,
    plant: () =>
      onDeletions((tables) => ({
        deleteRows: ({ userId, rows }) => tables.deletions.deleteRows({ userId, rows }),
      })),
  },
  {
    name: 'a failed erasure is acknowledged',
    rule: 'an erasure did not delete a session',
    plant: () => ({
      store: (store) =>
        withMethods(store, { eraseUser: (...args) => store.eraseUser(...args).catch(() => []) }),
    }),
    plan: { database: { ...HEALTHY_DATABASE, writes: { 'fails, not written': 0.1 } } },
  },
  {
    name: 'an erasure does not delete the score',
    rule: 'an erased user has a score',
    plant: () => ({
      players: (players) => withMethods(players, { erase: async () => undefined }),
    }),
  },
]

/** Shifts the retention cutoff by `shiftMs`. */
function shiftRetention(shiftMs: number): Sabotage {
  return {
    store: (store) =>
      withMethods(store, {
        deleteEnded: (query, deadline) =>
          store.deleteEnded({ ...query, endedBeforeMs: query.endedBeforeMs + shiftMs }, deadline),
      }),
  }
}

export const DELETION_BUGS: readonly PlantedBug[] = [
  ...ERASURE_BUGS.map((bug) => ({ ...bug, plan: { ...ERASURE_PLAN, ...bug.plan } })),
  {
    name: 'retention deletes sessions too early',
    rule: 'a session was deleted, but not by erasure or retention',
    runsInCi: true,
    plant: () => shiftRetention(1_000),
    plan: RETENTION_PLAN,
  },
  {
    name: 'retention deletes nothing',
    rule: 'a session was kept past the retention period',
    plant: () => shiftRetention(-Infinity),
    plan: RETENTION_PLAN,
  },
]
