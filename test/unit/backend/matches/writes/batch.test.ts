import { setImmediate as nextTurn } from 'node:timers/promises'
import { describe, expect, it, jest } from '@jest/globals'
import type { Rules } from '#src/backend/index.ts'
import { OutcomeUnknownError } from '#src/backend/storage/errors.ts'
import { silentLogger } from '#src/base/logger-port.ts'
import { type Deadline, within } from '#src/base/runtime-port.ts'
import { collectGarbage } from '#support/collect-garbage.ts'
import { directRules } from '#support/direct-rules.ts'
import * as secretRules from '#support/secret-rules.ts'
import { ALLOCATOR, createCluster, host, player } from '#support/backend/match-cluster.ts'
import { codesOf, slowStore, times } from './slow-store.ts'

async function startMatch(size = 2, latencyMs = 20) {
  const reduce = jest.fn<Rules['reduce']>(secretRules.reduce)
  const cluster = createCluster({ teams: size, rules: directRules({ reduce, view: secretRules.view }) })
  const userIds = ['ann', 'bob', ...times(size - 2, (index) => `guest-${index}`)]
  const match = await cluster.lobby('ann', ...userIds.slice(1))
  await match.start('ann')
  await match.move('ann', { outcome: { timerAtMs: cluster.runtime.wallNowMs() + 20_000 } })
  // The players' leases end, and with them the polls. The timer is then due in 5 s.
  await cluster.advance(15_000)

  const stored = async () =>
    (await cluster.memory.read('matches', match.matchId, 'serial', cluster.runtime.deadline(1)))?.data ?? ''
  const events = async (): Promise<string[]> =>
    JSON.parse(JSON.parse(await stored()).stateJson).events.slice(2)

  /** Returns the function that hangs up. */
  function sendMove(userId: string, server = cluster.regional): () => void {
    const context = { requestId: 'test', deadline: cluster.runtime.deadline(5_000), log: silentLogger }
    server.appDeps.matches
      .move(match.matchId, { userId, moveJson: '1', stateVersion: 0 }, context)
      .catch(() => {})
    return () => context.deadline.cancel('the client disconnected')
  }

  return {
    ...cluster,
    store: slowStore(cluster, latencyMs),
    match,
    userIds,
    reduce,
    stored,
    events,
    sendMove,
  }
}

