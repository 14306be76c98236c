// Tests a move that waits for busy rules, for a transfer window or for an overloaded store.
import { describe, expect, it, jest } from '@jest/globals'
import { ByteBudgets, WINDOWS } from '#src/backend/admission/byte-budgets.ts'
import type { Rules } from '#src/backend/index.ts'
import type { RulesMatch } from '#src/backend/matches/match.ts'
import { OverloadedError } from '#src/base/errors.ts'
import type { Priority } from '#src/base/runtime-port.ts'
import { createCluster } from '#support/backend/match-cluster.ts'
import { directRules } from '#support/direct-rules.ts'
import { manualRuntime } from '#support/manual-runtime.ts'

const TURN_MS = 15_000

/** `busy` needs more CPU time than a busy machine has, and `stop` cancels the timer. Any other move starts a turn. */
type Move = 'play' | 'busy' | 'stop'

async function startMatch() {
  const cpu = { neededMs: 0, share: 0.0001 }
  let eventCount = 0
  const reduce: Rules['reduce'] = (_state, event, { nowMs }) => {
    const move = event.type === 'move' ? event.move : undefined
    cpu.neededMs = move === 'busy' ? 1 : 0
    // Each event adds a millisecond, so that two moves at the same match time set different timers.
    return { state: {}, timerAtMs: move === 'stop' ? null : nowMs + TURN_MS + eventCount++ }
  }
  const cluster = createCluster({ rules: directRules({ reduce, view: () => null }, cpu) })
  const { runtime, regional, memory, faults } = cluster
  const match = await cluster.lobby('ann', 'bob')
  await match.start('ann')

  /** Returns a function that reads the move's outcome. */
  function send(userId: string, move: Move, { isPatient = true, shedderMs = 0 } = {}) {
    let outcome: unknown = 'pending'
    regional.appDeps.matches
      .move(
        match.matchId,
        { userId, moveJson: JSON.stringify(move), stateVersion: 0 },
        { deadline: runtime.deadline(60_000, { priority: 'high' }) },
        { isPatient, admit: () => runtime.sleep(shedderMs) },
      )
      .then(
        (result) => (outcome = result),
        (error) => (outcome = error),
      )
    return () => outcome
  }

  /** Makes each write wait, as it would in the store limit. */
  function delayWrites(waitMs: number): void {
    faults.store.compareAndSet = async (table, key, expected, row, deadline) => {
      await runtime.sleep(waitMs)
      deadline.queuedMs += waitMs
      const data = row.dataWhenSent?.() ?? row.data
      return memory.compareAndSet(table, key, expected, { ...row, data }, deadline)
    }
  }

  async function storedPauseMs(): Promise<number> {
    const row = await memory.read('matches', match.matchId, 'serial', runtime.deadline(1))
    return (JSON.parse(row?.data ?? '') as RulesMatch).clock.pausedMs
  }
  return { ...cluster, match, send, delayWrites, storedPauseMs }
}

describe('the pause for a move that waits', () => {
  it('[LOAD-2300] lasts until the write is sent, although a later move in the batch has hardly waited', async () => {
    const { send, delayWrites, advance, storedPauseMs } = await startMatch()
    delayWrites(500)
    send('ann', 'play', { shedderMs: 11_000 })
    await advance(10_000)
    send('bob', 'play')
    await advance(2_000)

    expect(await storedPauseMs()).toBe(10_500)
  })

  it('[LOAD-2300] is in the row that the server keeps and announces', async () => {
    const { send, delayWrites, advance } = await startMatch()
    delayWrites(1_500)
    const outcome = send('ann', 'play')
    await advance(2_000)

    expect(outcome()).toMatchObject({ clock: { pausedMs: 1_500 } })
  })

  it('[LOAD-2300] does not reach into the future if the time is set back meanwhile', async () => {
    const { send, advance, setClock, storedPauseMs } = await startMatch()
    send('ann', 'play', { shedderMs: 5_000 })
    await advance(4_000)
    setClock(-2_000)
    await advance(2_000)

    expect(await storedPauseMs()).toBe(3_000)
  })

  it("[LOAD-2301] does not apply to a move that waits for its sender's earlier commit", async () => {
    const { send, advance, faults, memory, runtime, storedPauseMs } = await startMatch()
    faults.store.compareAndSet = (table, key, expected, row, deadline) => {
      const data = row.dataWhenSent?.() ?? row.data
      return runtime
        .sleep(1_600)
        .then(() => memory.compareAndSet(table, key, expected, { ...row, data }, deadline))
    }
    send('ann', 'play')
    await advance(10)
    const second = send('ann', 'play')
    await advance(4_000)

    expect(second()).toMatchObject({ stateVersion: 3 })
    expect(await storedPauseMs()).toBe(0)
  })

  it('[LOAD-2301] does not apply to a move that cancels the timer', async () => {
    const { send, advance, storedPauseMs } = await startMatch()
    send('ann', 'stop', { shedderMs: 3_000 })
    await advance(4_000)

    expect(await storedPauseMs()).toBe(0)
  })
})

