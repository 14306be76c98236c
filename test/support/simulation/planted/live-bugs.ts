import type { ClientSocket } from '#src/platform/http/sockets.ts'
import { HEALTHY_DATABASE } from '../fleet/database/faults.ts'
import type { SimHttpServer } from '../world/sim-http.ts'
import { FEW_CLIENTS, type PlantedBug, RACING_CLIENTS, withMethods } from './planted-bug.ts'

const IS_SESSION = '{"type":"session"'

/** Wraps the server-side socket of each feed. */
export function withSockets(
  http: SimHttpServer,
  replace: (socket: ClientSocket) => ClientSocket,
): SimHttpServer {
  return {
    async handle(request) {
      const response = await http.handle(request)
      const { accept } = response
      return accept ? { ...response, accept: (socket) => accept(replace(socket)) } : response
    },
  }
}

/** Sends the previous session message again after each new one. */
function withRepeats(socket: ClientSocket): ClientSocket {
  let previous: string | undefined
  return withMethods(socket, {
    send(text) {
      socket.send(text)
      if (!text.startsWith(IS_SESSION)) return

      if (previous !== undefined) socket.send(previous)
      previous = text
    },
  })
}

/** Delays some scores and their responses in transit, while the client turns to another server. */
const DELAYED_SCORES: NonNullable<PlantedBug['plan']> = {
  sessionSettings: { policy: 'resume', ttlMs: 0 },
  clientsPerUser: 1,
  clientCount: 2,
  worldFaults: ['pause', 'client partitioned'],
  worldFaultEveryMs: 2_000,
  crashes: [],
}

/** Bugs in live feeds and scores. */
export const LIVE_BUGS: readonly PlantedBug[] = [
  {
    name: 'a feed sends an older version after a newer one',
    rule: 'a feed sent an older version after a newer one',
    runsInCi: true,
    plan: FEW_CLIENTS,
    plant: () => ({
      http: (http) => withSockets(http, withRepeats),
    }),
  },
  {
    name: 'change events are lost and feeds do not poll',
    rule: "a feed did not deliver the session's final state",
    // Polls also renew the session, so this bug needs a plan without expiry.
    plan: RACING_CLIENTS,
    plant: () => ({
      mesh: (openMesh) => async (events) => withMethods(await openMesh(events), { broadcast: () => {} }),
      store: (store) =>
        withMethods(store, {
          async keepAlive(sessionId, nowMs, deadline, owner, known) {
            // Only polls pass the session that they already know.
            if (known) return { session: known }
            return store.keepAlive(sessionId, nowMs, deadline, owner)
          },
        }),
    }),
  },
  {
    name: 'a score is stored with the wrong sign',
    rule: 'a player has a score that was not sent',
    runsInCi: true,
    plan: FEW_CLIENTS,
    plant: () => ({
      players: (players) =>
        withMethods(players, {
          write: (id, write, ...args) =>
            players.write(id, write.score ? { ...write, score: -write.score } : write, ...args),
        }),
    }),
  },
  {
    name: 'a late score replaces a newer one',
    rule: 'an older score replaced a newer one',
    plan: DELAYED_SCORES,
    plant: () => ({
      players: (players) =>
        withMethods(players, {
          // The server replaces the client's stamp with its own.
          write: (id, write, ...args) =>
            players.write(id, write.stamp ? { ...write, stamp: undefined } : write, ...args),
        }),
    }),
  },
  {
    name: 'a deleted score is sent again with a new stamp',
    rule: 'a deleted score came back',
    // If a server crashes before it acknowledges a stored score, the client resends that score.
    plan: {
      ...DELAYED_SCORES,
      consistency: 'QUORUM',
      erasureIntervalMs: 0,
      database: { ...HEALTHY_DATABASE, siteLatencyMs: 160 },
      worldFaults: ['crash'],
      worldFaultEveryMs: 700,
    },
    plant: () => ({
      players: (players) =>
        withMethods(players, {
          async write(id, write, ...args) {
            const row = await players.write(id, write, ...args)
            return write.stamp && row.score === undefined
              ? players.write(id, { ...write, stamp: undefined }, ...args)
              : row
          },
        }),
    }),
  },
]
