import { describe, expect, it, jest } from '@jest/globals'
import type { MatchStore, MatchTable } from '#src/backend/matches/ports.ts'
import { manualRuntime } from '#support/manual-runtime.ts'
import { memoryMatchStore } from '#support/memory-matches.ts'
import { ALICE, BOB, OPERATOR } from '#support/backend/match-fixture.ts'
import { asyncCluster, MINUTE_MS, seated } from './matches/async/fixture.ts'
import { olderServer } from './older-server.ts'

const deadline = manualRuntime().runtime.deadline(1_000)
const UNSUPPORTED = {
  status: 503,
  code: 'match_unsupported',
  detail: expect.stringContaining('upgrade this server'),
}

/** Changes a row as a newer server would. */
async function rewrite(store: MatchStore, table: MatchTable, key: string, fields: object): Promise<void> {
  const { version = 0, data = '' } = (await store.read(table, key, 'serial', deadline)) ?? {}
  const row = { version: version + 1, data: JSON.stringify({ ...JSON.parse(data), ...fields }) }
  await store.compareAndSet(table, key, version, row, deadline)
}

/** Alice and bob are in a match whose rules give each of them a secret. */
async function startMatch() {
  const memory = memoryMatchStore()
  const store = { ...memory, read: jest.fn<MatchStore['read']>((...args) => memory.read(...args)) }
  const server = olderServer({ store })
  const { send } = server
  const { body } = await send(ALICE, 'PUT /game/players/alice/ticket', { queue: 'secrets', lobby: 'new' })
  const { match_id: matchId, code } = body.match
  const path = `/game/matches/${matchId}`
  await send(BOB, 'PUT /game/players/bob/ticket', { lobby: code })
  await send(ALICE, `POST ${path}/start`, {})

  const readRows = () =>
    Promise.all([
      memory.read('matches', matchId, 'serial', deadline),
      memory.read('tickets', 'alice', 'serial', deadline),
    ])
  const change = (fields: object) => rewrite(memory, 'matches', matchId, fields)
  return { ...server, store, matchId, code, path, readRows, change }
}

