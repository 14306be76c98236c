import type { Mesh } from '../../../../src/backend/regions/discovery/mesh-port.ts'
import type { Decision } from '../../../../src/backend/storage/cassandra/sessions/table-port.ts'
import { HEALTHY_DATABASE } from '../fleet/database/faults.ts'
import { ALL_REPLICAS } from '../fleet/database/sites.ts'
import type { SabotagedServer } from '../fleet/fleet-server.ts'
import { GOOD_LINKS } from '../../../../src/lab/simulator/world/links.ts'
import { onDecision, onTables, type PlantedBug, RACING_CLIENTS, withMethods } from './planted-bug.ts'

const ALONE_MS = 3_000

/** Extracts a server's name from its `host:port` name in the registry. */
function parseHost(nameInRegistry: string): string {
  return nameInRegistry.split(':')[0] ?? ''
}

const isRelocation = ({ ifVersion, to }: Decision) =>
  ifVersion !== undefined && to.session.status === 'active'

/** Each crash leaves a relocation whose rows have not been written. */
const CRASHES_AFTER_RELOCATIONS = Array.from({ length: 12 }, (_, index) => ({
  atMs: index * 1_500,
  point: 'after decide relocation',
  passes: 0,
}))

/** Bugs in relocations. */
export const RELOCATION_BUGS: readonly PlantedBug[] = [
  {
    name: 'a relocation reactivates an ended session',
    rule: 'an ended session was reported as active',
    plant: () =>
      onDecision(async (decision, tables) => {
        const outcome = await tables.decide(decision)
        if (!isRelocation(decision) || outcome.kind !== 'rejected') return outcome
        const { userId, sessionId } = decision.to.session
        const [row] = (await tables.readUserSessions(userId, [sessionId], 'serial')).rows
        if (!row || row.session.status === 'active') return outcome
        const ifVersion = row.session.version
        const to = { ...decision.to, session: { ...decision.to.session, version: ifVersion + 1 } }
        return tables.decide({ to, ifVersion, slot: { kind: 'keep' } })
      }),
  },
  {
    name: 'a relocated session leaves its old rows behind',
    rule: 'a row in sessions_by_region_and_user has no session',
    plant: () =>
      onTables((tables) => ({
        write: (rows, timestampUs) => {
          const isOfRelocation = rows.some(({ table }) => table === 'session_relocations')
          return tables.write(isOfRelocation ? rows.filter((row) => !('deleted' in row)) : rows, timestampUs)
        },
      })),
  },
  {
    name: 'a start does not relocate the session out of a lost region',
    rule: 'a start returned a session in a lost region',
    plan: { ...RACING_CLIENTS, regionCount: 2, clientsPerUser: 1, clientCount: 18, loss: { atMs: 19_000 } },
    plant: () => ({
      store: (store) =>
        withMethods(store, {
          async relocate(sessionId, command, deadline, known) {
            // An operator's relocation has no source region. Feeds and failovers pass the session that they know.
            const isForStart = command.from !== undefined && !known
            return isForStart ? undefined : store.relocate(sessionId, command, deadline, known)
          },
        }),
    }),
  },
  {
    name: 'a newly started server ignores the other servers',
    rule: 'a region with a lease was not found',
    plant: () => ({
      registry: (registry, { name: selfName, runtime }) => {
        const startedAtMs = runtime.monotonicNowMs()
        return withMethods(registry, {
          read: async () => {
            const content = await registry.read()
            if (runtime.monotonicNowMs() - startedAtMs > ALONE_MS) return content
            return {
              ...content,
              servers: content.servers.filter(({ name }) => parseHost(name) === selfName),
            }
          },
        })
      },
    }),
  },
  {
    name: 'a relocation does not check the source region',
    rule: 'a session relocated without a reason',
    // The bug appears only if a drain uses a stale session list. Outages are disabled, because an outage would be a
    // valid reason for the extra relocation.
    plan: {
      sessionSettings: { policy: 'allow', ttlMs: 0 },
      consistency: 'ONE',
      database: { ...HEALTHY_DATABASE, lag: { localMs: 2_000, remoteMs: 6_000 } },
      links: GOOD_LINKS,
      requests: {},
      worldFaults: [],
      crashes: [],
    },
    plant: () => ({
      store: (store) =>
        withMethods(store, {
          relocate: (sessionId, { to, nowMs }, deadline) =>
            store.relocate(sessionId, { to, nowMs }, deadline),
        }),
    }),
  },
  {
    name: "a relocation does not wait for the previous relocation's rows",
    rule: "a session's relocation history does not match its epoch or region",
    plan: { ...RACING_CLIENTS, clientsPerUser: 1, crashes: CRASHES_AFTER_RELOCATIONS },
    plant: () => {
      /** The relocations in flight, keyed by server and session. */
      const relocating = new Set<string>()
      return {
        store: (store, { name }) =>
          withMethods(store, {
            async relocate(sessionId, command, deadline) {
              const key = `${name} ${sessionId}`
              relocating.add(key)
              try {
                return await store.relocate(sessionId, command, deadline)
              } finally {
                relocating.delete(key)
              }
            },
          }),
        tables: (tables, { name, database }) =>
          withMethods(tables, {
            async readPublicRow(sessionId, level) {
              const row = await tables.readPublicRow(sessionId, level)
              const isWaiting = level === 'quorum' && relocating.has(`${name} ${sessionId}`)
              if (!row || !isWaiting) return row

              // An up-to-date row makes the relocation believe that the previous relocation's rows were written.
              const current = database.user(row.userId).row(sessionId, ALL_REPLICAS, Infinity)
              return { ...row, ...current?.session }
            },
          }),
      }
    },
  },
  {
    name: 'a mesh failure counts as an expired lease',
    rule: 'a session relocated without a reason',
    plan: { worldFaults: ['split'], worldFaultEveryMs: 6_000, crashes: [] },
    plant: () => {
      const meshes = new WeakMap<SabotagedServer, Mesh>()
      return {
        mesh: (openMesh, server) => async (events) => {
          const mesh = await openMesh(events)
          meshes.set(server, mesh)
          return mesh
        },
        registry: (registry, server) =>
          withMethods(registry, {
            async read() {
              const content = await registry.read()
              const members = meshes.get(server)?.members() ?? []
              const lost = members.filter(({ status }) => status === 'dead').map(({ name }) => name)
              return { ...content, servers: content.servers.filter(({ name }) => !lost.includes(name)) }
            },
          }),
      }
    },
  },
]
