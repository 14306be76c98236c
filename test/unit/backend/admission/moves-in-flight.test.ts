// Tests a player's only move in flight on a whole server, with its windows, its store limit and its rules' time budget.
import { describe, expect, it } from '@jest/globals'
import { MAX_RULES_STATE_BYTES } from '#src/backend/matches/match-config.ts'
import type { RulesMatch } from '#src/backend/matches/match.ts'
import type { Rules } from '#src/backend/matches/rules/rules.ts'
import type { Queue } from '#src/backend/matchmaking/queue.ts'
import { silentLogger } from '#src/base/logger-port.ts'
import type { Caller } from '#src/platform/http/callers.ts'
import { REQUESTS_PER_TURN } from '#src/backend/admission/load-shedder.ts'
import { matchServer } from '#support/backend/match-fixture.ts'
import { directRules } from '#support/direct-rules.ts'
import { memoryMatchStore, testQueues } from '#support/memory-matches.ts'

const TURN_MS = 15_000
const SCHOOL = '192.0.2.1'

type Move = 'play' | 'slow' | 'win'

/** Each player is alone in a match. A move starts a new turn, and a timer ends the match. */
function createServer({ stateKib = 1, queue = {} }: { stateKib?: number; queue?: Partial<Queue> } = {}) {
  const padding = 'x'.repeat(stateKib * 1024 - 100)
  const cpu = { neededMs: 0, share: 1 }
  const rules: Rules = {
    reduce(_state, event, { nowMs }) {
      cpu.neededMs = event.type === 'move' && event.move === 'slow' ? Infinity : 1
      if (event.type === 'timer') return { state: padding, result: 'lost on time' }
      if (event.type === 'move' && event.move === 'win') return { state: padding, result: 'won' }
      return { state: padding, timerAtMs: nowMs + TURN_MS }
    },
    view: () => null,
  }
  const store = memoryMatchStore()
  const queues = testQueues({
    rules: directRules(rules, cpu),
    maxStateBytes: MAX_RULES_STATE_BYTES,
    minPlayers: 1,
    ...queue,
  })
  const server = matchServer('protected', { queues, store })
  const { appDeps, runtime } = server
  const context = () => ({ requestId: 'test', deadline: runtime.deadline(5_000), log: silentLogger })

  async function startMatch(userId: string): Promise<string> {
    const request = { queue: 'duel', skill: 0, pool: '', latenciesMs: {}, lobby: 'new' }
    const { ticket } = await appDeps.tickets.create({ userId, request, isFromBackend: true }, context())
    await appDeps.lobbies.start(ticket.matchId ?? '', { kind: 'operator' }, context())
    return ticket.matchId ?? ''
  }

  /** Resolves with `applied`, or with the code of the rejection. */
  async function send(
    caller: Caller & { userId: string },
    matchId: string,
    move: Move = 'play',
  ): Promise<string> {
    const outcome = await appDeps.moves.handleMessage({
      text: JSON.stringify({
        type: 'move',
        match_id: matchId,
        update_id: runtime.newId(),
        state_version: 1,
        move,
      }),
      caller,
      budget: appDeps.rateLimiter.openBudget(caller),
      userId: caller.userId,
      address: SCHOOL,
      isClosed: () => false,
    })
    return 'match' in outcome ? 'applied' : outcome.problem.document.code
  }

  /** Makes the store serve one statement about a match at a time. Returns the turn that each write leaves. */
  function slowDown(statementMs: number, { slowsReads = true } = {}): number[] {
    const fast = { ...store }
    const turnsMs: number[] = []
    let freeAtMs = 0
    const waitForStore = () => {
      freeAtMs = Math.max(freeAtMs, runtime.monotonicNowMs()) + statementMs
      return runtime.sleep(freeAtMs - runtime.monotonicNowMs())
    }

    store.read = async (...args) => {
      if (slowsReads && args[0] === 'matches') await waitForStore()
      return fast.read(...args)
    }
    store.putEntry = (...args) => waitForStore().then(() => fast.putEntry(...args))
    store.compareAndSet = async (...args) => {
      if (args[0] !== 'matches') return fast.compareAndSet(...args)

      const { timerAtMs, clock }: RulesMatch = JSON.parse(args[3].data)
      if (timerAtMs !== undefined) turnsMs.push(timerAtMs + clock.pausedMs - runtime.wallNowMs())
      await waitForStore()
      return fast.compareAndSet(...args)
    }
    return turnsMs
  }

  /** Starts a match for each player. The returned function makes them all move, and lists the outcomes once. */
  async function startMatches(callers: readonly (Caller & { userId: string })[]) {
    const matchIds: string[] = []
    for (const caller of callers) {
      appDeps.rateLimiter.addSocket(caller, Infinity)
      matchIds.push(await startMatch(caller.userId))
    }
    await server.advance(500)
    return async (move?: Move) => {
      const outcomes = Promise.all(callers.map((caller, index) => send(caller, matchIds[index] ?? '', move)))
      await server.advance(61_000)
      return [...new Set(await outcomes)]
    }
  }
  return { ...server, cpu, startMatch, startMatches, send, slowDown }
}

