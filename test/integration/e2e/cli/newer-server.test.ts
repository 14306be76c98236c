import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { afterAll, beforeAll, expect, it } from '@jest/globals'
import { WebSocketServer } from 'ws'
import { callCli } from '#support/cli.ts'

const ID = '0b0e2f0c-5d0e-4c55-9d0b-3f1f6f1f8a11'
const AT = '2026-01-01T00:00:00.000Z'
const NEW = { added_later: 1 }

const match = { match_id: ID, queue: 'duel', region: 'eu', status: 'paused', started_at: AT, ...NEW }
const region = { region: 'eu', status: 'paused', ...NEW }

const RESPONSES: Record<string, object> = {
  '/api/queues': { recent_matches: [match], unresponsive_servers: [{ name: 'us', ...NEW }] },
  '/api/regions/status': { regions: [{ ...region, drained: false, servers: 1, active_sessions: 0 }] },
  [`/game/sessions/${ID}`]: { ...region, session_id: ID, user_id: 'ann', started_at: AT },
  [`/game/matches/${ID}`]: {
    ...match,
    teams: [['ann']],
    left: [],
    waiting_for: 'a_referee',
    epochs: [{ epoch: 1, region: 'eu', started_at: AT, allocated: true, ...NEW }],
  },
  [`/game/matches/${ID}/log?after=0`]: {
    entries: [{ state_version: 1, now_ms: Date.parse(AT), data: 'paused', ...NEW }],
    through: 1,
    has_more: false,
  },
}

const cluster = {
  server: region,
  regions: [{ ...region, instances: 1 }],
  servers: [],
  audit: { lost: [] },
  ...NEW,
}
const CONSOLE_MESSAGES = [
  { type: 'added_later' },
  { type: 'events', events: [{ kind: 'upgraded', atMs: 0 }] },
  { type: 'cluster', cluster },
]

const server = createServer((req, res) => res.end(JSON.stringify({ ...RESPONSES[req.url ?? ''], ...NEW })))
new WebSocketServer({ server }).on('connection', (socket) => {
  for (const message of CONSOLE_MESSAGES) socket.send(JSON.stringify(message))
})

beforeAll(() => once(server.listen(0, '127.0.0.1'), 'listening'))
afterAll(() => {
  server.close()
  server.closeAllConnections()
})

it.each([
  ['regions list', /paused/],
  [`sessions show ${ID}`, /paused/],
  ['matches list', /paused/],
  [`matches show ${ID}`, /paused \(waiting for a_referee\)/],
  [`matches log ${ID} --json`, /added_later/],
  ['top', /paused.*upgraded/s],
])("[UPG-34] gamemesh %s prints a newer server's response", async (command, expected) => {
  const { port } = server.address() as AddressInfo
  const result = await callCli([
    ...command.split(' '),
    '--url',
    `http://127.0.0.1:${port}`,
    '--token',
    'token',
  ])
  expect(result).toMatchObject({ status: 0, stdout: expect.stringMatching(expected) })
})
