import { describe, expect, it, jest } from '@jest/globals'
import type { Rules } from '#src/backend/index.ts'
import type { Match } from '#src/backend/matches/match.ts'
import type { Queue } from '#src/backend/matchmaking/queue.ts'
import { currentMembers } from '#src/backend/matches/roster.ts'
import { directRules } from '#support/direct-rules.ts'
import * as secretRules from '#support/secret-rules.ts'
import { createCluster, player } from '#support/backend/match-cluster.ts'

const stateOf = ({ stateJson }: Match): secretRules.State => JSON.parse(stateJson)

/** `failures` replaces the outcome of each type of event that it names. */
function withRules(queue: Partial<Queue> = {}) {
  const failures: Record<string, () => unknown> = {}
  const reduce = jest.fn<Rules['reduce']>((state, event, context) =>
    failures[event.type]
      ? (failures[event.type]?.() as never)
      : secretRules.reduce(state as never, event, context),
  )
  const view = jest.fn(secretRules.view)
  return { ...createCluster({ rules: directRules({ reduce, view }), ...queue }), failures, reduce, view }
}

async function startMatch(queue: Partial<Queue> = {}) {
  const cluster = withRules(queue)
  const match = await cluster.play('ann', 'bob')
  const events = async () => stateOf(await match.get()).events
  const setTimer = (inMs: number) =>
    match.move('ann', { outcome: { timerAtMs: cluster.runtime.wallNowMs() + inMs } })
  return { ...cluster, match, events, setTimer }
}

function fail(): never {
  throw new Error('a bug in the rules')
}

describe('a move', () => {
  it('[RULES-1] costs one read and one conditional write', async () => {
    const { match, faults } = await startMatch()
    const [read, write] = [jest.spyOn(faults.store, 'read'), jest.spyOn(faults.store, 'compareAndSet')]
    await match.move('ann', 1)
    expect([read.mock.calls.map((call) => call[2]), write.mock.calls.length]).toEqual([['local'], 1])
  })

  it('[RULES-1] applies to the current state, once per player and update ID, even after the end', async () => {
    const { match, events } = await startMatch()
    await Promise.all([
      match.move('ann', 1, 'same'),
      match.move('bob', 1, 'same'),
      match.move('ann', 1, 'same'),
    ])
    await match.move('bob', { outcome: { result: 'bob wins' } })
    expect(await match.move('ann', 1, 'same')).toMatchObject({ status: 'ended', resultJson: '"bob wins"' })
    await expect(match.move('ann', 1, 'other')).rejects.toMatchObject({ code: 'match_ended' })
    expect(await events()).toEqual(['start', 'move ann', 'move bob', 'move bob'])
  })

  it('[RULES-1] is rejected if it is too old to rule out a retry', async () => {
    const { match, advance } = await startMatch()
    for (let count = 0; count < 6; count++)
      await match.move('ann', 1, `id ${count}`, count + 1).then(() => advance(200))
    await expect(match.move('ann', 1, 'id 0', 1)).rejects.toMatchObject({
      code: 'version_too_old',
      current: { userId: 'ann' },
    })
    expect(await match.move('ann', 1, 'id 1', 2)).toMatchObject({ stateVersion: 7 })
    expect(await match.move('bob', 1, 'id', 0)).toMatchObject({ stateVersion: 8 })
  })

  it('[RULES-1] draws the same random numbers on every attempt, and others in another version or match', async () => {
    const { match, reduce, play } = await startMatch()
    const draws: string[] = []
    const other = await play('cat', 'dan')
    reduce.mockImplementation((state, event, { random }) => {
      draws.push(`${random()} ${random()}`)
      return event.type === 'move' && event.move === 'illegal' ? { error: 'No.' } : { state }
    })
    await match.move('ann', 'illegal').catch(() => {})
    await match.move('ann', 1)
    expect(new Set(draws).size).toBe(1)
    await match.move('ann', 1)
    await other.move('cat', 1)
    expect(new Set(draws.flatMap((pair) => pair.split(' '))).size).toBe(6)
  })

  it('[RULES-5] does not count if it is illegal, and each member can make five per second', async () => {
    const { match, advance } = await startMatch()
    for (let count = 0; count < 10; count++)
      await expect(match.move('ann', 'illegal')).rejects.toMatchObject({
        code: 'illegal_move',
        message: 'That move is illegal.',
      })
    for (let count = 0; count < 5; count++) await match.move('ann', 1)
    await expect(match.move('ann', 1)).rejects.toMatchObject({ code: 'rate_limited', limit: 'player_moves' })
    await advance(500)
    for (let count = 0; count < 5; count++) await match.move('bob', 1)
    await expect(match.move('bob', 1)).rejects.toMatchObject({ code: 'rate_limited' })
  })

  it('[RULES-2] is a player’s only way to change the match', async () => {
    const { match } = await startMatch()
    const ann = player('ann')
    for (const write of [
      match.update(ann, { stateVersion: 0, state: 1 }),
      match.end(ann, 1),
      match.backfill(ann),
    ])
      await expect(write).rejects.toMatchObject({ code: 'forbidden' })
  })

  it.each([
    ['throws', fail],
    ['returns nothing', () => undefined],
    ['returns a promise that rejects', async () => fail()],
    ['returns 1 MB', () => ({ state: 'x'.repeat(1_000_000) })],
    ['returns a result of 1 MB', () => ({ state: 1, result: 'x'.repeat(1_000_000) })],
    ['returns a BigInt', () => ({ state: 1n })],
    ['returns a function', () => ({ state: fail })],
    ['misspells a field', () => ({ state: 1, timerAt: 5 })],
    ['returns NaN as the time', () => ({ state: 1, timerAtMs: Number.NaN })],
  ])('[RULES-4] changes nothing and is logged once if reduce %s', async (_what, failure) => {
    const { match, failures, errors } = await startMatch()
    const before = await match.get()
    failures['move'] = failure
    for (const _ of [1, 2]) await expect(match.move('ann', 1)).rejects.toMatchObject({ code: 'rules_failed' })
    expect(await match.get()).toEqual(before)
    expect(errors).toMatchObject([{ match_id: match.matchId, step: 'move' }])
  })
})

