// Prints the memory that a server retains for matches of the largest size.
// It needs its own process, in which nothing else frees memory.
import assert from 'node:assert/strict'
import { randomUUID } from 'node:crypto'
import { MAX_OPEN_SEATS } from '#src/backend/matches/async/async-match.ts'
import type { MatchStore } from '#src/backend/matches/ports.ts'
import { MAX_SPECTATED_MATCHES } from '#src/backend/matches/spectators/spectator-cache.ts'
import { heapBytes } from '../heap-bytes.ts'
import { memoryMatchStore } from '../memory-matches.ts'
import { serveInMemory } from '../simulation/world/sim-http.ts'
import { bearer } from './api-fixture.ts'
import { Client } from './feeds-fixture.ts'
import { largeMatchServer } from './large-matches.ts'
import { OPERATOR } from './match-fixture.ts'

const MATCH_COUNT = MAX_SPECTATED_MATCHES
const PLAYER_COUNT = 5
const ORIGINAL_HOST = 'original-host'

/** Keeps only the number of messages, so that they do not count as the server's memory. */
class CountingClient extends Client {
  matchCount = 0

  override send(text: string): void {
    if (text.startsWith('{"type":"match"')) this.matchCount += 1
  }
}

/**
 * The hosts of the matches that the store makes up as copies of one row. Thousands of real ones would take too long.
 */
const hostsOfCopies = new Map<string, string>()
const realStore = memoryMatchStore()
const store: MatchStore = {
  ...realStore,
  async read(table, key, level, deadline) {
    const hostId = hostsOfCopies.get(key)
    const row = await realStore.read(table, hostId ? originalId : key, level, deadline)
    if (!row || !hostId) return row
    return { ...row, data: row.data.replaceAll(originalId, key).replaceAll(ORIGINAL_HOST, hostId) }
  },
}

const { app, advance, connect, move, startLobby } = largeMatchServer(store)
await advance(0)
const originalId = await startLobby('daily', ORIGINAL_HOST)

function copyMatches(hostId: string, count: number): string[] {
  const ids = Array.from({ length: count }, () => randomUUID())
  for (const id of ids) hostsOfCopies.set(id, hostId)
  return ids
}

async function get(target: string): Promise<void> {
  const request = { method: 'GET', target, headers: { host: 'localhost', ...bearer(OPERATOR) } }
  const [{ status }] = await Promise.all([serveInMemory(app).handle(request), advance(0)])
  assert.equal(status, 200, target)
}

const usedBytes = () => heapBytes() + process.memoryUsage().arrayBuffers

function print(name: string, maxKiB: number, bytes: number): void {
  console.log(JSON.stringify({ name, maxKiB, retainedKiB: Math.round(bytes / 1024) }))
}

/** Prints what closing one player's socket frees, so that the store and the server's bounded caches do not count. */
async function measureSocket(
  name: string,
  maxKiB: number,
  play: (userId: string, client: Client) => Promise<unknown>,
): Promise<void> {
  const clients: Client[] = []
  const userIds = Array.from({ length: PLAYER_COUNT }, () => randomUUID())
  for (const userId of userIds) clients.push(await connect(userId, new CountingClient()))
  await Promise.all(clients.map((client, index) => play(userIds[index] ?? '', client)))
  await advance(3_000)
  const openBytes = usedBytes()

  for (const client of clients) {
    client.terminate()
    client.listener = undefined
  }
  await advance(60_000)
  print(name, maxKiB, (openBytes - usedBytes()) / PLAYER_COUNT)
}

async function measureServer(name: string, maxMiB: number, work: () => Promise<void>): Promise<void> {
  await advance(60_000)
  const beforeBytes = usedBytes()
  await work()
  print(name, maxMiB * 1024, usedBytes() - beforeBytes)
}

// This omits the row's 256 KiB, because the cache of views shares its state.
await measureSocket('a player who stops reading in a live match', 128, async (userId, client) => {
  const matchId = await startLobby('live', userId)
  await advance(100)
  client.unsentBytes = Infinity
  for (let count = 0; count < 3; count++) {
    client.say({ type: 'move', match_id: matchId, update_id: `${count}`, state_version: 1, move: 'play' })
    await advance(250)
  }
})

// The three followed rows take 768 KiB.
await measureSocket(
  'a player who stops reading with 50 asynchronous matches',
  1_024,
  async (userId, client) => {
    client.unsentBytes = Infinity
    client.say({ type: 'watch_matches', ids: copyMatches(userId, MAX_OPEN_SEATS) })
  },
)

await measureSocket('a player whose live match has ended', 64, async (userId) => {
  await move(userId, await startLobby('live', userId), 'end')
  await advance(35_000)
})

await measureServer('2,000 matches that were just read', 48, async () => {
  for (const id of copyMatches('reader', MATCH_COUNT)) await get(`/game/matches/${id}`)
})

await measureServer('2,000 spectated matches', 160, async () => {
  for (const id of copyMatches('star', MATCH_COUNT)) await get(`/game/matches/${id}/public`)
})

// A socket follows three matches, so this is the most expensive way to watch them.
await measureServer('2,000 watched asynchronous matches', 128, async () => {
  const clients: CountingClient[] = []
  while (3 * clients.length < MATCH_COUNT) {
    const userId = randomUUID()
    const client = await connect(userId, new CountingClient())
    client.say({ type: 'watch_matches', ids: copyMatches(userId, 3) })
    clients.push(client)
  }
  await advance(3_000)
  assert.ok(clients.every(({ matchCount, closed }) => matchCount === 3 && !closed))
})
