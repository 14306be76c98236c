import { describe, expect, it, jest } from '@jest/globals'
import type { Rules } from '#src/backend/index.ts'
import type { MoveOptions } from '#src/backend/matches/match-service.ts'
import { createCluster } from '#support/backend/match-cluster.ts'
import { directRules } from '#support/direct-rules.ts'

const TURN_MS = 15_000

/** The state lists the moves and the timers. The move `turn` starts a turn, and any other move ends it. */
const RULES: Rules<unknown[]> = {
  reduce(previous, event, { nowMs }) {
    const state = previous ?? []
    if (event.type === 'timer') return { state: [...state, 'timer'], timerAtMs: null }
    if (event.type !== 'move') return { state }
    return { state: [...state, event.move], timerAtMs: event.move === 'turn' ? nowMs + TURN_MS : null }
  },
  view: (state) => state,
}

/** Starts a match between ann on the regional server and bob on the main server. Both servers renew their leases. */
async function startDuel() {
  const cluster = createCluster({ rules: directRules(RULES) })
  const { main, regional, faults, sent, context, runtime, advance } = cluster
  let crashedAtMs = Infinity
  void (async () => {
    for (;;) {
      const renewedAt = runtime.wallNowMs()
      main.readLeases([{ runId: 'regional', renewedAt }])
      regional.readLeases([{ runId: 'main', renewedAt: Math.min(renewedAt, crashedAtMs) }])
      await runtime.sleep(2_000)
    }
  })()

  await advance(5_000)
  const ann = cluster.connect('ann')
  const bob = cluster.connectToMain('bob')
  const request = { queue: 'duel', skill: 0, pool: '', latenciesMs: { eu: 10 } }
  await main.appDeps.tickets.create({ userId: 'bob', request }, context())
  const match = await cluster.play('ann')
  await advance(3_000)

  const read = jest.spyOn(faults.store, 'read')
  const resetCounts = () => {
    sent.messages.length = 0
    sent.broadcasts.length = 0
    read.mockClear()
  }
  resetCounts()
  const stateOf = ({ messages }: typeof ann): unknown[] =>
    Object(messages.findLast((message) => 'match' in message)).match.state

  return {
    ...cluster,
    match,
    ann,
    resetCounts,
    annSees: () => stateOf(ann),
    bobSees: () => stateOf(bob),
    polls: () => read.mock.calls.filter(([table]) => table === 'matches').length,
    bobMoves: (move: string, options: MoveOptions = {}) =>
      main.appDeps.matches.move(
        match.matchId,
        { userId: 'bob', moveJson: JSON.stringify(move), stateVersion: 0 },
        { ...context(), deadline: runtime.deadline(60_000) },
        { isPatient: true, ...options },
      ),
    /** Makes the main server take 3 s to respond, and lets the regional server find that out. */
    slowDown: async (cause: string) => {
      faults.responseMs.main = 3_000
      if (cause === 'every server is saturated') {
        faults.responseMs.regional = 3_000
        Object.assign(faults.load, { isSaturated: true, isLoopSaturated: true })
      } else {
        // A busy server always has some message to acknowledge.
        void (async () => {
          for (;;) await Promise.all([cluster.slowPeers.send('main', 'ping', ''), runtime.sleep(1_000)])
        })()
        await advance(5_000)
      }
      resetCounts()
    },
    crashMain: () => {
      crashedAtMs = runtime.wallNowMs()
      faults.dropsEvents = true
      void main.stop()
    },
  }
}

