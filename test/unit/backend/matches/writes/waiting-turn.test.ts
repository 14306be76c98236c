import { describe, expect, it, jest } from '@jest/globals'
import type { Rules } from '#src/backend/index.ts'
import type { RulesMatch } from '#src/backend/matches/match.ts'
import type { MatchClock } from '#src/backend/matches/rules/match-clock.ts'
import { CATCH_UP, QueuedRequest } from '#src/backend/matches/writes/queued-request.ts'
import { pauseWhileWaiting } from '#src/backend/matches/writes/waiting-turn.ts'
import type { Queue } from '#src/backend/matchmaking/queue.ts'
import { createCluster } from '#support/backend/match-cluster.ts'
import { directRules } from '#support/direct-rules.ts'

const CLOCK_MS = 15_000

interface Chess {
  turn: 'ann' | 'bob'
  sinceMs: number
  leftMs: { ann: number; bob: number }
  /** The players whose time has run out. Such a player gets a new clock, and the turn passes. */
  flagged: string[]
}

/** A chess clock. `chat` leaves the timer alone, and `away` sets a shorter one. */
const reduce: Rules<Chess>['reduce'] = (stored, event, { nowMs }) => {
  const state = stored ?? {
    turn: 'ann',
    sinceMs: nowMs,
    leftMs: { ann: CLOCK_MS, bob: CLOCK_MS },
    flagged: [],
  }
  if (event.type === 'away') return { state, timerAtMs: nowMs + 10_000 }
  if (event.type === 'timer') state.flagged.push(state.turn)

  if (event.type === 'timer' || (event.type === 'move' && event.move === 'move')) {
    if (event.type === 'move' && event.userId !== state.turn) return { error: 'It is not your turn.' }
    const leftMs = state.leftMs[state.turn] - (nowMs - state.sinceMs)
    state.leftMs[state.turn] = event.type === 'timer' ? CLOCK_MS : leftMs
    state.sinceMs = nowMs
    state.turn = state.turn === 'ann' ? 'bob' : 'ann'
  }
  return { state, timerAtMs: state.sinceMs + state.leftMs[state.turn] }
}

async function startChess(queue: Partial<Queue> = {}) {
  const cluster = createCluster({ rules: directRules({ reduce, view: (state) => state }), ...queue })
  const { runtime, regional, memory } = cluster
  const match = await cluster.lobby('ann', 'bob')
  await match.start('ann')

  /** The move waits this long for the load shedder. */
  function send(userId: string, move: 'move' | 'chat', waitMs = 0): void {
    const deadline = runtime.deadline(60_000)
    const admit = () => runtime.sleep(waitMs)
    regional.appDeps.matches
      .move(
        match.matchId,
        { userId, moveJson: JSON.stringify(move), stateVersion: 0 },
        { deadline },
        { isPatient: true, admit },
      )
      .catch(() => {})
  }

  async function stored() {
    const row = await memory.read('matches', match.matchId, 'serial', runtime.deadline(1))
    const { stateJson, clock, timerAtMs, expiresAtMs }: RulesMatch = JSON.parse(row?.data ?? '')
    return { ...(JSON.parse(stateJson) as Chess), pausedMs: clock.pausedMs, timerAtMs, expiresAtMs }
  }
  return { ...cluster, match, send, stored }
}

