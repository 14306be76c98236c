import type { ReadLevel } from '#src/backend/storage/cassandra/sessions/table-port.ts'
import { HEALTHY_DATABASE } from '../fleet/database/faults.ts'
import type { FleetPlan } from '../fleet/fleet-plan.ts'
import { GOOD_LINKS } from '#src/lab/simulator/world/links.ts'
import { onTables, type PlantedBug } from './planted-bug.ts'

/**
 * This plan has slow replication and frequent partitions. Other faults are disabled so that they cannot mask the bug.
 */
const DISTANT_SITES: Partial<FleetPlan> = {
  consistency: 'LOCAL_QUORUM',
  sessionSettings: { policy: 'resume', ttlMs: 4_000 },
  clientsPerUser: 1,
  clientCount: 12,
  database: { ...HEALTHY_DATABASE, lag: { localMs: 10, remoteMs: 6_000 } },
  links: GOOD_LINKS,
  requests: {},
  worldFaults: ['site cut off'],
  worldFaultEveryMs: 8_000,
  crashes: [],
}

const BUGS: readonly PlantedBug[] = [
  {
    name: 'user_sessions is read at QUORUM instead of SERIAL',
    rule: 'an ended session was reported as active',
    plant: () =>
      onTables((tables) => {
        const weaken = (level: ReadLevel) => (level === 'serial' ? 'quorum' : level)
        return {
          readSlot: (userId, level) => tables.readSlot(userId, weaken(level)),
          readUserSessions: (userId, ids, level) => tables.readUserSessions(userId, ids, weaken(level)),
        }
      }),
  },
  {
    name: 'a lookup that misses locally skips the other sites',
    rule: 'an acknowledged session was not found',
    plant: () =>
      onTables((tables) => ({
        readPublicRow: (sessionId) => tables.readPublicRow(sessionId, 'plain'),
        readOwner: async () => undefined,
      })),
  },
  {
    name: 'a keep-alive is written only locally',
    rule: 'a session expired earlier than the `expires_at` in a heartbeat response',
    plant: () =>
      onTables((tables) => ({
        write: (rows, timestampUs) =>
          rows.every((row) => 'seenAtMs' in row)
            ? tables.writeAt('LOCAL_QUORUM', rows, timestampUs)
            : tables.write(rows, timestampUs),
      })),
  },
  {
    name: 'the repair sweep does not check the session list tables',
    rule: 'a row in sessions_by_region_and_user does not match its session',
    plant: () =>
      onTables(() => ({
        readListRows: async ({ status, version }) => ({
          isInUserList: true,
          isInActiveList: status === 'active',
          regionRowVersion: version,
        }),
      })),
    plan: { loss: { atMs: 15_000, site: 'dc1' }, worldFaults: [] },
  },
]

/** Bugs in the LOCAL_QUORUM write path. Each bug lets one site make a decision without consulting the other sites. */
export const SITE_BUGS: readonly PlantedBug[] = BUGS.map((bug) => ({
  ...bug,
  plan: { ...DISTANT_SITES, ...bug.plan },
}))
