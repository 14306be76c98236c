import { describe, expect, it } from '@jest/globals'
import { MESSAGE_TOPICS } from '#src/backend/regions/discovery/mesh-port.ts'
import { NewerCluster, UNKNOWN_FIELD } from './newer-cluster.ts'

/** Enough for a batch and a few hops, but much shorter than the interval of any poll. */
const DELIVERY_MS = 300
/** The next poll is far off once a server has followed something for this long. */
const QUIET_MS = 3_000

/** Starts a session through main, and opens its socket on the regional server. */
async function connectPlayer(cluster: NewerCluster, id: string, region: string) {
  const start = await cluster.request('main', 'POST /game/start', { user_id: id, region })
  expect(start).toMatchObject({ status: 201, body: { region, [UNKNOWN_FIELD]: 'yes' } })

  const sessionPath = `/game/sessions/${start.body.session_id}`
  const socket = await cluster.connect(region, `${sessionPath}/live`)
  const request = (line: string, body?: object) => cluster.request(region, line, body)
  return {
    ...socket,
    id,
    sessionPath,
    request,
    enter: (queue: string) => request(`PUT /game/players/${id}/ticket`, { queue, latencies_ms: { eu: 20 } }),
    move: (matchId: string, updateId: string, move: unknown = 1) =>
      request(`POST /game/matches/${matchId}/moves`, {
        user_id: id,
        move,
        update_id: updateId,
        state_version: 0,
      }),
  }
}

type Player = Awaited<ReturnType<typeof connectPlayer>>

/** Returns the messages that an action causes on a player's socket, before any poll could. */
async function pushed(cluster: NewerCluster, player: Player, action: () => Promise<unknown>) {
  await cluster.advance(QUIET_MS)
  player.received()
  await action()
  await cluster.advance(DELIVERY_MS)
  return player.received()
}

async function startMatch(cluster: NewerCluster, queue: string, players: readonly Player[]): Promise<string> {
  for (const player of players) await player.enter(queue)
  await cluster.advance(1_000)

  const tickets = players.map((player) => player.received().findLast(({ type }) => type === 'ticket'))
  expect(tickets).toMatchObject(players.map(() => ({ status: 'matched' })))
  return tickets[0].match.match_id
}

async function playLiveMatch(cluster: NewerCluster, ann: Player, bob: Player, cid: Player): Promise<void> {
  const matchId = await startMatch(cluster, 'duel', [ann, bob])

  let readsBefore = 0
  const moved = await pushed(cluster, bob, () => {
    readsBefore = cluster.matchReads
    return ann.move(matchId, 'first')
  })
  expect(JSON.stringify(moved)).toContain('move ann')
  expect(cluster.matchReads).toBe(readsBefore)

  // A slow write causes a write notice.
  cluster.matchWriteMs = 700
  await bob.move(matchId, 'slow')
  cluster.matchWriteMs = 0

  await bob.request(`POST /game/matches/${matchId}/leave`, { user_id: bob.id })
  await cluster.advance(QUIET_MS)
  expect(await startMatch(cluster, 'duel', [cid])).toBe(matchId)
  await ann.request(`POST /game/matches/${matchId}/end`, {})
}

async function playAsyncMatch(cluster: NewerCluster, ann: Player, bob: Player): Promise<void> {
  const matchId = await startMatch(cluster, 'letters', [ann, bob])
  await bob.say({ type: 'watch_matches', ids: [matchId] })
  expect(JSON.stringify(await pushed(cluster, bob, () => ann.move(matchId, 'first')))).toContain('move ann')
}

async function runTask(cluster: NewerCluster, ann: Player, cid: Player): Promise<void> {
  const matchId = await startMatch(cluster, 'duel', [ann, cid])
  const moved = await pushed(cluster, cid, () => ann.move(matchId, 'first', { outcome: { task: 'think' } }))
  expect(JSON.stringify(moved)).toContain('answer')
  expect(cluster.sent.get('matches')?.join()).toContain('think')
}

async function watchScores(cluster: NewerCluster, ann: Player, bob: Player, cid: Player): Promise<void> {
  // With this many players, some have their home on each server.
  const ids = Array.from({ length: 9 }, (_, index) => `player-${index}`)
  const save = async (score: number) => {
    for (const id of ids) await ann.request(`PUT /game/players/${id}`, { score, metadata: { level: 1 } })
  }
  await bob.say({ type: 'watch', players: ids })
  await save(1)
  const saved = await pushed(cluster, bob, () => save(2))
  expect(saved.flatMap(({ players = [] }) => players)).toMatchObject(ids.map(() => ({ score: 2 })))

  const removed = await pushed(cluster, bob, () => ann.request('DELETE /game/players/player-0'))
  expect(removed).toMatchObject([{ removed: ['player-0'] }])

  await cid.say({ type: 'watch', players: 'top' })
  const top = await pushed(cluster, cid, () => ann.request('PUT /game/players/best', { score: 99 }))
  expect(top).toContainEqual(expect.objectContaining({ players: [expect.objectContaining({ id: 'best' })] }))
}

