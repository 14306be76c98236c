import { randomUUID } from 'node:crypto'
import { expect } from '@jest/globals'
import request from 'supertest'
import type { SessionEvent } from '#src/backend/index.ts'
import { InProcessCluster, waitForRegions } from '../cluster.ts'
import { eventually } from '../eventually.ts'
import { FeedClient } from './live-server.ts'

const SCORE_INTERVAL_MS = 25
const QUEUES = {
  duel: { teams: 2, team_size: 1, timeout_seconds: 3_600 },
  doubles: { teams: 2, team_size: 2, timeout_seconds: 3_600 },
}

export interface TestUser {
  readonly userId: string
  readonly activeId: string
  /** The user ID and the IDs of all the user's sessions. */
  readonly ids: string[]
}

/** Stops the servers afterward, so that they finish their pending writes. */
export async function withServers<T>(work: (servers: InProcessCluster) => Promise<T>): Promise<T> {
  const servers = new InProcessCluster()
  try {
    return await work(servers)
  } finally {
    await servers.close()
  }
}

/** Starts main, eu and us on one store. */
export async function startServers(servers: InProcessCluster, variables: Record<string, string>) {
  const events: SessionEvent[] = []
  const options = { onSessionEvent: (event: SessionEvent) => events.push(event) }
  const common = {
    SESSION_TTL_SECONDS: '3600',
    MATCH_QUEUES: QUEUES,
    ...variables,
  }
  const main = (await servers.addServer(common, options)).url
  const startRegion = async (region: string) =>
    (await servers.addServer({ ...common, REGION: region, MAIN_SERVER_URL: main }, options)).url
  const [eu, us] = [await startRegion('eu'), await startRegion('us')]
  await waitForRegions(main, ['eu', 'us'])
  return { main, eu, us, events }
}

type Cluster = Awaited<ReturnType<typeof startServers>>

const ticketPath = (userId: string) => `/game/players/${userId}/ticket`

/**
 * Creates a user with a score, an ended session, an active session, and a ticket that waits with a party. Both
 * sessions relocate and send a heartbeat.
 */
export async function createUser({ main }: Cluster, userId: string): Promise<TestUser> {
  const play = async (key: string): Promise<string> => {
    const start = request(main).post('/game/start').set('idempotency-key', key)
    const { session_id: id } = (await start.send({ user_id: userId, region: 'eu' }).expect(201)).body
    await request(main).post(`/game/sessions/${id}/relocate`).send({ region: 'us' }).expect(200)
    await request(main).post(`/game/sessions/${id}/heartbeat`).expect(200)
    return id
  }
  const endedId = await play('first')
  await request(main).post('/game/exit').send({ session_id: endedId }).expect(200)
  const activeId = await play('second')
  const player = {
    score: 1,
    metadata: { name: userId },
    protected_metadata: { email: `${userId}@example.com` },
  }
  await request(main).put(`/game/players/${userId}`).send(player).expect(200)
  const party = [userId, randomUUID()]
  const ticket = { queue: 'doubles', pool: randomUUID(), party }
  for (const member of party) await request(main).put(ticketPath(member)).send(ticket).expect(201)
  return { userId, activeId, ids: [userId, endedId, activeId] }
}

/** Erases the user through main, while the user keeps saving scores through a live feed on another server. */
export async function eraseWhilePlaying({ main, us, events }: Cluster, user: TestUser): Promise<void> {
  const feed = new FeedClient(us, user.activeId)
  await feed.next('session')
  let write = 0
  const saveScore = () => feed.sendJson({ type: 'score', score: ++write, write })
  const timer = setInterval(saveScore, SCORE_INTERVAL_MS)
  try {
    await feed.next('saved')
    await request(main).delete(`/api/users/${user.userId}`).expect(204)
    expect(await feed.ended).toMatch(/^1000 /)
  } finally {
    clearInterval(timer)
  }
  expect(feed.messages.findLast(({ type }) => type === 'session')).toMatchObject({ status: 'exited' })
  const ends = events.filter(({ type, session }) => type === 'ended' && session.sessionId === user.activeId)
  expect(ends).toHaveLength(1)
}

/** Erases a new user during a match, then erases the user's next ticket too. Returns the user ID. */
export async function eraseDuringMatch({ main, eu, us }: Cluster): Promise<string> {
  const [userId, opponentId] = [randomUUID(), randomUUID()]
  const play = (url: string, id: string) =>
    request(url).put(ticketPath(id)).send({ queue: 'duel', pool: opponentId }).expect(201)
  const readTicket = async (url: string, id: string) => (await request(url).get(ticketPath(id))).body
  await Promise.all([play(eu, userId), play(us, opponentId)])
  const erased = await eventually('the match has started', async () => {
    const [ticket] = await Promise.all([readTicket(eu, userId), readTicket(us, opponentId)])
    return ticket.status === 'matched' ? ticket : undefined
  })

  await request(main).delete(`/api/users/${userId}`).expect(204)
  await request(eu).get(ticketPath(userId)).expect(404)
  expect((await readTicket(us, opponentId)).match).toMatchObject({ status: 'running', left: [userId] })

  const { body: recreated } = await play(us, userId)
  expect(recreated).toMatchObject({ number: 1, status: 'waiting' })
  expect(recreated.version).toBeGreaterThan(erased.version)
  await request(eu).delete(`/api/users/${userId}`).expect(204)
  return userId
}
