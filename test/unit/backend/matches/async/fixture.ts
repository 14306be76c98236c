import type { Rules } from '#src/backend/index.ts'
import { DOWNTIME_KEY } from '#src/backend/matches/async/downtime.ts'
import type { Match } from '#src/backend/matches/match.ts'
import { currentMembers } from '#src/backend/matches/roster.ts'
import type { MatchmakingMetrics } from '#src/backend/matchmaking/ports.ts'
import type { Queue } from '#src/backend/matchmaking/queue.ts'
import type { TicketRequest } from '#src/backend/matchmaking/ticket.ts'
import { StoreUnavailableError } from '#src/backend/storage/errors.ts'
import { directRules } from '#support/direct-rules.ts'
import { createCluster } from '#support/backend/match-cluster.ts'

export const MINUTE_MS = 60_000
export const HOUR_MS = 60 * MINUTE_MS
export const DAY_MS = 24 * HOUR_MS
export const TURN_MS = 3 * DAY_MS
/** The sweeps have handled a reminder this long after it is due. */
export const SWEPT_MS = 15_000
/** A ticket has entered the waiting lobby after this long. */
export const SEATED_MS = 3_200
export const DAILY = { queue: 'daily', isAsync: true } as const

/** Any member can move at any time, and the move says what happens next. */
export interface Move {
  /** The time until the timer, or null for none. */
  readonly delayMs?: number | null
  /** The timer first opens the turn again, and ends the match this much later. */
  readonly warningMs?: number
  readonly keepsTurn?: true
  readonly result?: string
}

interface State {
  readonly moves: number
  readonly turn: string[]
  readonly warningMs?: number | undefined
}

export const unavailable = () => Promise.reject(new StoreUnavailableError('the store is down'))

/** A ticket's `data` can make the start fail. */
export function turnRules(bugs = { hasBrokenTimer: false }): Rules<State> {
  return {
    reduce(state, event, { players, nowMs }) {
      const withData = (data: string) => players.filter((one) => one.data === data).map((one) => one.userId)
      if (!state) {
        if (withData('poison').length > 0) throw new Error('a bug')
        if (withData('unlucky').length > 0) return { error: 'Not today.' }
        if (withData('banned').length > 0) return { error: 'You are banned.', reject: withData('banned') }

        const turn = players.slice(0, 1).map(({ userId }) => userId)
        return { state: { moves: 0, turn }, turn, timerAtMs: nowMs + TURN_MS, summary: 0 }
      }

      if (event.type === 'timer') {
        if (bugs.hasBrokenTimer) throw new Error('a bug')
        const { moves, turn, warningMs } = state
        if (warningMs === undefined) return { state, result: 'timeout' }
        return { state: { moves, turn }, turn, timerAtMs: nowMs + warningMs }
      }
      if (event.type === 'leave') return { state, result: players.length < 2 ? 'resigned' : null }
      if (event.type !== 'move') return { state }

      const { delayMs = TURN_MS, warningMs, keepsTurn, result } = event.move as Move
      const moves = state.moves + 1
      const turn = players.map(({ userId }) => userId).filter((userId) => userId !== event.userId)
      return {
        state: { moves, turn, warningMs },
        turn: keepsTurn ? undefined : turn,
        timerAtMs: delayMs === null ? null : nowMs + delayMs,
        summary: moves,
        log: [{ data: 'x'.repeat(1_000) }],
        result,
      }
    },
    view: ({ moves }, userId) => ({ moves, userId }),
  }
}

export function dailyQueue(fields: Partial<Queue> = {}): Partial<Queue> {
  return {
    name: 'daily',
    isAsync: true,
    rules: directRules(turnRules()),
    webhook: 'http://studio',
    ...fields,
  }
}

export function seated(match: Match | undefined): string[] {
  return match ? currentMembers(match).map(({ userId }) => userId) : []
}