async function listLobbies(cluster: NewerCluster): Promise<void> {
  const host = await connectPlayer(cluster, 'dee', 'eu')
  const ticket = { queue: 'duel', lobby: 'new', listed: true }
  const { body } = await host.request('PUT /game/players/dee/ticket', ticket)
  await cluster.advance(QUIET_MS)

  for (const server of ['main', 'eu', 'us']) {
    const list = await cluster.request(server, 'GET /game/lobbies?queue=duel')
    expect(list.body).toEqual({ lobbies: [expect.objectContaining({ code: body.match.code })] })
  }
  expect(cluster.sent.get('lobbies response')).not.toContain('{"isApplied":false}')
}

async function sendChat(cluster: NewerCluster): Promise<void> {
  const eve = await connectPlayer(cluster, 'eve', 'eu')
  const fay = await connectPlayer(cluster, 'fay', 'us')
  const { body } = await eve.request('PUT /game/players/eve/ticket', { queue: 'duel', lobby: 'new' })
  const { match_id: matchId, code } = body.match
  await fay.request('PUT /game/players/fay/ticket', { lobby: code })

  const send = () => eve.request(`POST /game/matches/${matchId}/chat`, { user_id: 'eve', text: 'hi' })
  expect(await pushed(cluster, fay, send)).toEqual([
    { type: 'chat', match_id: matchId, user_id: 'eve', text: 'hi' },
  ])
}

async function relocate(cluster: NewerCluster, bob: Player): Promise<void> {
  const relocation = () => cluster.request('main', `POST ${bob.sessionPath}/relocate`, { region: 'eu' })
  expect(await pushed(cluster, bob, relocation)).toMatchObject([{ type: 'session', region: 'eu' }])
}

async function queryServers(cluster: NewerCluster): Promise<void> {
  const { body: queues } = await cluster.request('us', 'GET /api/queues')
  expect(queues.unresponsive_servers).toEqual([])
  expect(queues.recent_matches).toHaveLength(2)

  const { body: listed } = await cluster.request('main', 'GET /api/regions')
  expect(listed.regions).toMatchObject(['eu', 'us'].map((region) => ({ region, status: 'available' })))

  const page = await cluster.connect('main', '/api/console')
  await page.say({ views: true, stats: true })
  await cluster.advance(QUIET_MS)
  const latest = new Map(page.received().map((message) => [message.type, message]))
  expect(latest.get('store').servers).toHaveLength(3)
  const view = { members: { 'eu:8080': 'alive' } }
  expect(latest.get('views').views).toMatchObject([view, view, view])

  const mesh = cluster.meshes.get('eu')
  expect(await cluster.settle(Promise.resolve(mesh?.queryStoreHealth(['us:8080'])))).toBe(true)
  expect(await cluster.settle(Promise.resolve(mesh?.send('us:8080', 'ping', '', 1_000)))).toBe(true)
}

function expectEveryKindSent({ sent }: NewerCluster): void {
  const requests = [
    ...MESSAGE_TOPICS,
    'lobbies',
    'queues',
    'stats',
    'store',
    'views',
    '/api/regions/register',
    '/game/start',
  ]
  const kinds = [...requests.flatMap((kind) => [kind, `${kind} response`]), 'changes', 'lease', 'metadata']
  expect([...sent.keys()].toSorted()).toEqual(kinds.toSorted())

  const parse = (kind: string) => sent.get(kind)?.map((json) => JSON.parse(json)) ?? []
  for (const kind of ['changes', 'matches', 'queues response', 'stats response']) {
    const lists = parse(kind).flatMap((message) =>
      Object.entries(message).filter(([, list]) => Array.isArray(list)),
    )
    const filled = lists.filter(([, list]) => Object(list).length > 0)
    expect(new Set(filled.map(([name]) => name))).toEqual(new Set(lists.map(([name]) => name)))
  }

  const offers = parse('offers').flat()
  expect(new Set(offers.map(({ offer }) => 'freeSeats' in offer))).toEqual(new Set([true, false]))
  const events = parse('scores').flatMap((message) => message.events)
  expect(new Set(events.map(({ type }) => type))).toEqual(
    new Set(['score', 'writer', 'watcher', 'route', 'floor']),
  )
}

