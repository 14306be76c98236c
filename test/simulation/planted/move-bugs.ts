import type { Mesh } from '../../../src/backend/regions/discovery/mesh-port.ts'
import type { Decision } from '../../../src/backend/storage/cassandra/sessions/table-port.ts'
import { HEALTHY_DATABASE } from '../fleet/database/faults.ts'
import type { SabotagedServer } from '../fleet/fleet-server.ts'
import { GOOD_LINKS } from '../../../src/lab/simulator/world/links.ts'
import { decisionBug, type PlantedBug, tableBug, withMethods } from './planted-bug.ts'

const ALONE_MS = 3_000

/** Extracts a server's name from its `host:port` name in the registry. */
function parseHost(nameInRegistry: string): string {
  return nameInRegistry.split(':')[0] ?? ''
}

const isMove = ({ ifVersion, to }: Decision) => ifVersion !== undefined && to.session.status === 'active'

/** Bugs in moves between regions. */
export const MOVE_BUGS: readonly PlantedBug[] = [
  decisionBug('a move reactivates an ended session', async (decision, tables) => {
    const outcome = await tables.decide(decision)
    if (!isMove(decision) || outcome.kind !== 'rejected') return outcome
    const { userId, sessionId } = decision.to.session
    const [row] = (await tables.readUserSessions(userId, [sessionId], 'serial')).rows
    if (!row || row.session.status === 'active') return outcome
    const ifVersion = row.session.version
    const to = { ...decision.to, session: { ...decision.to.session, version: ifVersion + 1 } }
    return tables.decide({ to, ifVersion, slot: { kind: 'keep' } })
  }),
  tableBug('a moved session leaves its old rows behind', (tables) => ({
    write: (rows, timestampUs) => {
      const isOfMove = rows.some(({ table }) => table === 'session_moves')
      return tables.write(isOfMove ? rows.filter((row) => !('deleted' in row)) : rows, timestampUs)
    },
  })),
  {
    name: 'a start does not move the session out of a lost region',
    plant: () => ({
      store: (store, { name }) =>
        withMethods(store, {
          move: async (sessionId, command, deadline) =>
            command.from !== undefined && command.to === name
              ? undefined
              : store.move(sessionId, command, deadline),
        }),
    }),
  },
  {
    name: 'a newly started server ignores the other servers',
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
    plan: { consistency: 'QUORUM' },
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
        tables: (tables, { name }) =>
          withMethods(tables, {
            async readPublicRow(sessionId, level) {
              const row = await tables.readPublicRow(sessionId, level)
              const isWaiting = level === 'quorum' && moving.has(`${name} ${sessionId}`)
              return row && isWaiting ? { ...row, version: Infinity } : row
            },
          }),
      }
    },
  },
  {
    name: 'a mesh failure counts as an expired lease',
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