describe('a move that waits', () => {
  it('[LOAD-2300] is charged to neither player, and postpones the expiry of the match', async () => {
    const { send, advance, stored } = await startChess()
    const { expiresAtMs } = await stored()
    await advance(2_000)
    send('ann', 'move', 10_000)
    await advance(13_000)
    send('bob', 'move')
    await advance(100)

    expect(await stored()).toMatchObject({
      leftMs: { ann: 13_000, bob: 12_000 },
      expiresAtMs: expiresAtMs + 10_000,
    })
  })

  it('[LOAD-2300] is not charged to the opponent if its sender chats just before it is stored', async () => {
    const { send, advance, stored } = await startChess()
    await advance(2_000)
    send('ann', 'move', 11_000)
    await advance(10_000)
    send('ann', 'chat')
    await advance(3_000)
    send('bob', 'move')
    await advance(100)

    expect((await stored()).leftMs).toEqual({ ann: 13_000, bob: 12_000 })
  })

  it('[LOAD-2300] is not charged to the opponent if it changes `turn`, but an earlier deadline keeps the timer', async () => {
    const withFixedTimer: Rules<Chess>['reduce'] = (stored, event, context) => {
      const { state, timerAtMs } = reduce(stored, event, context) as { state: Chess; timerAtMs: number }
      return { state, turn: [state.turn], ...(event.type === 'start' && { timerAtMs }) }
    }
    const { send, advance, stored } = await startChess({
      rules: directRules({ reduce: withFixedTimer, view: () => null }),
    })
    send('ann', 'move', 10_000)
    await advance(13_000)
    send('bob', 'move')
    await advance(100)

    expect((await stored()).leftMs).toEqual({ ann: CLOCK_MS, bob: 12_000 })
  })

  it('[LOAD-1744] leaves the opponent a whole turn after the timer that it missed', async () => {
    const { send, advance, stored } = await startChess()
    await advance(CLOCK_MS + 100)
    send('ann', 'move', 10_000)
    await advance(13_000)
    send('bob', 'move')
    await advance(100)

    expect(await stored()).toMatchObject({ flagged: ['ann'], leftMs: { bob: 12_000 } })
  })

  it('[LOAD-2300] stops the clock only for its wait if the time jumps meanwhile', async () => {
    const { match, runtime, advance, setClock } = await startChess()
    const row = await match.get()
    const change = { ...CATCH_UP, admit: () => runtime.sleep(3_000) }
    const request = new QueuedRequest(change, undefined, runtime.deadline(60_000), runtime)
    void request.waitForAdmission()
    await advance(3_000)
    setClock(24 * 3_600_000)

    const pause = jest.fn<MatchClock['pause']>()
    pauseWhileWaiting({ clock: { pause }, runtime }, row, request)
    expect(pause).toHaveBeenCalledWith(row as RulesMatch, request.arrivedAtMs + 3_000)
  })
})

describe('the clock keeps running', () => {
  it('[LOAD-2301] during a wait of less than a second', async () => {
    const { send, advance, stored } = await startChess()
    send('ann', 'move', 999)
    await advance(1_000)

    expect(await stored()).toMatchObject({ turn: 'bob', pausedMs: 0 })
  })

  it('[LOAD-2301] while a move that leaves the timer alone waits', async () => {
    const { send, advance, stored } = await startChess()
    for (let count = 0; count < 3; count++) {
      send('ann', 'chat', 3_000)
      await advance(4_000)
    }
    send('ann', 'move')
    await advance(100)

    expect(await stored()).toMatchObject({ leftMs: { ann: 3_000 }, pausedMs: 0 })
  })

  it('[LOAD-2301] while `away` waits, although it sets a timer', async () => {
    const { connect, faults, memory, runtime, advance, stored } = await startChess({ awayMs: 5_000 })
    const [, bob] = [connect('ann'), connect('bob')]
    await advance(1_000)
    const { timerAtMs } = await stored()
    // Each write waits for 1.5 seconds, as it would in the store limit.
    faults.store.compareAndSet = async (table, key, expected, row, deadline) => {
      await runtime.sleep(1_500)
      deadline.queuedMs += 1_500
      return memory.compareAndSet(
        table,
        key,
        expected,
        { ...row, data: row.dataWhenSent?.() ?? row.data },
        deadline,
      )
    }
    bob.close()
    await advance(12_000)

    const after = await stored()
    expect(after.timerAtMs).not.toBe(timerAtMs)
    expect(after).toMatchObject({ flagged: [], pausedMs: 0 })
  })

  it('[LOAD-2301] in an asynchronous match', async () => {
    const { send, advance, stored } = await startChess({ isAsync: true })
    await advance(3_000)
    send('ann', 'move', 5_000)
    await advance(6_000)

    expect(await stored()).toMatchObject({ turn: 'bob', pausedMs: 0 })
  })
})
