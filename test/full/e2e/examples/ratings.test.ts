import { randomBytes, randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, expect, it } from '@jest/globals'
import { eventually } from '../../../support/eventually.ts'
import { freePorts } from '../../../support/ports.ts'
import { writeQueueFile } from '../../../support/queues.ts'
import { type SeenMatch, sendWithRetries } from '../../../support/waiting-player.ts'
import { readProjectFile } from '../../../support/project-files.ts'
import { ExamplePrograms, postSigned, type Program } from '../../../support/e2e/example-programs.ts'

const SERVERS = 2
const MATCHES = 500
const KILLS = 4
const CONCURRENCY = 20
/** The delay in each direction between a server and the load balancer. It keeps deliveries in flight during a kill. */
const LATENCY_MS = 100
/** The ratings after one match between two new players. */
const WINNER = { skill: 1658, matches: 1 }
const LOSER = { skill: 1342, matches: 1 }
const UNRATED = { skill: 1500, matches: 0 }

const MATCH_WEBHOOK_SECRET = randomBytes(32).toString('base64')
const example = new ExamplePrograms('ratings')
const servers: Program[] = []
let firstPort: number
let queueFile: string

/** The webhook deliveries that the example has accepted, and whether their senders were still alive for the response. */
const deliveries: { matchId: string; teams: unknown[][]; isAcknowledged: boolean }[] = []
const loadBalancer = createServer((req, res) => void forward(req, res).catch(() => res.destroy()))

async function forward(req: IncomingMessage, res: ServerResponse): Promise<void> {
  const body = await text(req)
  await sleep(LATENCY_MS)
  if (res.closed) return
  const names = ['content-type', 'webhook-id', 'webhook-timestamp', 'webhook-signature']
  const headers = Object.fromEntries(names.map((name) => [name, String(req.headers[name])]))
  const { ok, status } = await onAnyServer(0, (url) =>
    fetch(url + req.url, { method: 'POST', headers, body }),
  )
  await sleep(LATENCY_MS)
  const { match_id: matchId, teams } = JSON.parse(body).data
  if (ok) deliveries.push({ matchId, teams, isAcknowledged: !res.closed })
  res.writeHead(status).end()
}

const urlOf = (index: number) => `http://127.0.0.1:${firstPort + (index % SERVERS)}`

function onAnyServer<T>(first: number, send: (url: string) => Promise<T | undefined>): Promise<T> {
  let index = first
  return eventually('a server responds', () => send(urlOf(index++)))
}

async function startServer(index: number): Promise<void> {
  servers[index] = example.start(['main.ts'], {
    HOST: '127.0.0.1',
    PORT: String(firstPort + index),
    STORAGE: 'embedded',
    DATA_DIR: join(example.folder, 'data'),
    RATINGS_FILE: join(example.folder, 'ratings.db'),
    MATCH_QUEUES: queueFile,
    MATCH_WEBHOOK_SECRET,
  })
  await servers[index].prints(/"serving"/)
}

beforeAll(async () => {
  await once(loadBalancer.listen(0, '127.0.0.1'), 'listening')
  const { port } = loadBalancer.address() as AddressInfo
  const queues = JSON.parse(readProjectFile('examples/ratings/queues.json').replace(':8080', `:${port}`))
  queueFile = writeQueueFile(example.folder, queues)
  firstPort = await freePorts(SERVERS)
  await example.install()
  await Promise.all(Array.from({ length: SERVERS }, (_, index) => startServer(index)))
})

afterAll(async () => {
  await example[Symbol.asyncDispose]()
  loadBalancer.close()
})

const ratingOf = (userId = '') => sendWithRetries('GET', `${urlOf(0)}/game/ratings/${userId}`)
const ratingsOf = ({ teams }: Pick<SeenMatch, 'teams'>) => Promise.all(teams.flat().map(ratingOf))
const newPlayers = () => [randomUUID(), randomUUID()]

async function startMatch(players: readonly string[], ticket: object = {}): Promise<SeenMatch> {
  const urls = players.map((userId) => `${urlOf(0)}/game/players/${userId}/ticket`)
  const body = { queue: 'ranked', number: 1, pool: randomUUID(), ...ticket }
  await Promise.all(urls.map((url) => sendWithRetries('PUT', url, body)))
  return eventually('the match starts', async () => {
    await sleep(200)
    return (await Promise.all(urls.map((url) => sendWithRetries('GET', url))))[0].match
  })
}

async function endMatch({ match_id }: SeenMatch, firstServer = 0): Promise<void> {
  const headers = { 'content-type': 'application/json' }
  const request = { method: 'POST', headers, body: JSON.stringify({ result: { winner: 0 } }) }
  await onAnyServer(
    firstServer,
    async (url) => (await fetch(`${url}/game/matches/${match_id}/end`, request)).ok,
  )
}

async function mapConcurrently<T, R>(items: readonly T[], map: (item: T) => Promise<R>): Promise<R[]> {
  const [entries, results] = [items.entries(), [] as R[]]
  const work = async () => {
    for (const [index, item] of entries) results[index] = await map(item)
  }
  await Promise.all(Array.from({ length: CONCURRENCY }, work))
  return results
}

function sendResult(id: string, players: readonly string[], result: unknown, secret = MATCH_WEBHOOK_SECRET) {
  return sendEnded(
    id,
    players.map((userId) => [userId]),
    { result },
    secret,
  )
}