it('[UPG-30] servers work together if every message between them has unknown fields', async () => {
  const cluster = await NewerCluster.start()
  const ann = await connectPlayer(cluster, 'ann', 'eu')
  const bob = await connectPlayer(cluster, 'bob', 'us')
  const cid = await connectPlayer(cluster, 'cid', 'us')

  await playLiveMatch(cluster, ann, bob, cid)
  await playAsyncMatch(cluster, ann, bob)
  await watchScores(cluster, ann, bob, cid)
  await relocate(cluster, bob)
  await queryServers(cluster)
  await runTask(cluster, ann, cid)
  await listLobbies(cluster)
  await sendChat(cluster)

  expect(cluster.discards).toEqual([])
  expect(cluster.lines.filter(({ level }) => level === 'warn' || level === 'error')).toEqual([])
  expectEveryKindSent(cluster)
})

describe('a server that cannot read something', () => {
  const UNREADABLE = { type: 'added_later' }
  const toBytes = (message: unknown) => Buffer.from(JSON.stringify(message))

  it('[UPG-31] discards one entry, and handles the rest of the batch', async () => {
    const cluster = await NewerCluster.start()
    const bob = await connectPlayer(cluster, 'bob', 'us')
    await bob.say({ type: 'watch', players: ['ann'] })
    const peer = await cluster.joinPeer()
    const send = (to: string, topic: string, message: unknown) =>
      cluster.settle(peer.query(topic, toBytes(message), { to: `${to}:8080` }).collect())

    const score = { type: 'score', id: 'ann', state: { score: '7', timestamp: '1' } }
    const scored = await pushed(cluster, bob, () =>
      send('us', 'scores', { from: 'peer', events: [UNREADABLE, score] }),
    )
    expect(scored).toMatchObject([{ players: [{ id: 'ann', score: 7 }] }])

    const changes = toBytes({ removed: [UNREADABLE, ['ann', '2']], added_later: [1] })
    const removed = await pushed(cluster, bob, () => cluster.settle(peer.broadcast('changes', changes)))
    expect(removed).toMatchObject([{ removed: ['ann'] }])

    const lobby = await bob.request('PUT /game/players/bob/ticket', { queue: 'duel', lobby: 'new' })
    const delivery = { matchId: lobby.body.match.match_id, userId: 'ann', text: 'hi', to: ['bob'] }
    const chat = await pushed(cluster, bob, () => send('us', 'chat', { deliveries: [UNREADABLE, delivery] }))
    expect(chat).toMatchObject([{ type: 'chat', text: 'hi' }])

    const request = { queue: 'duel', skill: 0, pool: '', latenciesMs: {} }
    const offer = { userId: 'ann', version: 1, number: 1, createdAtMs: 0, expiresAtMs: 4e12, request }
    await send('main', 'offers', [UNREADABLE, { offer, isWithdrawn: false }])

    const match = { matchId: 'a', version: 1, queue: 'duel', region: 'eu', players: 2, startedAtMs: 1 }
    const matches = ['added_later', 'running'].map((status) => ({ ...match, status }))
    peer.respond('queues', () => toBytes({ matches }))
    const { body } = await cluster.request('main', 'GET /api/queues')
    expect(body.queues[0]).toMatchObject({ queue: 'duel', waiting: 1 })
    expect(body.recent_matches).toMatchObject([{ status: 'running' }])

    expect(cluster.discards.toSorted()).toEqual([
      'eu: change_event',
      'main: change_event',
      'main: offer',
      'main: queue_report',
      'us: change_event',
      'us: chat_message',
      'us: score_event',
    ])
  })

  it('[UPG-31] counts an unknown topic, broadcast or role, and keeps the peer', async () => {
    const cluster = await NewerCluster.start()
    const peer = await cluster.joinPeer()
    const discardsOnMain = () => new Set(cluster.discards.splice(0).filter((line) => line.startsWith('main')))

    const { responses } = await cluster.settle(
      peer.query('added_later', undefined, { to: 'main:8080' }).collect(),
    )
    expect(responses).toMatchObject([{ ok: false }])
    expect(discardsOnMain()).toEqual(new Set(['main: mesh_message']))

    await cluster.settle(peer.broadcast('added_later', toBytes({})))
    await cluster.advance(DELIVERY_MS)
    expect(discardsOnMain()).toEqual(new Set(['main: mesh_message']))

    const lease = JSON.parse(cluster.registryRows.get('eu:8080')?.entry ?? '')
    const descriptor = { ...lease.descriptor, role: 'added_later', region: 'asia' }
    peer.describe({ server: JSON.stringify(descriptor) })
    cluster.registryRows.set('peer', { name: 'peer', entry: JSON.stringify({ ...lease, descriptor }) })
    cluster.registryRows.set('paused eu', { name: 'paused eu', entry: 'yes' })
    await cluster.advance(QUIET_MS)
    expect(discardsOnMain()).toEqual(new Set(['main: server_descriptor', 'main: server_lease']))

    const { body } = await cluster.request('main', 'GET /api/servers')
    expect(body.servers).toMatchObject(Array.from({ length: 4 }, () => ({ status: 'alive' })))
  })
})
