import { ALL_REPLICAS } from '../fleet/database/sites.ts'
import { FEW_CLIENTS, onTables, type PlantedBug, RACING_CLIENTS, withMethods } from './planted-bug.ts'

const ALONE_MS = 15_000

/** Extracts a server's name from its `host:port` name in the registry. */
function parseHost(nameInRegistry: string): string {
  return nameInRegistry.split(':')[0] ?? ''
}

/** Each crash leaves a relocation whose rows have not been written. */
const CRASHES_AFTER_RELOCATIONS = Array.from({ length: 12 }, (_, index) => ({
  atMs: index * 1_500,
  point: 'after decide relocation',
  passes: 0,
}))

/** Bugs in relocations. */
export const RELOCATION_BUGS: readonly PlantedBug[] = [
  {
    name: 'a relocated session leaves its old rows behind',
    rule: 'a row in sessions_by_region_and_user has no session',
    plan: FEW_CLIENTS,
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
    plan: FEW_CLIENTS,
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
    name: 'a relocation goes to the wrong region',
    rule: 'a session relocated without a reason',
    runsInCi: true,
    plan: FEW_CLIENTS,
    plant: () => ({
      store: (store) =>
        withMethods(store, {
          relocate: (sessionId, command, ...rest) =>
            store.relocate(
              sessionId,
              { ...command, to: command.to === 'region0' ? 'region1' : 'region0' },
              ...rest,
            ),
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
]
