import { MAX_RULES_STATE_BYTES, MAX_VIEW_BYTES } from '#src/backend/matches/match-config.ts'
import type { Rules } from '#src/backend/matches/rules/rules.ts'
import { directRules } from '../direct-rules.ts'
import { memoryMatchStore, testQueues } from '../memory-matches.ts'
import { serveInMemory } from '../simulation/world/sim-http.ts'
import { bearer } from './api-fixture.ts'
import type { Client } from './feeds-fixture.ts'
import { matchServer, OPERATOR, playerToken } from './match-fixture.ts'

/**
 * Leaves room for the other field. One Cyrillic letter makes V8 store the whole string with two bytes per character.
 */
const padding = (maxBytes: number) => 'я'.padEnd(maxBytes - 40, 'x')
const view = ({ moves }: { moves: number }) => ({ moves, padding: padding(MAX_VIEW_BYTES) })

const LARGEST_RULES: Rules<{ moves: number; padding: string }> = {
  reduce: (state, event) => ({
    state: {
      moves: event.type === 'move' ? (state?.moves ?? 0) + 1 : 0,
      padding: padding(MAX_RULES_STATE_BYTES),
    },
    result: event.type === 'move' && event.move === 'end' ? 'ended' : null,
  }),
  view,
  spectate: view,
}

/** A server whose queues `live` and `daily` have the largest states and views. */
export function largeMatchServer(store = memoryMatchStore(), rules = LARGEST_RULES as Rules) {
  const queue = { rules: directRules(rules), maxStateBytes: MAX_RULES_STATE_BYTES, minPlayers: 1 }
  const queues = testQueues({ ...queue, name: 'live' }, { ...queue, name: 'daily', isAsync: true })
  const server = matchServer('protected', { queues, store })
  const { app, send } = server

  /** Returns the ID of the match. */
  async function startLobby(queueName: 'live' | 'daily', hostId: string, guestId?: string): Promise<string> {
    const join = (userId: string, lobby: string) =>
      send(OPERATOR, `PUT /game/players/${userId}/ticket`, { queue: queueName, lobby }).expect(201)

    const { match } = (await join(hostId, 'new')).body
    if (guestId) await join(guestId, match.code)
    await send(OPERATOR, `POST /game/matches/${match.match_id}/start`, {}).expect(200)
    return match.match_id
  }

  async function connect<C extends Client>(
    userId: string,
    client: C,
    token = playerToken(userId),
  ): Promise<C> {
    const { body } = await send(OPERATOR, 'POST /game/start', { user_id: userId })
    const { accept } = await serveInMemory(app).handle({
      method: 'GET',
      target: `/game/sessions/${body.session_id}/live`,
      headers: { host: 'localhost', ...bearer(token) },
      isUpgrade: true,
    })
    client.listener = accept?.(client)
    // The first view can cause a ping before the client has a listener to respond to.
    if (client.pings > 0 && client.respondsToPings) client.listener?.pong()
    await server.advance(0)
    return client
  }

  const move = (userId: string, matchId: string, name = 'play') =>
    send(OPERATOR, `POST /game/matches/${matchId}/moves`, {
      user_id: userId,
      move: name,
      state_version: 1,
    }).expect(200)

  return { ...server, store, startLobby, connect, move }
}