describe('a timer', () => {
  it('[RULES-3] fires once, within a second, even if two servers poll the match', async () => {
    const { connect, connectToMain, advance, setTimer, match } = await startMatch()
    const feeds = [connect('ann'), connectToMain('bob')]
    await setTimer(4_100)
    await match.move('bob', 1)
    const events = () => feeds.map((feed) => Object(feed.latest()).match.state.events.at(-1))
    await advance(4_099)
    expect(events()).toEqual(['move bob', 'move bob'])
    await advance(600)
    expect(events()).toEqual(['timer', 'timer'])
    await advance(10_000)
    expect((await match.get()).stateVersion).toBe(4)
  })

  it('[RULES-3] fires before the next move if nobody is connected, unless it was canceled', async () => {
    const { advance, setTimer, match, events } = await startMatch()
    await advance(11_000)
    await setTimer(1_000)
    await advance(5_000)
    await match.move('bob', 1)
    await setTimer(1_000)
    await match.move('bob', { outcome: { timerAtMs: null } })
    await advance(5_000)
    expect(await events()).toEqual(['start', 'move ann', 'timer', 'move bob', 'move ann', 'move bob'])
  })

  it('[RULES-3] cannot be postponed by frequent moves, or stalled by a clock jump', async () => {
    const { advance, setClock, runtime, match, events } = await startMatch()
    const outcome = { timerAtMs: runtime.wallNowMs() + 100 }
    for (const userId of ['ann', 'bob', 'ann']) await match.move(userId, { outcome }).then(() => advance(40))
    expect((await events()).at(-1)).toBe('timer')

    // A jump looks like a freeze, so the match time pauses briefly instead of jumping.
    const timerAtMs = runtime.wallNowMs() + 15_000
    setClock(600_000)
    await match.move('ann', { outcome: { timerAtMs } })
    await advance(15_000)
    expect((await events()).at(-1)).toBe('move ann')
    await advance(7_000)
    expect((await events()).at(-1)).toBe('timer')
  })

  it('[RULES-4] that fails is retried with backoff, and does not block moves', async () => {
    const { advance, setTimer, connect, match, failures, events } = await startMatch()
    connect('ann')
    await advance(6_000)
    const timer = (failures['timer'] = jest.fn(fail))
    await setTimer(1_000)
    await advance(20_000)
    expect(timer).toHaveBeenCalledTimes(2)
    await match.move('bob', 1)
    delete failures['timer']
    await advance(11_000)
    expect(await events()).toEqual(['start', 'move ann', 'move bob', 'timer'])
  })
})

