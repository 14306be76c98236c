// The guarantees that no other test shows with real processes. Their exact times are tested on virtual time.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterEach, beforeEach, expect, it } from '@jest/globals'
import type { MatchEvent } from '#src/backend/index.ts'
import { type Address, ProcessCluster } from '#support/cluster.ts'
import { FeedClient } from '#support/e2e/live-server.ts'
import { eventually } from '#support/eventually.ts'
import { SHIFTED_CLOCK_FLAGS, shiftClocks } from '#support/shifted-clock.ts'
import { startStudioServer, WEBHOOK_ENV } from '#support/studio-server.ts'
import { sendWithRetries } from '#support/waiting-player.ts'

const MINUTE_MS = 60_000
const HOUR_MS = 60 * MINUTE_MS
const LOCK_HOLDER = join(import.meta.dirname, '../../../support/lock-holder.ts')

const DUEL = { teams: 2, team_size: 1, rules: './rules.js' }
/** A move is the outcome to return, and a timer ends the match. */
const RULES = `export const view = (state) => state
export const reduce = (state, { type, move }) => ({ state: {}, ...(type === 'timer' ? { result: 'timeout' } : move) })`

let cluster: ProcessCluster

beforeEach(() => {
  const settings = { ...WEBHOOK_ENV, CLOCK_OFFSET_MS: '0', REQUEST_TIMEOUT_SECONDS: '60' }
  cluster = new ProcessCluster(settings, { nodeFlags: SHIFTED_CLOCK_FLAGS })
  writeFileSync(join(cluster.folder, 'rules.js'), RULES)
})
afterEach(() => cluster.close())

const get = ({ url }: Address, path: string) => sendWithRetries('GET', `${url}/game/${path}`)
const post = ({ url }: Address, path: string, body: object) =>
  sendWithRetries('POST', `${url}/game/${path}`, body)
const enter = ({ url }: Address, userId: string, lobby = 'new') =>
  sendWithRetries('PUT', `${url}/game/players/${userId}/ticket`, { queue: 'duel', lobby, number: 1 })
const startSession = async (server: Address, userId: string): Promise<string> =>
  (await post(server, 'start', { user_id: userId })).session_id

async function saveScore(feed: FeedClient, score: number, write: number) {
  await feed.next('session')
  feed.sendJson({ type: 'score', score, write })
  return feed.next('saved', (saved) => saved['write'] === write)
}

it('[MATCH-423, PLAYER-4, LIVE-2] a player has one live match, and keeps their time and score if their server is killed', async () => {
  const MATCH_QUEUES = { duel: DUEL }
  const main = await cluster.addServer({ MATCH_QUEUES })
  const eu = await cluster.addRegion(main, 'eu', { MATCH_QUEUES })

  // Ann joins two lobbies at once, each through another server.
  const hosts = await Promise.all([enter(main, 'bob'), enter(eu, 'cat')])
  await Promise.allSettled(
    [main, eu].map(({ url }, index) =>
      sendWithRetries('PUT', `${url}/game/players/ann/ticket`, { lobby: hosts[index].match.code }),
    ),
  )
  const lobbies = await Promise.all(hosts.map(({ match }) => get(main, `matches/${match.match_id}`)))
  const joined = lobbies.filter(({ teams }) => teams.flat().includes('ann'))
  expect(joined).toHaveLength(1)

  const path = `matches/${joined[0].match_id}`
  const { version } = await post(main, `${path}/start`, { user_id: joined[0].host })
  const sessionId = await startSession(eu, 'ann')
  await saveScore(new FeedClient(eu.url, sessionId), 20, 2)
  await eventually(
    "the match has recorded Ann's server",
    async () => (await get(main, path)).version > version,
  )

  const beforeMs = (await get(main, path)).now_ms
  const killedAtMs = Date.now()
  await eu.kill()
  await eventually('the match clock has lost 5 s', async () => {
    const elapsedMs = Date.now() - killedAtMs
    return elapsedMs - ((await get(main, path)).now_ms - beforeMs) > 5_000
  })

  const feed = new FeedClient(main.url, sessionId)
  await feed.next('session')
  feed.sendJson({ type: 'watch', players: ['ann'] })
  await feed.next('players')
  expect(await saveScore(feed, 10, 1)).toMatchObject({ superseded_by: 2 })
  expect(await get(main, 'players/ann')).toMatchObject({ score: 20 })
  await saveScore(feed, 30, 3)
  const scores = () =>
    feed.messages.flatMap(({ players = [] }) => players as { score: number }[]).map(({ score }) => score)
  await eventually('the feed has the last score', () => scores().includes(30))
  expect(scores().join()).toMatch(/^(20,)+30(,30)*$/)
})

