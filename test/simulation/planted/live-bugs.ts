import type { ClientSocket } from '../../../src/platform/http/sockets.ts'
import { MAX_TRACKED_SESSIONS } from '../../../src/backend/players/player-store.ts'
import type { SabotagedServer } from '../fleet/fleet-server.ts'
import type { SimHttpServer } from '../world/sim-http.ts'
import { type PlantedBug, withMethods } from './planted-bug.ts'

const SLOW_SHARE = 0.2
const SLOW_MS = 2_000
const IS_SESSION = '{"type":"session"'

/** Wraps the server-side socket of each feed. */
function withSockets(http: SimHttpServer, replace: (socket: ClientSocket) => ClientSocket): SimHttpServer {
  return {
    async handle(request) {
      const response = await http.handle(request)
      const { accept } = response
      return accept ? { ...response, accept: (socket) => accept(replace(socket)) } : response
    },
  }
}

/** Delays some session messages, so that newer messages overtake them. */
function withDelays(socket: ClientSocket, { runtime }: SabotagedServer): ClientSocket {
  return withMethods(socket, {
    send(text) {
      if (!text.startsWith(IS_SESSION) || runtime.random('bug').next() >= SLOW_SHARE) return socket.send(text)
      void runtime.sleep(SLOW_MS).then(() => socket.send(text))
    },
  })
}

/** Bugs in live feeds and scores. */
export const LIVE_BUGS: readonly PlantedBug[] = [
  {
    name: 'a feed sends an older version after a newer one',
    plant: () => ({
      http: (http, server) => withSockets(http, (socket) => withDelays(socket, server)),
    }),
  },
  {
    name: 'change events are lost and feeds do not poll',
    plant: () => ({
      mesh: (openMesh) => async (events) => withMethods(await openMesh(events), { broadcast: () => {} }),
      store: (store) =>
        withMethods(store, {
          async keepAlive(...args) {
            const kept = await store.keepAlive(...args)
            // Only polls pass the session that they already know.
            const isPoll = args[4] !== undefined
            return isPoll ? undefined : kept
          },
        }),
    }),
  },
  {
    name: 'a late score replaces a newer one',
    // The bug appears only if one score is delayed in transit while the client sends newer scores to another server.
    plan: {
      rules: { policy: 'resume', ttlMs: 0 },
      clientsPerUser: 1,
      clientCount: 2,
      worldFaults: ['pause', 'client partitioned'],
      worldFaultEveryMs: 2_000,
      crashes: [],
    },
    plant: () => ({
      players: (players) =>
        withMethods(players, {
          async write(id, write, nowNanos, deadline) {
            // Write scores from many other sessions, which evicts this session's sequence number. The store then cannot
            // check whether this write is out of order.
            const [known] = (await players.read([id], deadline)).values()
            if (known)
              for (let other = 0; other < MAX_TRACKED_SESSIONS; other++) {
                const order = { sessionId: `other ${other}`, number: 0 }
                await players.write(id, { score: known.score, metadata: 'keep', order }, nowNanos, deadline)
              }
            return players.write(id, write, nowNanos, deadline)
          },
        }),
    }),
  },
]
