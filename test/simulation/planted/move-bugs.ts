import type { Mesh } from '../../../src/backend/regions/discovery/mesh-port.ts'
import type { Decision } from '../../../src/backend/storage/cassandra/sessions/table-port.ts'
import { HEALTHY_DATABASE } from '../fleet/database/faults.ts'
import { ALL_REPLICAS } from '../fleet/database/sites.ts'
import type { SabotagedServer } from '../fleet/fleet-server.ts'
import { GOOD_LINKS } from '../../../src/lab/simulator/world/links.ts'
import { onDecision, onTables, type PlantedBug, RACING_CLIENTS, withMethods } from './planted-bug.ts'

const ALONE_MS = 3_000

/** Extracts a server's name from its `host:port` name in the registry. */
function parseHost(nameInRegistry: string): string {
  return nameInRegistry.split(':')[0] ?? ''
}

const isMove = ({ ifVersion, to }: Decision) => ifVersion !== undefined && to.session.status === 'active'

/** Each crash leaves a move whose rows have not been written. */
const CRASHES_AFTER_MOVES = Array.from({ length: 12 }, (_, index) => ({
  atMs: index * 1_500,
  point: 'after decide move',
  passes: 0,
}))

/** Bugs in moves between regions. */
export const MOVE_BUGS: readonly PlantedBug[] = [
  {
    name: 'a move reactivates an ended session',
    rule: 'an ended session was reported as active',
    plant: () =>
      onDecision(async (decision, tables) => {
        const outcome = await tables.decide(decision)
        if (!isMove(decision) || outcome.kind !== 'rejected') return outcome
        const { userId, sessionId } = decision.to.session
        const [row] = (await tables.readUserSessions(userId, [sessionId], 'serial')).rows
        if (!row || row.session.status === 'active') return outcome
        const ifVersion = row.session.version
        const to = { ...decision.to, session: { ...decision.to.session, version: ifVersion + 1 } }
        return tables.decide({ to, ifVersion, slot: { kind: 'keep' } })
      }),
  },
  {
    name: 'a moved session leaves its old rows behind',
    rule: 'a row in sessions_by_region_and_user has no session',
    plant: () =>
      onTables((tables) => ({
        write: (rows, timestampUs) => {
          const isOfMove = rows.some(({ table }) => table === 'session_moves')
          return tables.write(isOfMove ? rows.filter((row) => !('deleted' in row)) : rows, timestampUs)
        },
      })),
  },
  {
    name: 'a start does not move the session out of a lost region',
    rule: 'a start returned a session in a lost region',
    plan: { ...RACING_CLIENTS, regionCount: 2, clientsPerUser: 1, clientCount: 18, loss: { atMs: 19_000 } },
    plant: () => ({
      store: (store) =>
        withMethods(store, {
          async move(sessionId, command, deadline, known) {
            // An operator's move has no source region. Feeds and failovers pass the session that they know.
            const isForStart = command.from !== undefined && !known
            return isForStart ? undefined : store.move(sessionId, command, deadline, known)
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
    name: 'a move does not check the source region',
    rule: 'a session moved without a reason',
    // The bug appears only if a drain uses a stale session list. Outages are disabled, because an outage would be a
    // valid reason for the extra move.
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
          move: (sessionId, { to, nowMs }, deadline) => store.move(sessionId, { to, nowMs }, deadline),
        }),
    }),
  },
  {
    name: "a move does not wait for the previous move's rows",
    rule: "a session's move history does not match its epoch or region",
    plan: { ...RACING_CLIENTS, clientsPerUser: 1, crashes: CRASHES_AFTER_MOVES },
    plant: () => {
      /** The moves in flight, keyed by server and session. */
      const moving = new Set<string>()
      return {
        store: (store, { name }) =>
          withMethods(store, {
            async move(sessionId, command, deadline) {
              const key = `${name} ${sessionId}`
              moving.add(key)
              try {
                return await store.move(sessionId, command, deadline)
              } finally {
                moving.delete(key)
              }
            },
          }),
        tables: (tables, { name, database }) =>
          withMethods(tables, {
            async readPublicRow(sessionId, level) {
              const row = await tables.readPublicRow(sessionId, level)
              const isWaiting = level === 'quorum' && moving.has(`${name} ${sessionId}`)
              if (!row || !isWaiting) return row

              // An up-to-date row makes the move believe that the previous move's rows were written.
              const current = database.user(row.userId).row(sessionId, ALL_REPLICAS, Infinity)
              return { ...row, ...current?.session }
            },
          }),
      }
    },
  },
  {
    name: 'a mesh failure counts as an expired lease',
    rule: 'a session moved without a reason',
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