describe('the roster', () => {
  it('[RULES-2] sends join and leave events, but none for a removal, and a player who left gets no state', async () => {
    const { match, connect, put, advance, events, reduce } = await startMatch()
    const [ann, bob] = [connect('ann'), connect('bob')]
    await match.move('ann', { outcome: { remove: ['bob', 'stranger'], backfill: true } })
    await put('cat', 1, { skill: 7, dataJson: '{"hat":1}' })
    await advance(1_000)
    expect(reduce.mock.lastCall?.[2].players.at(-1)).toEqual({
      userId: 'cat',
      team: expect.any(Number),
      skill: 7,
      data: { hat: 1 },
      profile: null,
      ready: true,
    })
    await match.leave('cat')
    expect(await events()).toEqual(['start', 'move ann', 'join cat', 'leave cat'])
    expect(ann.latest()).toHaveProperty('match.state.secret')
    expect(bob.latest()).toMatchObject({ match: { removed: true } })
    expect(bob.latest()).not.toHaveProperty('match.state')
  })

  it('[MATCH-96] does not penalize a player whom the rules eliminate', async () => {
    const { match, put } = await startMatch()
    expect(await match.move('ann', { outcome: { remove: ['bob'], result: null } })).toMatchObject({
      status: 'running',
    })
    expect(await put('bob')).toMatchObject({ status: 'waiting' })
  })

  it('[RULES-4] lets players leave if the rules fail', async () => {
    const { match, failures } = await startMatch()
    failures['leave'] = fail
    await match.leave('ann')
    expect(await match.leave('bob')).toMatchObject({
      status: 'ended',
      endReason: 'abandoned',
      stateVersion: 1,
    })
  })

  it('[RULES-4] keeps backfill open if a join fails, and the ticket finds another match', async () => {
    const { match, connect, put, get, advance, failures } = await startMatch({ backfill: true })
    connect('ann')
    failures['join'] = fail
    await match.leave('bob')
    await put('cat')
    await advance(4_000)
    await put('dan')
    await advance(3_000)
    expect(await match.get()).toMatchObject({ backfill: true })
    expect(currentMembers((await get('cat')).match as Match)).toMatchObject([
      { userId: 'cat' },
      { userId: 'dan' },
    ])
  })
})

it('[RULES-4] a start that fails returns its tickets to the queue or leaves its lobby open, and the queue continues', async () => {
  const { play, lobby: createLobby, get, advance, failures } = withRules()
  failures['start'] = fail
  await play('ann', 'bob')
  expect((await get('ann')).status).toBe('waiting')
  const lobby = await createLobby('cat', 'dan')
  await expect(lobby.start('cat')).rejects.toMatchObject({ code: 'rules_failed' })
  delete failures['start']
  expect(stateOf(await lobby.start('cat')).events).toEqual(['start'])
  await advance(3_000)
  expect((await get('ann')).status).toBe('matched')
})

it('[RULES-2] a failing view or a missing module reveals nothing', async () => {
  const { match, view, connect, advance } = await startMatch()
  view.mockImplementation(fail)
  const feed = connect('ann')
  await advance(1)
  expect(feed.latest()).toHaveProperty('match.status', 'running')
  expect(feed.latest()).not.toHaveProperty('match.state')
  expect(createCluster().main.appDeps.viewer.state(await match.get(), 'ann')).toBeUndefined()
})
