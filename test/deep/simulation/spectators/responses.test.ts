import { randomUUID } from 'node:crypto'
import { describe, expect, it } from '@jest/globals'
import { spectatedMatchResponse } from '#src/backend/schemas/spectator.ts'
import { silentLogger } from '#src/base/logger-port.ts'
import { directRules } from '#support/direct-rules.ts'
import { manualRuntime } from '#support/manual-runtime.ts'
import { memoryMatchmaking, testQueues } from '#support/memory-matches.ts'
import { guestToken } from '#support/backend/match-fixture.ts'
import { createCluster } from '#support/backend/match-cluster.ts'
import { never, RULES, spectatedLobby, spectatedMatch, unavailable } from './fixture.ts'

const NOT_FOUND = { status: 404, body: { code: 'match_not_found' } }

describe('what a spectator sees', () => {
  it('[MATCH-780] follows a lobby to its result, without the code, ticket data or hidden state', async () => {
    const { code, start, move, watch, advance } = await spectatedLobby()
    const bodies = [(await watch()).body]
    for (const act of [start, () => move({ result: 'draw' })]) {
      await act()
      await advance(1_000)
      bodies.push((await watch()).body)
    }

    expect(bodies.map((body) => spectatedMatchResponse.parse(body))).toMatchObject([
      {
        status: 'lobby',
        state: null,
        profiles: [{ profile: { name: 'ann' } }, { profile: { name: 'bob' } }],
      },
      { status: 'running', state: { last: 'start' }, teams: [['ann'], ['bob']] },
      { status: 'ended', state: { last: { result: 'draw' } }, end_reason: 'finished', result: 'draw' },
    ])
    expect(JSON.stringify(bodies)).not.toMatch(new RegExp(`${code}|hidden|secret|token`, 'i'))
  })

  it('[MATCH-862] names the rematch once a player has offered it', async () => {
    const { id, move, watch, send, advance } = await spectatedMatch()
    await move({ result: 'draw' })
    expect((await watch()).body).not.toHaveProperty('rematch_id')

    const offer = await send(guestToken('ann'), 'PUT /game/players/ann/ticket', { rematch_of: id })
    await advance(1_000)
    expect(spectatedMatchResponse.parse((await watch()).body).rematch_id).toBe(offer.body.match.match_id)
  })

  it('[MATCH-780] needs a token and a match', async () => {
    const { path, send, poll } = await spectatedLobby()
    expect((await send(undefined, `GET ${path}/public`)).status).toBe(401)
    expect(await poll(randomUUID())).toBe('match_not_found')
  })

  it.each(['closed', 'shared'])(
    '[MATCH-780] hides a match of the queue %s, which has no spectate',
    async (queue) => {
      const { start, watch, advance } = await spectatedLobby(queue)
      expect(await watch()).toMatchObject(NOT_FOUND)

      await start()
      await advance(1_000)
      expect(await watch()).toMatchObject(NOT_FOUND)
    },
  )

  it('[MATCH-780] hides a void match', async () => {
    const rules = directRules({ ...RULES, reduce: () => ({ error: 'No.' }), spectate: () => 1 })
    const { main, faults, memory, play } = createCluster({ rules })
    let voidId = ''
    faults.store.compareAndSet = (table, key, version, row, deadline) => {
      if (JSON.parse(row.data).status === 'void') voidId = key
      return memory.compareAndSet(table, key, version, row, deadline)
    }
    await play('ann', 'bob')

    expect(voidId).not.toBe('')
    await expect(main.appDeps.spectators.poll(voidId, () => {})).rejects.toMatchObject(NOT_FOUND.body)
  })

  it('[MATCH-780] sees the end of a deserted lobby before it is stored', async () => {
    const { runtime, advance } = manualRuntime()
    const queues = testQueues({ rules: directRules({ ...RULES, spectate: () => 1 }) })
    const { tickets, spectators } = memoryMatchmaking(runtime, { queues }).appDeps
    const request = { queue: 'duel', lobby: 'new', skill: 0, pool: '', latenciesMs: { eu: 1 } }
    const context = { requestId: 'test', deadline: runtime.deadline(5_000), log: silentLogger }
    const { matchId = '' } = (await tickets.create({ userId: 'ann', request }, context)).ticket
    const poll = async () => JSON.parse((await spectators.poll(matchId, () => {})).detailsJson)

    await advance(30 * 60_000)
    expect(await poll()).toMatchObject({ version: 1, status: 'lobby' })
    await advance(60_000)
    expect(await poll()).toMatchObject({ version: 1, status: 'ended', end_reason: 'expired' })
  })

  it('[MATCH-780] ignores a replica that is behind', async () => {
    const { id, store, memory, runtime, move, watch, advance } = await spectatedMatch()
    const oldRow = await memory.read('matches', id, 'local', runtime.deadline(1))
    await move('e4')
    await watch()

    store.read.mockResolvedValue(oldRow)
    await advance(1_000)
    expect((await watch()).body.state).toEqual({ last: 'e4' })
  })
})