function sendEnded(id: string, userIds: readonly string[][], fields: object, secret = MATCH_WEBHOOK_SECRET) {
  const teams = userIds.map((team) => team.map((userId) => ({ user_id: userId })))
  const data = {
    match_id: id,
    started_at: '2027-01-15T10:30:00.000Z',
    private: false,
    teams,
    left: [],
    ...fields,
  }
  return postSigned(`${urlOf(0)}/webhooks/results`, secret, id, { type: 'match.ended', data })
}

it('[MATCH-100] the ratings example has no type errors', async () => {
  expect(await example.typeErrors()).toBe('')
})

it('[MATCH-100] a ticket gets its player’s rating instead of the skill that the player sent', async () => {
  const winners = newPlayers()
  for (const userId of winners) await sendResult(randomUUID(), [userId, randomUUID()], { winner: 0 })
  const match = await startMatch(winners, { skill: 9_000 })
  await endMatch(match)
  const { teams } = await eventually('the delivery', () =>
    deliveries.find(({ matchId }) => matchId === match.match_id),
  )
  expect(teams.flat()).toMatchObject([{ skill: WINNER.skill }, { skill: WINNER.skill }])
})

it('[MATCH-100] a repeated result is applied once, and a forged result is rejected', async () => {
  const [id, players] = [randomUUID(), newPlayers()]
  expect(await sendResult(id, players, { winner: 0 }, randomBytes(32).toString('base64'))).toBe(401)
  for (let copy = 0; copy < 2; copy++) expect(await sendResult(id, players, { winner: 1 })).toBe(204)
  expect(await ratingsOf({ teams: [players] })).toEqual([LOSER, WINNER])
})

it('[MATCH-100] a match that ends again after a restore is rated once', async () => {
  const [id, players] = [randomUUID(), newPlayers()]
  await sendResult(id, players, { winner: 1 })

  const teams = players.map((userId) => [userId])
  expect(await sendEnded(randomUUID(), teams, { match_id: id, result: { winner: 0 } })).toBe(204)
  expect(await ratingsOf({ teams })).toEqual([LOSER, WINNER])
})

it.each([
  [{ winner: null }, 1],
  [null, 0],
  [{ winner: 2 }, 0],
  [{ winner: '0' }, 0],
  ['garbage', 0],
])('[MATCH-100] the result %j changes no skill, and counts as %d matches', async (result, matches) => {
  const players = newPlayers()
  expect(await sendResult(randomUUID(), players, result)).toBe(204)
  expect(await ratingsOf({ teams: [players] })).toEqual(players.map(() => ({ skill: 1500, matches })))
})

it.each([
  ['a private match', [['a'], ['b']], { private: true }, [UNRATED, UNRATED]],
  ['an empty team', [['a'], [], ['b']], {}, [WINNER, LOSER]],
  ['a win by an empty team', [[], ['a'], ['b']], {}, [UNRATED, UNRATED]],
  ['a team without opponents', [['a'], []], {}, [UNRATED]],
  ['a replacement who loses', [['a'], ['b', 'c']], { left: ['b'] }, [WINNER, LOSER, UNRATED]],
  ['a replacement who wins', [['a', 'c'], ['b']], { left: ['a'] }, [UNRATED, UNRATED, LOSER]],
  ['a result that arrives after everyone left', [['a'], ['b']], { left: ['a', 'b'] }, [WINNER, LOSER]],
])(
  '[MATCH-100] handles %s',
  async (_case, names, fields: { private?: boolean; left?: string[] }, expected) => {
    const id = randomUUID()
    const toIds = (team: string[] = []) => team.map((name) => name + id)
    const teams = names.map(toIds)
    expect(await sendEnded(id, teams, { ...fields, left: toIds(fields.left), result: { winner: 0 } })).toBe(
      204,
    )
    expect(await ratingsOf({ teams })).toEqual(expected)
  },
)

it(`[MATCH-101] all ${MATCHES} matches that end while servers are being killed are rated, each of them once`, async () => {
  const matches = await mapConcurrently(Array.from({ length: MATCHES }, newPlayers), startMatch)
  const startedAtMs = performance.now()
  const batchSize = MATCHES / KILLS
  for (let kill = 0; kill < KILLS; kill++) {
    // Each batch goes to one server, which is killed halfway. That server sends the results and also receives some.
    const victim = kill % SERVERS
    let ended = 0
    await mapConcurrently(matches.slice(kill * batchSize, (kill + 1) * batchSize), async (match) => {
      await endMatch(match, victim)
      if (++ended !== Math.floor(batchSize / 2)) return
      await servers[victim]?.kill()
      await startServer(victim)
    })
  }
  const endedAtMs = performance.now()

  // Gamemesh repeats a delivery until it is acknowledged, so the duplicates have arrived by then.
  const ids = new Set(matches.map(({ match_id }) => match_id))
  const received = () => deliveries.filter(({ matchId }) => ids.has(matchId))
  await eventually('every result is acknowledged', () => {
    const acknowledged = received().filter(({ isAcknowledged }) => isAcknowledged)
    expect(new Set(acknowledged.map(({ matchId }) => matchId)).size).toBe(MATCHES)
    return true
  })
  const seconds = (ms: number) => `${(ms / 1_000).toFixed(1)} s`
  console.log(
    `${MATCHES} matches ended in ${seconds(endedAtMs - startedAtMs)}, with ${KILLS} kills. The last of ` +
      `${received().length} deliveries arrived ${seconds(performance.now() - endedAtMs)} later.`,
  )
  expect(await mapConcurrently(matches, ratingsOf)).toEqual(matches.map(() => [WINNER, LOSER]))
})