describe('while the rules are busy', () => {
  it("[LOAD-2303] a move that is not its sender's only one is rejected", async () => {
    const { send, advance } = await startMatch()
    const outcome = send('ann', 'busy', { isPatient: false })
    await advance(100)

    expect(outcome()).toMatchObject({ code: 'rate_limited', limit: 'rules_time' })
  })

  it('[LOAD-2303] the moves ahead of a waiting move are stored, and the moves behind it wait', async () => {
    const { send, advance } = await startMatch()
    const ahead = send('bob', 'play', { shedderMs: 50 })
    const waiting = send('ann', 'busy', { shedderMs: 50 })
    const behind = send('bob', 'play')
    await advance(100)

    expect(ahead()).toMatchObject({ stateVersion: 2 })
    expect([waiting(), behind()]).toEqual(['pending', 'pending'])
  })
})

describe('while the store sheds every write', () => {
  async function startShedding() {
    const started = await startMatch()
    const write = jest.fn(async () => {
      await started.runtime.sleep(1)
      throw new OverloadedError('shed')
    })
    started.faults.store.compareAndSet = write
    return { ...started, write }
  }

  it("[LOAD-2302] a player's only move tries again at most four times per second", async () => {
    const { send, advance, write } = await startShedding()
    const outcome = send('ann', 'play')
    await advance(5_000)

    expect(outcome()).toBe('pending')
    expect(write.mock.calls.length).toBeLessThanOrEqual(20)
  })

  it('[LOAD-2300] the clock stands still between the attempts of that move', async () => {
    const { send, advance, faults, memory, storedPauseMs } = await startShedding()
    send('ann', 'play')
    await advance(3_000)
    Object.assign(faults.store, memory)
    await advance(1_000)

    expect(await storedPauseMs()).toBeGreaterThanOrEqual(3_000)
  })

  it('[LOAD-2302] any other move is rejected', async () => {
    const { send, advance } = await startShedding()
    const outcome = send('ann', 'play', { isPatient: false })
    await advance(100)

    expect(outcome()).toBeInstanceOf(OverloadedError)
  })
})

describe('a player who is not in a match that the server has in memory', () => {
  it('[LOAD-2304] is not a known member', async () => {
    const { regional, match } = await startMatch()
    const isKnown = (userId: string) => regional.appDeps.matches.isKnownMember(match.matchId, userId)

    expect([isKnown('ann'), isKnown('mallory')]).toEqual([true, false])
  })

  it('[LOAD-2304] does not become one by opening a lobby', async () => {
    const { regional, lobby } = await startMatch()
    const { matchId } = await lobby('mallory')

    expect(regional.appDeps.matches.isKnownMember(matchId, 'mallory')).toBe(false)
  })

  it('[LOAD-2304] is checked without the priority of a move', async () => {
    const { send, advance, faults, memory } = await startMatch()
    const priorities = new Set<Priority | undefined>()
    faults.store.read = (table, key, level, deadline) => {
      if (table === 'tickets' && key === 'mallory') priorities.add(deadline.priority)
      return memory.read(table, key, level, deadline)
    }
    send('mallory', 'play')
    await advance(100)

    expect([...priorities]).toEqual([undefined])
  })
})

describe('a player who has filled their own window with other changes', () => {
  function fillWindow() {
    const { runtime, advance } = manualRuntime()
    const budgets = new ByteBudgets(runtime)
    const bytes = () => WINDOWS.change.maxBytes
    const write = (operation: 'change' | 'move', call: () => Promise<void>) =>
      budgets
        .open({ userId: 'mallory', address: undefined, hasReserve: false })
        .admit(operation)
        .transfer({ call, expectedBytes: bytes, actualBytes: bytes }, runtime.deadline(60_000))

    void write('change', () => runtime.sleep(1_000))
    return { write, advance }
  }

  it('[LOAD-2301] cannot make their only move wait', () => {
    const send = jest.fn(async () => {})
    void fillWindow().write('move', send)

    expect(send).toHaveBeenCalled()
  })

  it('[LOAD-2301] cannot store a second move that has waited for a second', async () => {
    const { write, advance } = fillWindow()
    const outcome = write('change', async () => {}).catch((error: unknown) => error)
    await advance(1_000)

    expect(await outcome).toMatchObject({ code: 'overloaded', limit: 'transfer_window' })
  })
})