describe('a batch', () => {
  it('[MATCH-240] commits 50 moves in order with two writes, and rejects only the illegal one', async () => {
    const { match, userIds, store, advance, events } = await startMatch(50)
    const codes = codesOf(userIds.map((userId) => match.move(userId, userId === 'bob' ? 'illegal' : 1)))
    await advance(5_000)

    expect(await codes).toEqual(userIds.map((userId) => (userId === 'bob' ? 'illegal_move' : 'ok')))
    expect(await events()).toEqual(userIds.filter((id) => id !== 'bob').map((id) => `move ${id}`))
    expect(store.writes).toBe(2)
  })

  it('[LOAD-1740] does not delay a shutdown while its timer waits for the store', async () => {
    const { regional, connect, faults, advance } = await startMatch()
    connect('ann')
    await advance(4_000)
    const hang = (deadline: Deadline) => within(deadline, 'the statement', new Promise<never>(() => {}))
    faults.store.compareAndSet = (...args) => hang(args[4])
    await advance(2_000)

    const onStopped = jest.fn()
    void regional.matches.stop().then(onStopped)
    await advance(5_000)
    expect(onStopped).toHaveBeenCalled()
  })

  it('releases a request after its response, although the match stays open', async () => {
    const { match, regional, connect, context, advance } = await startMatch()
    connect('ann')
    await advance(2_000)
    const send = () => {
      const move = { userId: 'ann', moveJson: '1', stateVersion: 0 }
      void regional.appDeps.matches.move(match.matchId, move, context())
      return new WeakRef(move)
    }
    const request = send()
    await advance(1_000)
    await nextTurn()

    collectGarbage()
    expect(request.deref()).toBeUndefined()
  })

  it('[MATCH-240] withholds a rejection that depends on a move whose write fails', async () => {
    const { match, store, advance } = await startMatch()
    const codes = codesOf([
      match.move('ann', 1),
      match.move('ann', { outcome: { result: 'won' } }),
      match.move('bob', 1),
    ])
    await advance(50)
    store.nextWrite = () => Promise.reject(new OutcomeUnknownError('timed out'))
    await advance(1_000)
    expect(await codes).toEqual(['ok', 'outcome_unknown', 'ok'])
  })

  it.each([
    ['an ID', 'ok'],
    [undefined, 'outcome_unknown'],
  ])('[MATCH-240] applies a move with %s once if the store loses its response', async (updateId, code) => {
    const { match, store, advance, events } = await startMatch()
    store.nextWrite = (send) => send().then(() => Promise.reject(new OutcomeUnknownError('timed out')))
    const codes = codesOf([match.move('bob', 1, updateId)])
    await advance(1_000)
    expect([await codes, await events()]).toEqual([[code], ['move bob']])
  })

  it('[MATCH-240] announces a departure that shares its write with a save', async () => {
    const { play, connect, allocation, advance } = createCluster({ allocator: ALLOCATOR })
    const feed = connect('ann')
    const match = await play('ann', 'bob')
    await advance(5_000)

    const save = { stateVersion: 0, state: 1 }
    await codesOf([match.leave('stranger'), match.update(host(allocation(1)), save), match.leave('bob')])
    expect(feed.latest()).toMatchObject({ match: { left: ['bob'] } })
  })

  it('[MATCH-241] keeps a busy match at ten writes per second, and recognizes retries among 100 players', async () => {
    const { match, userIds, store, advance, reduce, stored } = await startMatch(100, 1)
    reduce.mockImplementation(() => ({ state: {} }))
    const moves = []
    for (let round = 0; round < 5; round++)
      for (const userId of userIds) {
        moves.push(match.move(userId, 1, `move ${round}`))
        await advance(4)
      }
    const retry = match.move('ann', 1, 'move 0')
    await advance(200)

    await Promise.all(moves)
    expect(await retry).toMatchObject({ stateVersion: 2 + 500 })
    expect(store.writes).toBeLessThanOrEqual(6 + 20)
    expect((await stored()).length).toBeLessThan(40_000)
  })

  it('[MATCH-243] runs only one of a player’s expensive moves before the opponent’s', async () => {
    const { match, runtime, reduce, advance } = await startMatch()
    const first = match.move('bob', 1)
    await advance(30)
    reduce.mockImplementationOnce(() => {
      const nowMs = runtime.monotonicNowMs.bind(runtime)
      runtime.monotonicNowMs = () => nowMs() + 240
      return { error: 'No.' }
    })

    const codes = codesOf([first, ...times(3, () => match.move('ann', 'illegal')), match.move('bob', 1)])
    await advance(1_000)
    expect(await codes).toEqual(['ok', 'illegal_move', 'rate_limited', 'rate_limited', 'ok'])
  })
})