it('[SES-29, SES-34] neither an outage of the store, a suspension nor a clock jump expires a session', async () => {
  const main = await cluster.addServer({ SESSION_TTL_SECONDS: '3600', LOG_LEVEL: 'debug' })
  const statusOf = async (sessionId: string) => (await get(main, `sessions/${sessionId}`)).status
  const passTwoHours = () => shiftClocks(main, { wallMs: 2 * HOUR_MS, monotonicMs: 2 * HOUR_MS })
  const ann = await startSession(main, 'ann')

  await passTwoHours()
  expect(await statusOf(ann)).toBe('active')

  const holder = spawn(process.execPath, [LOCK_HOLDER, cluster.dataDir])
  await once(holder.stdout, 'data')
  const { length } = main.log()
  await eventually('a lease renewal fails', () => main.log().includes('server discovery failed', length))
  await passTwoHours()
  holder.stdin.end()
  // Lets the server renew its lease, because the session must also outlast the recovery.
  await sleep(3_000)
  expect(await statusOf(ann)).toBe('active')

  await shiftClocks(main, { wallMs: 2 * HOUR_MS, monotonicMs: 0 })
  expect(await statusOf(ann)).toBe('active')
})

it('[SES-34] after a suspension, only a session without a socket expires', async () => {
  const main = await cluster.addServer({ SESSION_TTL_SECONDS: '6' })
  const statusOf = async (sessionId: string) => (await get(main, `sessions/${sessionId}`)).status
  const [ann, bob] = [await startSession(main, 'ann'), await startSession(main, 'bob')]
  await new FeedClient(main.url, ann).next('session')

  await shiftClocks(main, { wallMs: 15_000, monotonicMs: 15_000 })
  await eventually("Bob's session expires", async () => (await statusOf(bob)) === 'expired')
  expect(await statusOf(ann)).toBe('active')
})

it('[MATCH-958, MATCH-959] asynchronous timers and notifications survive a restart, and a long outage postpones a deadline', async () => {
  const events: MatchEvent[] = []
  using receiver = await startStudioServer(
    (event: MatchEvent, response) => events.push(event) && response.end(),
  )
  const eventOf = (type: string, matchId: string) =>
    eventually(`${type} arrives`, () =>
      events.find((event) => event.type === type && event.data.match_id === matchId),
    )
  let main = await cluster.addServer({
    MATCH_QUEUES: { duel: { ...DUEL, async: true, webhook: receiver.url } },
  })

  async function restartAt(offsetMs: number): Promise<void> {
    await main.kill()
    main = await cluster.addServer({ ...main.env, CLOCK_OFFSET_MS: String(offsetMs) })
  }
  const move = (matchId: string, userId: string, outcome: object) =>
    post(main, `matches/${matchId}/moves`, { user_id: userId, state_version: 1, move: outcome })
  async function startMatch(host: string, guest: string, outcome: object) {
    const { match } = await enter(main, host)
    await enter(main, guest, match.code)
    return move(match.match_id, host, outcome)
  }
  const open = await startMatch('ann', 'bob', { turn: ['bob'], timerAtMs: Date.now() + HOUR_MS })
  const due = await startMatch('cat', 'dan', { timerAtMs: Date.now() + MINUTE_MS })

  // Nothing reads the matches, because a request would fire the timer too.
  await restartAt(2 * MINUTE_MS)
  expect(await eventOf('match.ended', due.match_id)).toMatchObject({ data: { result: 'timeout' } })
  expect(await eventOf('match.turn', open.match_id)).toMatchObject({ data: { user_ids: ['bob'] } })

  await restartAt(2 * MINUTE_MS + 2 * HOUR_MS)
  const { status, deadline_at } = await move(open.match_id, 'bob', {})
  expect(status).toBe('running')
  expect(Date.parse(deadline_at) - Date.parse(open.deadline_at)).toBeGreaterThanOrEqual(2 * HOUR_MS)
})