/** A cluster with the asynchronous queue `daily` and a second queue, which is the live `duel` by default. */
export async function asyncCluster(
  queue: Partial<Queue> = {},
  metrics?: Record<string, MatchmakingMetrics>,
  secondQueue: Partial<Queue> = {},
) {
  const cluster = createCluster([dailyQueue(queue), secondQueue], metrics)
  const { memory, faults, runtime, context, advance, freeze } = cluster
  await advance(0)

  const put = (userId: string, fields: Partial<TicketRequest> = {}, number?: number) =>
    cluster.put(userId, number, { ...DAILY, ...fields })
  /** A backend's tickets have no cooldown. */
  const putAsBackend = (userId: string, fields: Partial<TicketRequest>) =>
    cluster.put(userId, undefined, { ...DAILY, ...fields }, true)

  /** Bypasses the servers, whose reads would fire a due timer. */
  async function row(matchId: string): Promise<Match> {
    const stored = await memory.read('matches', matchId, 'serial', context().deadline)
    if (!stored) throw new Error(`the match ${matchId} is not in the store`)
    return { ...JSON.parse(stored.data), version: stored.version }
  }

  /** Creates a lobby and lets the guests join. The host has the first turn. */
  async function lobby(hostId: string, ...guestIds: string[]) {
    const { matchId = '', code = '' } = (await putAsBackend(hostId, { lobby: 'new' })).ticket
    for (const userId of guestIds) await putAsBackend(userId, { lobby: code })

    const match = cluster.matchOf(matchId)
    const move = (userId: string, plan: Move = {}) => match.move(userId, plan)
    return { ...match, code, move, row: () => row(matchId) }
  }

  /** Lets a long time pass quickly. Both servers are frozen, but a third one is assumed to keep the cluster up. */
  async function skip(ms: number): Promise<void> {
    await freeze(ms)
    const { deadline } = context()
    const { version = 0, data = '' } =
      (await memory.read('match_values', DOWNTIME_KEY, 'serial', deadline)) ?? {}
    const renewed = JSON.stringify({ ...JSON.parse(data), aliveAtMs: runtime.wallNowMs() })
    await memory.compareAndSet(
      'match_values',
      DOWNTIME_KEY,
      version,
      { version: version + 1, data: renewed },
      deadline,
    )
    await advance(0)
  }

  /** Records each statement from now on as its method and table. */
  function recordStatements(): string[] {
    const statements: string[] = []
    for (const method of ['read', 'compareAndSet', 'putEntry', 'listEntries'] as const) {
      const call = faults.store[method] as (...args: unknown[]) => Promise<never>
      faults.store[method] = (...args: unknown[]) => {
        statements.push(`${method} ${String(args[0])}`)
        return call(...args)
      }
    }
    return statements
  }

  return {
    ...cluster,
    put,
    putAsBackend,
    row,
    lobby,
    skip,
    recordStatements,
    /** Lets time pass until the sweeps have handled everything that is due in `ms`. */
    skipAndSweep: async (ms: number) => {
      await skip(ms)
      await advance(SWEPT_MS)
    },
    /** Queues a player who finds nobody online, and returns the ticket once it has left the queue. */
    playAlone: async (userId: string, fields: Partial<TicketRequest> = {}) => {
      await put(userId, fields)
      await advance(SEATED_MS)
      return cluster.get(userId)
    },
    listIds: async (userId: string) => (await cluster.history(userId)).map(({ matchId }) => matchId),
    /** Returns the attempts to deliver a webhook of this type. */
    events: (type: 'match.turn' | 'match.ended') =>
      cluster.deliveries
        .map(({ id, body }) => ({ id, ...JSON.parse(body) }))
        .filter((one) => one.type === type),
  }
}

/** Omits the statements that a cluster runs even if it has no matches. */
export function forMatches(statements: readonly string[]): string[] {
  return statements.filter((one) => !/^listEntries|match_cursors|match_values/.test(one))
}
