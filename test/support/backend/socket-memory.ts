// Prints the heap that a socket retains after each kind of message.
// It needs its own process, in which nothing else frees memory.
import assert from 'node:assert/strict'
import { randomUUID } from 'node:crypto'
import type { Rules } from '#src/backend/index.ts'
import { type ClientMessage, MAX_MESSAGE_BYTES, MAX_WATCHED_PLAYERS } from '#src/backend/live/protocol.ts'
import { MAX_OPEN_SEATS } from '#src/backend/matches/async/async-match.ts'
import { MAX_MOVE_BYTES, MAX_STATE_BYTES, MOVES_PER_SECOND } from '#src/backend/matches/match-config.ts'
import { MAX_METADATA_LENGTH } from '#src/backend/players/player.ts'
import { MAX_MEASURED_REGIONS } from '#src/backend/schemas/session.ts'
import { MAX_USER_ID_LENGTH } from '#src/backend/sessions/session.ts'
import { directRules } from '../direct-rules.ts'
import { heapBytes } from '../heap-bytes.ts'
import { testQueues } from '../memory-matches.ts'
import { serveInMemory } from '../simulation/world/sim-http.ts'
import { bearer } from './api-fixture.ts'
import { Client } from './feeds-fixture.ts'
import { matchServer, OPERATOR, playerToken } from './match-fixture.ts'

/** Includes 32 KiB for the state of the match that the player's ticket names. */
const DEFAULT_MAX_KIB = 75

interface Scenario {
  readonly maxKiB?: number
  /** Returns the messages without their type. */
  readonly messages: (userId: string) => object[] | Promise<object[]>
  /** True if all sockets share one copy of the data. An extra socket then keeps it out of the measurement. */
  readonly isShared?: boolean
  readonly afterward?: (userId: string) => Promise<void>
  /** A message that the socket must receive, which shows that the server did the work. */
  readonly response?: string
}

const times = <T>(length: number, create: (index: number) => T) =>
  Array.from({ length }, (_, index) => create(index))

/** The players share nothing, which is the most expensive case. */
const USER_IDS = times(3, (index) => `player-${index}`)
/** One Cyrillic letter makes V8 store the whole string with two bytes per character. */
const wideString = (length: number) => 'я'.padEnd(length, 'x')
const metadata = { a: wideString(MAX_METADATA_LENGTH - '{"a":""}'.length) }

const rules: Rules<string> = {
  reduce: (_state, event) => ({
    state: wideString(MAX_STATE_BYTES - 3),
    result: event.type === 'move' && event.move === 'end' ? 'ended' : null,
  }),
  view(state, userId) {
    if (brokenViews.has(userId)) throw new Error('a bug in the view')
    return state
  },
}
const brokenViews = new Set<string>()
const queues = testQueues({ name: 'daily', isAsync: true, minPlayers: 1, rules: directRules(rules) })
const { app, send, advance } = matchServer('protected', { queues })
const matchIds = new Map<string, string[]>()

const watchOwnMatches = (userId: string) => [{ ids: matchIds.get(userId), list: true }]

/** The type check fails if a kind of message is missing. The scenarios run in order. */
const SCENARIOS: Record<ClientMessage['type'], Record<string, Scenario>> = {
  ping: {
    'the most regions': {
      messages: () => [
        { nearest: times(MAX_MEASURED_REGIONS, (index) => `${index}`.padEnd(32, 'x')).join() },
      ],
      response: 'pong',
    },
  },
  token: {
    'large claims': {
      messages: (userId) => [{ token: playerToken(userId, { extra: 'x'.repeat(5_000) }) }],
    },
  },
  score: {
    'the largest metadata': { messages: () => [{ score: 1, write: 1, metadata }], response: 'saved' },
  },
  watch: {
    'the most players': {
      maxKiB: 125,
      messages: async (userId) => [{ players: await createPlayers(userId) }],
      response: 'players',
    },
    'the top': { messages: () => [{ players: 'top' }], response: 'top', isShared: true },
  },
  move: {
    'the most moves at once': {
      messages: (userId) =>
        times(MOVES_PER_SECOND, (index) => ({
          match_id: matchIds.get(userId)?.[index],
          update_id: randomUUID(),
          state_version: 1,
          move: wideString(MAX_MOVE_BYTES - 3),
        })),
      response: 'move_applied',
    },
  },
  watch_matches: {
    'unknown matches': { messages: () => [{ ids: times(MAX_OPEN_SEATS, () => randomUUID()) }] },
    'unfinished matches': { maxKiB: 125, messages: watchOwnMatches, response: 'match' },
    'matches that then end': { messages: watchOwnMatches, afterward: endMatches, response: 'match_summary' },
    'finished matches': { messages: watchOwnMatches, response: 'match' },
    'finished matches whose view fails': {
      maxKiB: 125,
      messages(userId) {
        brokenViews.add(userId)
        return watchOwnMatches(userId)
      },
      response: 'match',
    },
  },
}

