import type { MatchmakingPorts } from '#src/backend/wiring/matchmaking.ts'
import { serveInMemory } from '#support/simulation/world/sim-http.ts'
import { bearer, JSON_HEADERS } from '#support/backend/api-fixture.ts'
import { matchServer, OPERATOR, playerToken } from '#support/backend/match-fixture.ts'
import { Client } from '#support/backend/feeds-fixture.ts'

/** A main server whose requests run on virtual time, so that they can wait for a retry. */
export function olderServer(ports: Partial<MatchmakingPorts>) {
  const server = matchServer('protected', ports)
  const http = serveInMemory(server.app)

  async function send(token: string, line: string, json?: object) {
    const [method = '', target = ''] = line.split(' ')
    const headers = { host: 'localhost', ...bearer(token), ...(json && JSON_HEADERS) }
    const pending = http.handle({ method, target, headers, body: json && JSON.stringify(json) })
    await server.advance(250)

    const { status, body: text } = await pending
    return { status, text, body: text.startsWith('{') ? JSON.parse(text) : undefined }
  }

  async function connect(userId: string): Promise<Client> {
    const session = await send(OPERATOR, 'POST /game/start', { user_id: userId })
    const { accept } = await http.handle({
      method: 'GET',
      target: `/game/sessions/${session.body.session_id}/live`,
      headers: { host: 'localhost', ...bearer(playerToken(userId)) },
      isUpgrade: true,
    })
    const client = new Client()
    client.listener = accept?.(client)
    await server.advance(100)
    return client
  }

  return { ...server, send, connect }
}