const account = (userId: string) => ({ kind: 'player', userId }) as Caller & { userId: string }
const guest = (userId: string) => ({ ...account(userId), guestNetwork: SCHOOL })
const players = (count: number, create: typeof account) =>
  Array.from({ length: count }, (_, index) => create(`player ${index}`))

describe("a member's only move in flight", () => {
  it.each([
    ['accounts wait for the store limit', account, 15],
    ['guests at one address wait for their window', guest, 15],
    ['guests with large states wait for their window', guest, 120],
  ])('[LOAD-2302] is applied, and leaves a whole turn, while 200 %s', async (_title, create, stateKib) => {
    const server = createServer({ stateKib })
    const moveAll = await server.startMatches(players(200, create))
    // Time in the store counts as part of the turn, and a connected player's move needs no read.
    const turnsMs = server.slowDown(50, { slowsReads: false })

    expect(await moveAll()).toEqual(['applied'])
    expect(turnsMs).toHaveLength(200)
    expect(Math.min(...turnsMs)).toBeGreaterThan(TURN_MS - 1_000)
  })

  it('[LOAD-2302] stays queued after the store limit has shed it', async () => {
    const server = createServer()
    const moveAll = await server.startMatches(players(200, account))
    server.slowDown(100)

    expect(await moveAll('win')).toEqual(['applied'])
  })

  it("[LOAD-2302] is applied although the reminder for the match's result waits for the store", async () => {
    const server = createServer({ queue: { webhook: 'https://studio.example' } })
    const moveAll = await server.startMatches(players(200, account))
    server.slowDown(50)

    expect(await moveAll('win')).toEqual(['applied'])
  })

  it('[LOAD-2302] is applied by a server that has to read the match first', async () => {
    const server = createServer({ queue: { isAsync: true } })
    const moveAll = await server.startMatches(players(200, guest))
    await server.advance(12_000)
    server.slowDown(50)

    expect(await moveAll('win')).toEqual(['applied'])
  })

  it('[LOAD-2303] waits for rules that get no CPU time, and precedes the timer', async () => {
    const { startMatch, send, advance, cpu } = createServer()
    const matchId = await startMatch('ann')
    await advance(TURN_MS - 1_000)
    cpu.share = 0.001
    const outcome = send(account('ann'), matchId, 'win')
    await advance(5_000)
    cpu.share = 1
    await advance(10_000)

    expect(await outcome).toBe('applied')
  })

  it('[LOAD-2303] is rejected once its sender has used up their own time in the rules', async () => {
    const { startMatch, send, advance, cpu } = createServer()
    const matchId = await startMatch('ann')
    cpu.share = 0.1
    const outcome = send(account('ann'), matchId, 'slow')
    await advance(15_000)

    expect(await Promise.race([outcome, Promise.resolve('pending')])).toBe('rate_limited')
  })
})

describe('a move for a match that its sender is not in', () => {
  it.each(['does not exist', 'exists'])(
    '[LOAD-2304] waits behind a member in the store if the match %s',
    async (kind) => {
      const { startMatch, send, slowDown, advance, runtime } = createServer()
      const others = players(400, account)
      const matchIds = []
      for (const { userId } of others)
        matchIds.push(kind === 'exists' ? await startMatch(`${userId} host`) : runtime.newId())
      const matchId = await startMatch('ann')
      slowDown(10)

      const outcomes: string[] = []
      const record = (outcome: string) => void outcomes.push(outcome)
      for (const [index, other] of others.entries()) void send(other, matchIds[index] ?? '').then(record)
      await advance(100)
      void send(account('ann'), matchId).then(record)
      await advance(20_000)

      expect(outcomes.slice(0, 0.75 * others.length)).toContain('applied')
    },
  )

  it('[LOAD-2304] waits behind a member in the load shedder', async () => {
    const { startMatch, send, advance, runtime } = createServer()
    const matchId = await startMatch('ann')
    // Each turn of the event loop takes 100 ms.
    const sleep = runtime.sleep.bind(runtime)
    runtime.sleep = (ms, signal) => sleep(ms || 100, signal)

    for (const other of players(20 * REQUESTS_PER_TURN, guest)) void send(other, runtime.newId())
    const outcome = send(account('ann'), matchId)
    await advance(300)
    expect(await Promise.race([outcome, Promise.resolve('pending')])).toBe('applied')
  })
})