describe('a spectate function with a bug', () => {
  it.each([
    ['throws', 1_000],
    ['is huge', 1_000],
    ['loops', 10_000],
  ])('[MATCH-782] fails one state if it %s', async (bug, recoveryMs) => {
    const { move, watch, advance, spectate, lines } = await spectatedMatch()
    await move({ bug })
    lines.length = 0

    for (let second = 0; second < 3; second++) {
      const response = await watch()
      expect(response).toMatchObject({ status: 500, body: { code: 'rules_failed' } })
      expect(JSON.stringify(response)).not.toContain('hidden')
      await advance(1_000)
    }
    expect(spectate).toHaveBeenCalledTimes(1)
    expect(lines.filter(({ level }) => level !== 'debug')).toMatchObject([{ step: 'spectate' }])

    expect((await move('e4')).body.state.last).toBe('e4')
    await watch()
    await advance(recoveryMs)
    expect((await watch()).body.state).toEqual({ last: 'e4' })
  })

  it('[MATCH-782] does not hide the result', async () => {
    const { move, watch } = await spectatedMatch()
    await move({ bug: 'throws', result: 'draw' })

    const { body } = await watch()
    expect([body.result, body.state]).toEqual(['draw', undefined])
  })

  it('[MATCH-782] throttles only spectators if it loops in many matches', async () => {
    const { openLobby, move } = await spectatedMatch()
    const statuses = []
    for (let index = 0; index < 5; index++) {
      const match = await openLobby(`host-${index}`, `guest-${index}`)
      await match.start()
      await match.move({ bug: 'loops' })
      statuses.push((await match.watch(`fan-${index}`)).status)
    }

    expect(statuses).toEqual([500, 500, 429, 429, 429])
    expect(await move('e4')).toMatchObject({ status: 200, body: { state: { last: 'e4' } } })
  })
})

describe("a spectator's clock", () => {
  it('[MATCH-784] advances between two reads', async () => {
    const { watch, advance } = await spectatedMatch()
    const before = (await watch()).body.now_ms
    await advance(700)
    expect((await watch()).body.now_ms).toBe(before + 700)
  })

  it.each([
    ['fails', unavailable],
    ['stalls', never],
  ])('[MATCH-784] stands still while the store %s for 20 s', async (_fault, call) => {
    const { store, memory, move, watch, advance } = await spectatedMatch()
    const before = (await watch()).body.now_ms
    store.read.mockImplementation(call)
    store.check.mockImplementation(call)

    for (let second = 0; second < 20; second++) {
      const [{ status, body }] = await Promise.all([watch(), advance(1_000)])
      expect(status).toBe(200)
      expect(body.now_ms - before).toBeLessThanOrEqual(second < 3 ? 3_000 : 0)
    }

    store.read.mockImplementation(memory.read.bind(memory))
    store.check.mockImplementation(memory.check.bind(memory))
    await advance(8_000)
    const played = await move('e4')
    expect((await watch()).body).toMatchObject({ state: { last: 'e4' }, now_ms: played.body.now_ms })
  })

  it('[MATCH-784] is not served by a server that alone has lost the store', async () => {
    const { main, faults, play, advance } = createCluster({
      rules: directRules({ ...RULES, spectate: () => 1 }),
    })
    const { matchId } = await play('ann', 'bob')
    const poll = () => main.appDeps.spectators.poll(matchId, () => {})
    await poll()

    Object.assign(faults.store, { read: unavailable, check: unavailable })
    faults.problem = 'store'
    await advance(7_000)
    await expect(poll()).rejects.toThrow('the store is down')
  })
})