describe('a queued move', () => {
  it.each([300, 3_000])(
    '[MATCH-242] keeps its arrival time and precedes the timer if its write takes %i ms',
    async (delayMs) => {
      const { match, store, connect, runtime, advance, events, reduce } = await startMatch()
      connect('ann')
      await advance(4_990)
      reduce.mockClear()
      store.nextWrite = (send) => runtime.sleep(delayMs).then(send)

      const arrivedAtMs = runtime.wallNowMs()
      const early = match.move('bob', 1)
      await advance(20)
      const codes = codesOf([early, match.get(player('ann')), match.move('ann', 1)])
      await advance(4_000)

      expect(await codes).toEqual(['ok', 'ok', 'ok'])
      expect(await events()).toEqual(['move bob', 'timer', 'move ann'])
      expect(reduce.mock.calls[0]?.[2].nowMs).toBe(arrivedAtMs)
    },
  )

  it.each(['ann', 'stranger'])(
    '[MATCH-243] and the timer are on time while %s floods the match',
    async (userId) => {
      const { match, store, advance, events, sendMove } = await startMatch()
      const flood = async () => {
        for (let count = 0; count < 10; count++) {
          void codesOf(
            times(10, () => [
              match.move(userId, 'illegal'),
              match.get(player(userId)),
              match.leave(userId, -1),
            ]).flat(),
          )
          await advance(10)
        }
      }

      await advance(4_800)
      await flood()
      sendMove('bob')
      await flood()
      expect(await events()).toEqual(['move bob'])
      // A stranger's requests do not reach the queue, so they cannot fire the timer.
      if (userId === 'stranger') void match.get(player('bob'))
      await flood()
      expect(await events()).toEqual(['move bob', 'timer'])
      expect(store.mostInFlight).toBeLessThanOrEqual(2)
    },
  )

  it('is announced if its player hangs up during the write, and is dropped before then', async () => {
    const { connectToMain, advance, sendMove } = await startMatch()
    const feed = connectToMain('bob')
    await advance(200)

    const hangUps = [sendMove('ann'), sendMove('bob')]
    await advance(30)
    for (const hangUp of hangUps) hangUp()
    await advance(200)
    expect(feed.latest()).toMatchObject({ match: { state: { events: ['start', 'move ann', 'move ann'] } } })
  })

  it('[MATCH-242] precedes the timer although another player’s write is lost', async () => {
    const { store, connect, advance, sendMove, events } = await startMatch()
    connect('ann')
    await advance(4_000)
    store.nextWrite = () => new Promise(() => {})
    sendMove('ann')
    await advance(10)
    sendMove('bob')
    await advance(8_000)
    expect(await events()).toEqual(['move bob', 'timer'])
  })

  it('[MATCH-240] is not rejected while an earlier copy of it is being written', async () => {
    const { match, store, runtime, advance, reduce } = await startMatch()
    store.nextWrite = (send) => runtime.sleep(4_000).then(send)
    const first = match.move('bob', 1, 'same')
    await advance(2_500)

    reduce.mockReturnValue({ error: 'Too late.' })
    const codes = codesOf([first, match.move('bob', 1, 'same')])
    await advance(2_000)
    expect(await codes).toEqual(['ok', 'ok'])
  })

  it('is announced if the store loses the response to its write', async () => {
    const { match, store, connectToMain, advance } = await startMatch()
    const feed = connectToMain('ann')
    await advance(200)
    store.nextWrite = (send) => send().then(() => Promise.reject(new OutcomeUnknownError('timed out')))
    void match.move('bob', 1, 'an ID')
    await advance(200)
    expect(feed.latest()).toMatchObject({ match: { state: { events: ['start', 'move ann', 'move bob'] } } })
  })

  it('[MATCH-243] has room although its player has queued too many reads', async () => {
    const { match, advance } = await startMatch()
    const codes = codesOf([...times(6, () => match.get(player('bob'))), match.move('bob', 1)])
    await advance(200)
    expect((await codes).slice(4)).toEqual(['ok', 'rate_limited', 'ok'])
  })

  it('backs off after each conflict, and stops at its deadline', async () => {
    const { match, faults, advance } = await startMatch(2, 1)
    const write = (faults.store.compareAndSet = jest.fn(async () => false))
    const codes = codesOf([match.move('bob', 1)])
    await advance(5_000)

    expect(await codes).toEqual(['store_unavailable'])
    expect(write.mock.calls.length).toBeLessThan(40)
  })

  it('does not wait for a serial read', async () => {
    const { match, advance, sendMove, events } = await startMatch()
    void match.get()
    sendMove('bob')
    await advance(40)
    expect(await events()).toEqual(['move bob'])
  })

  it.each(['regional', 'main'] as const)(
    'waits at most 2 s for a write that the %s server has lost',
    async (name) => {
      const { store, advance, sendMove, events, ...servers } = await startMatch()
      store.nextWrite = () => new Promise(() => {})
      sendMove('ann', servers[name])
      await advance(500)
      sendMove('bob')
      await advance(2_050)
      expect(await events()).toEqual(['move bob'])
    },
  )
})