async function createPlayers(prefix: string): Promise<string[]> {
  const ids = times(MAX_WATCHED_PLAYERS, (index) => `${prefix}-${index}-я`.padEnd(MAX_USER_ID_LENGTH, 'x'))
  for (const id of ids)
    await send(OPERATOR, `PUT /game/players/${encodeURI(id)}`, { score: 1, metadata }).expect(200)
  return ids
}

async function startMatches(userId: string): Promise<string[]> {
  const ids: string[] = []
  while (ids.length < MAX_OPEN_SEATS) {
    const { body } = await send(OPERATOR, `PUT /game/players/${userId}/ticket`, {
      queue: 'daily',
      lobby: 'new',
    }).expect(201)
    await send(OPERATOR, `POST /game/matches/${body.match.match_id}/start`, {}).expect(200)
    ids.push(body.match.match_id)
  }
  return ids
}

async function endMatches(userId: string): Promise<void> {
  for (const id of matchIds.get(userId) ?? []) {
    await send(playerToken(userId), `POST /game/matches/${id}/moves`, {
      move: 'end',
      state_version: 1,
    }).expect(200)
    await advance(200)
  }
}

async function play(
  userId: string,
  type: string,
  { messages, afterward, response = 'session' }: Scenario,
): Promise<Client> {
  const session = await send(OPERATOR, 'POST /game/start', { user_id: userId })
  const { accept } = await serveInMemory(app).handle({
    method: 'GET',
    target: `/game/sessions/${session.body.session_id}/live`,
    headers: { host: 'localhost', ...bearer(playerToken(userId)) },
    isUpgrade: true,
  })
  const client = new Client()
  const received = new Set<string>()
  client.send = (text) => void received.add(JSON.parse(text).type)
  client.listener = accept?.(client)

  for (const message of await messages(userId)) {
    const text = JSON.stringify({ type, ...message })
    const padding = type === 'move' ? 0 : MAX_MESSAGE_BYTES - Buffer.byteLength(text)
    void client.listener?.message(text + ' '.repeat(padding))
  }
  await advance(2_000)
  await afterward?.(userId)

  assert.ok(received.has(response) && !received.has('error'), `${type} received ${[...received].join()}`)
  return client
}

function closeAll(clients: Client[]): void {
  for (const client of clients) {
    assert.equal(client.closed, undefined)
    client.terminate()
    client.listener = undefined
  }
}

/** Counts what closing the sockets frees, so that the store and the server's bounded caches do not count. */
async function measureKiB(type: string, scenario: Scenario): Promise<number> {
  const bystanders = scenario.isShared ? [await play('bystander', type, scenario)] : []
  const clients: Client[] = []
  for (const userId of USER_IDS) clients.push(await play(userId, type, scenario))
  await advance(40_000)
  const openBytes = heapBytes()

  closeAll(clients)
  await advance(35_000)
  const freedBytes = openBytes - heapBytes()
  closeAll(bystanders)
  return Math.round(freedBytes / USER_IDS.length / 1024)
}

await advance(0)
for (const userId of USER_IDS) matchIds.set(userId, await startMatches(userId))
await advance(120_000)

for (const [type, scenarios] of Object.entries(SCENARIOS)) {
  for (const [name, scenario] of Object.entries(scenarios))
    console.log(
      JSON.stringify({
        type,
        name,
        maxKiB: scenario.maxKiB ?? DEFAULT_MAX_KIB,
        retainedKiB: await measureKiB(type, scenario),
      }),
    )
}