describe('a match that a newer version wrote', () => {
  it.each([
    ['status', { status: 'paused' }],
    ['mode', { mode: 'lockstep' }],
    ['mode after its end', { status: 'ended', mode: 'lockstep', hasRules: false }],
    ['allocation step', { status: 'placing', wait: { step: 'migrating' } }],
  ])('[UPG-2] is neither revealed nor changed if it has an unknown %s', async (_what, fields) => {
    const { send, path, code, change, readRows } = await startMatch()
    await change(fields)
    const before = await readRows()

    const requests: Parameters<typeof send>[] = [
      [ALICE, `POST ${path}/moves`, { state_version: 1, move: 1 }],
      [ALICE, `GET ${path}`],
      [ALICE, `GET ${path}/log`],
      [ALICE, `GET ${path}/public`],
      [ALICE, `PUT ${path}/state`, { state_version: 1, state: 1 }],
      [ALICE, `PUT ${path}/backfill`, { open: true }],
      [ALICE, `PUT ${path}/lobby`, { ready: true }],
      [ALICE, `POST ${path}/start`, {}],
      [ALICE, `POST ${path}/leave`, {}],
      [ALICE, `POST ${path}/unreachable`, { epoch: 1 }],
      [ALICE, 'GET /game/players/alice/ticket'],
      [ALICE, 'PUT /game/players/alice/ticket', { queue: 'duel' }],
      [ALICE, 'DELETE /game/players/alice/ticket'],
      [OPERATOR, 'PUT /game/players/carol/ticket', { lobby: code }],
      [OPERATOR, `GET ${path}`],
      [OPERATOR, `POST ${path}/end`, {}],
      [OPERATOR, 'DELETE /api/users/alice'],
    ]
    for (const request of requests) {
      const { body, text } = await send(...request)
      expect({ request: request[1], ...body }).toMatchObject({ request: request[1], ...UNSUPPORTED })
      expect(text).not.toContain('secret')
    }
    expect(await readRows()).toEqual(before)
    expect((await send(OPERATOR, 'GET /metrics')).text).toMatch(/gamemesh_discarded_total\{kind="match"/)
  })

  it('[UPG-3] keeps its sockets open, is retried slowly, and resumes once it is readable', async () => {
    const { connect, send, advance, store, matchId, change, readRows } = await startMatch()
    const alice = await connect('alice')
    // By then, the server has forgotten bob's ticket, and must read it for his socket.
    await advance(15_000)
    await change({ status: 'paused' })
    const before = await readRows()
    const bob = await connect('bob')
    alice.messages.length = 0

    alice.say({ type: 'move', match_id: matchId, update_id: 'one', state_version: 1, move: 1 })
    await advance(100)
    expect(alice.messages.splice(0)).toMatchObject([{ type: 'move_failed', problem: UNSUPPORTED }])

    store.read.mockClear()
    await advance(MINUTE_MS)
    expect(store.read.mock.calls.filter(([table]) => table === 'matches').length).toBeLessThan(90)
    expect(await readRows()).toEqual(before)
    expect([alice.closed, bob.closed]).toEqual([undefined, undefined])
    expect([...alice.take('clock'), ...bob.take('ticket')]).toEqual([])
    expect((await send(OPERATOR, 'GET /ready')).status).toBe(200)

    await change({ status: 'running' })
    await advance(30_000)
    expect(bob.take('ticket')).toMatchObject([{ match: { status: 'running' } }])
    alice.say({ type: 'move', match_id: matchId, update_id: 'one', state_version: 1, move: 1 })
    await advance(100)
    expect(alice.take('move_applied')).toHaveLength(1)
  })

  it('[BAD-4] releases its players when it expires', async () => {
    const { send, advance, nowMs, change } = await startMatch()
    await change({ status: 'paused', expiresAtMs: nowMs() + 10_000 })
    const play = () => send(ALICE, 'PUT /game/players/alice/ticket', { queue: 'duel' })
    expect((await play()).body).toMatchObject(UNSUPPORTED)

    await advance(10_000)
    expect((await play()).body).toMatchObject({ status: 'waiting', number: 2 })
  })

  it('[UPG-2] is not accepted from another server', async () => {
    const { connect, advance, meshEvents, readRows } = await startMatch()
    const alice = await connect('alice')
    const [{ version = 0, data = '' } = {}] = await readRows()
    const end = { status: 'ended', endedAtMs: 0, endReason: 'finished', resultJson: '1', hasRules: false }
    const row = { ...JSON.parse(data), ...end, mode: 'lockstep', version: version + 10 }
    alice.messages.length = 0

    meshEvents().onMessage('matches', JSON.stringify({ rows: [row], versions: [] }))
    await advance(0)
    expect(alice.messages).toEqual([])
  })

  it('[UPG-6] passes on an unknown end reason, and hides its state unless it had no rules', async () => {
    const { send, path, change } = await startMatch()
    await send(OPERATOR, `POST ${path}/end`, {})
    await change({ endReason: 'forfeited', hasRules: undefined })

    const { body } = await send(ALICE, `GET ${path}`)
    expect(body.end_reason).toBe('forfeited')
    expect(body.state).toEqual({ events: ['start'], secret: expect.any(Number) })
  })
})

it('[UPG-2] a ticket with an unknown status is neither revealed nor replaced', async () => {
  const { send, store, readRows } = await startMatch()
  await rewrite(store, 'tickets', 'alice', { closed: 'banned' })
  const before = await readRows()

  expect((await send(ALICE, 'GET /game/players/alice/ticket')).body).toMatchObject(UNSUPPORTED)
  expect((await send(ALICE, 'PUT /game/players/alice/ticket', { queue: 'duel' })).body).toMatchObject(
    UNSUPPORTED,
  )
  expect((await send(OPERATOR, 'DELETE /api/users/alice')).body).toMatchObject(UNSUPPORTED)
  expect(await readRows()).toEqual(before)
  expect((await send(OPERATOR, 'GET /metrics')).text).toMatch(/gamemesh_discarded_total\{kind="ticket"/)
})

/** Starts enough matches that some of them share the shard of any other match. */
async function expectOtherDeadlinesToFire({ lobby, skipAndSweep }: Awaited<ReturnType<typeof asyncCluster>>) {
  const others = []
  for (let index = 0; index < 12; index++) others.push(await lobby(`host${index}`, `guest${index}`))
  for (const [index, other] of others.entries()) await other.move(`host${index}`, { delayMs: 60_000 })
  await skipAndSweep(30_000)
  await skipAndSweep(30_000)
  for (const other of others) expect(await other.row()).toMatchObject({ status: 'ended' })
}

describe('a damaged row', () => {
  async function damage(store: MatchStore, table: MatchTable, key: string): Promise<void> {
    const { version = 0 } = (await store.read(table, key, 'serial', deadline)) ?? {}
    await store.compareAndSet(table, key, version, { version: version + 1, data: '{"damag' }, deadline)
  }

  it("[BAD-1] does not block its pool, if it names the pool's waiting lobby", async () => {
    const { playAlone, memory } = await asyncCluster()
    const { ticket } = await playAlone('ann')
    await damage(memory, 'match_values', `lobby ${ticket.request?.queue} `)

    expect(seated((await playAlone('bob')).match)).toEqual(['bob'])
  })

  it.each([
    ['is not JSON', damage],
    ['makes the server throw', (store, table, key) => rewrite(store, table, key, { clock: null })],
  ] satisfies [string, typeof damage][])(
    '[BAD-1] delays no other deadline, if it is a match that %s',
    async (_what, spoil) => {
      const cluster = await asyncCluster()
      const { lobby, memory } = cluster
      const damaged = await lobby('ann', 'bob')
      await damaged.move('ann', { delayMs: 20_000 })
      await spoil(memory, 'matches', damaged.matchId)

      await expectOtherDeadlinesToFire(cluster)
    },
  )
})

describe('an asynchronous match that a newer version wrote', () => {
  it("[UPG-4] is omitted from its player's list, but stays in the history", async () => {
    const { lobby, listIds, memory } = await asyncCluster()
    const [first, second] = [await lobby('ann', 'bob'), await lobby('ann', 'cat')]
    await rewrite(memory, 'matches', first.matchId, { mode: 'lockstep' })

    const third = await lobby('ann', 'dan')
    expect(await listIds('ann')).toEqual([third.matchId, second.matchId])

    await rewrite(memory, 'matches', first.matchId, { mode: 'rules' })
    expect(await listIds('ann')).toEqual([third.matchId, second.matchId, first.matchId])
  })

  it('[UPG-4] does not block the pool whose waiting lobby it was', async () => {
    const { playAlone, memory } = await asyncCluster()
    const { ticket } = await playAlone('ann')
    await rewrite(memory, 'matches', ticket.matchId ?? '', { status: 'running', mode: 'lockstep' })

    expect(seated((await playAlone('bob')).match)).toEqual(['bob'])
  })

  it('[UPG-5] keeps its deadline for a server that can read it, and delays no other deadline', async () => {
    const cluster = await asyncCluster()
    const { lobby, memory, skipAndSweep } = cluster
    const unsupported = await lobby('ann', 'bob')
    await unsupported.move('ann', { delayMs: 20_000 })
    await rewrite(memory, 'matches', unsupported.matchId, { mode: 'lockstep' })
    const before = await unsupported.row()

    await expectOtherDeadlinesToFire(cluster)
    expect(await unsupported.row()).toEqual(before)

    await rewrite(memory, 'matches', unsupported.matchId, { mode: 'rules' })
    await skipAndSweep(3 * MINUTE_MS)
    expect(await unsupported.row()).toMatchObject({ status: 'ended', resultJson: '"timeout"' })
  })
})
