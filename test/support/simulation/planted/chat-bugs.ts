import type { Chat } from '#src/backend/chat/chat.ts'
import type { ClientSocket } from '#src/platform/http/sockets.ts'
import { CHAT_PLAN, USER_IDS } from '../fleet/chat/chat-fleet.ts'
import type { Sabotage, SabotagedServer } from '../fleet/fleet-server.ts'
import { withSockets } from './live-bugs.ts'
import { FEW_CLIENTS, type PlantedBug, withMethods } from './planted-bug.ts'

const CALM = { ...FEW_CLIENTS, ...CHAT_PLAN }

/** Replaces how a server handles a batch of chat from another server. */
function onBatch(handle: (json: string, server: SabotagedServer) => void): Sabotage {
  return {
    mesh: (openMesh, server) => (events) =>
      openMesh({
        ...events,
        onMessage: (topic, json) => (topic === 'chat' ? handle(json, server) : events.onMessage(topic, json)),
      }),
  }
}

/** Sends a batch to the sockets of the members that it names, wherever their tickets lead. */
function ignoreTickets(): Sabotage {
  const sockets = new Map<string, ClientSocket>()
  const remember = (socket: ClientSocket, server: SabotagedServer) =>
    withMethods(socket, {
      send(text) {
        const { type, user_id: userId } = JSON.parse(text)
        if (type === 'session') sockets.set(`${server.name} ${userId}`, socket)
        socket.send(text)
      },
    })

  return {
    http: (http, server) => withSockets(http, (socket) => remember(socket, server)),
    ...onBatch((json, server) => {
      for (const { matchId, userId, text, to } of JSON.parse(json).deliveries) {
        const message = JSON.stringify({ type: 'chat', match_id: matchId, user_id: userId, text })
        for (const recipientId of to) sockets.get(`${server.name} ${recipientId}`)?.send(message)
      }
    }),
  }
}

export const CHAT_BUGS: readonly PlantedBug[] = [
  {
    name: 'chat reaches a player who has moved on',
    rule: 'a player outside a match received its chat',
    runsInCi: true,
    plant: ignoreTickets,
    plan: CALM,
  },
  {
    name: 'a rejected chat message is delivered',
    rule: "a nonmember's chat was delivered",
    plant: () => ({
      app(deps) {
        const { chat } = deps
        const send: typeof chat.send = (message, context) =>
          chat.send(message, context).catch((error: unknown) => {
            ;(chat as Chat).receive(JSON.stringify({ deliveries: [{ ...message, to: USER_IDS }] }))
            throw error
          })
        return { ...deps, chat: { send } }
      },
    }),
    plan: CALM,
  },
  {
    name: 'a batch of chat is resent if its acknowledgment is lost',
    rule: 'a chat message was received twice',
    plant: () => ({
      mesh: (openMesh) => async (events) => {
        const mesh = await openMesh(events)
        return withMethods(mesh, {
          send: async (name, topic, ...rest) =>
            (await mesh.send(name, topic, ...rest)) || (topic === 'chat' && mesh.send(name, topic, ...rest)),
        })
      },
    }),
    plan: { ...CALM, worldFaults: ['pause', 'one-way partition'], worldFaultEveryMs: 3_000 },
  },
  {
    name: 'chat from other servers is dropped',
    rule: 'a healthy cluster lost a chat message',
    plant: () => onBatch(() => {}),
    plan: CALM,
  },
]