describe.each(['a peer is slow', 'every server is saturated'])('while %s', (cause) => {
  it('[LOAD-2330] a move costs one message and no broadcast', async () => {
    const { match, slowDown, advance, sent, bobSees } = await startDuel()
    await slowDown(cause)
    for (let move = 0; move < 10; move++) {
      await match.move('ann', move)
      await advance(4_000)
    }
    expect([bobSees().length, sent.messages.length, sent.broadcasts.length]).toEqual([10, 10, 0])
  })

  it('[LOAD-2331] a lost message is sent again after 8 s', async () => {
    const { match, slowDown, faults, advance, sent } = await startDuel()
    await slowDown(cause)
    faults.lostMessages = 1
    await match.move('ann', 1)
    await advance(7_900)
    expect(sent.messages).toHaveLength(1)
    await advance(200)
    expect(sent.messages).toHaveLength(2)
  })

  it('[LOAD-2330] [LOAD-2332] a timer fires a few seconds late, and nothing pauses the match', async () => {
    const { match, slowDown, advance, ann, annSees } = await startDuel()
    await slowDown(cause)
    await match.move('ann', 'turn')
    await advance(TURN_MS + 5_000)

    expect(annSees()).toEqual(['turn', 'timer'])
    expect(ann.messages.filter((message) => Object(message).type === 'clock')).toEqual([])
    expect(await match.get()).toMatchObject({ clock: { pausedMs: 0 } })
  })

  it.each([6_000, 4_000, 2_000, 100])(
    '[LOAD-2331] no turn is lost to a server that crashes %i ms before the deadline',
    async (remainingMs) => {
      const { match, slowDown, crashMain, advance, annSees } = await startDuel()
      await slowDown(cause)
      await match.move('ann', 'turn')
      await advance(TURN_MS - remainingMs)
      crashMain()

      await advance(12_000)
      expect(annSees()).toEqual(['turn'])
      await advance(12_000)
      expect(annSees()).toEqual(['turn', 'timer'])
    },
  )
})

it('[LOAD-2331] no turn is lost to a server that crashes just before it would stop counting as slow', async () => {
  const { match, slowDown, crashMain, faults, advance, annSees } = await startDuel()
  await slowDown('a peer is slow')
  await match.move('ann', 'turn')
  await advance(4_000)
  faults.responseMs.main = 0
  await advance(TURN_MS - 5_500)
  crashMain()
  await advance(12_000)
  expect(annSees()).toEqual(['turn'])
})

it("[LOAD-2332] a timer does not overtake a move that waits on the opponent's slow server", async () => {
  const { match, slowDown, bobMoves, faults, runtime, advance, annSees } = await startDuel()
  await slowDown('a peer is slow')
  faults.admitTimer = (server) => runtime.sleep(server === 'main' ? 2_500 : 0)
  await match.move('ann', 'turn')
  await advance(TURN_MS - 100)
  void bobMoves('in time', { admit: () => runtime.sleep(2_500) })
  await advance(10_000)
  expect(annSees()).toEqual(['turn', 'in time'])
})

describe('a match without changes', () => {
  it('[LOAD-2333] is polled every 30 s while its servers are saturated, and at once afterward', async () => {
    const { match, faults, advance, polls } = await startDuel()
    await match.move('ann', 1)
    faults.load.isSaturated = true
    await advance(75_000)
    expect(polls()).toBe(2 * 2)

    faults.load.isSaturated = false
    await advance(2_000)
    expect(polls()).toBe(2 * 3)
  })

  it('[LOAD-2333] is polled every 30 s by an idle server whose peer is slow', async () => {
    const { match, slowDown, resetCounts, advance, polls } = await startDuel()
    await slowDown('a peer is slow')
    await match.move('ann', 1)
    await advance(3_000)
    resetCounts()
    await advance(65_000)
    // In this test, the main server does not know that it is slow.
    expect(polls()).toBe(2 + 6)
  })
})

describe('a write notice', () => {
  async function startWithSlowWrites(writeMs: number) {
    const duel = await startDuel()
    const { faults, memory, runtime } = duel
    faults.store.compareAndSet = (...args) => runtime.sleep(writeMs).then(() => memory.compareAndSet(...args))
    return duel
  }

  it('[LOAD-2334] is not sent for a move that has waited for the load shedder', async () => {
    const { bobMoves, runtime, advance, notices, annSees } = await startWithSlowWrites(300)
    void bobMoves('late', { admit: () => runtime.sleep(5_000) })
    await advance(6_000)
    expect([annSees(), notices]).toEqual([['late'], []])
  })

  it('[LOAD-2334] is sent by a saturated server only after a conflict', async () => {
    const { match, bobMoves, faults, advance, notices, annSees } = await startWithSlowWrites(1_000)
    faults.load.isSaturated = true
    void bobMoves('alone')
    await advance(2_000)
    expect([annSees(), notices]).toEqual([['alone'], []])

    void bobMoves('first')
    void match.move('ann', 'second')
    await advance(4_000)
    expect(annSees()).toHaveLength(3)
    expect(notices.map(([, , isWaiting]) => isWaiting)).toEqual([true, false])
  })
})
