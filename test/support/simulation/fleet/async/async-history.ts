import { MAX_IDLE_MS } from '#src/backend/matches/async/async-match.ts'
import { hasStarted, type Match } from '#src/backend/matches/match.ts'
import { Tally, type Violation } from '#src/lab/simulator/world/trace.ts'
import type { FleetWorld } from '../fleet-world.ts'
import type { FleetRule } from '../rules.ts'
import { type AsyncState, HOUR_MS } from './async-rules.ts'

/** What a series of runs must reach to be a meaningful test of asynchronous matches. */
export const ASYNC_SITUATIONS = [
  'waiting lobby started',
  'private lobby started',
  'rematch started',
  'existing seat returned',
  'player left',
  'match watched',
  'timer fired',
  'timer survived downtime',
  'turn notified after a failure',
] as const

/** Covers the slowest retry of a webhook. */
export const TOLERANCE_MS = 3 * HOUR_MS
/** Downtime is measured from a row that the servers renew about once a minute. */
const MAX_EARLY_MS = 5 * 60_000

/** Work that the servers must do even if nobody is connected. */
export interface Duty {
  readonly rule: FleetRule
  readonly detail: string
  readonly isDone: () => boolean
}

interface Turn extends AsyncState {
  /** The uptime and the downtime when the turn was committed. */
  readonly uptimeMs: number
  readonly downtimeMs: number
}

export interface WebhookBody {
  readonly type: 'match.turn' | 'match.ended'
  readonly timestamp: string
  readonly data: { readonly match_id: string; readonly user_ids?: string[]; readonly summary?: number }
}

/**
 * Compares lists, timers and webhooks with the committed rows. It keeps its own clock, and reads no ticket or reminder.
 */
export class AsyncHistory {
  readonly violations: Violation[] = []
  readonly situations = new Tally()
  /** The skipped time in which the cluster was down. */
  downtimeMs = 0
  commits = 0
  readonly #world: FleetWorld
  readonly #matches = new Map<string, Match>()
  /** Each match's turns, in order. */
  readonly #turns = new Map<string, Turn[]>()
  /** Both are keyed by `eventName`. */
  readonly #webhookIds = new Map<string, string>()
  readonly #delivered = new Set<string>()

  constructor(world: FleetWorld) {
    this.#world = world
    world.matches.onCommit = (table, _key, row) => {
      if (table === 'matches' && row) this.#commit(JSON.parse(row.data))
    }
  }

  get nowMs(): number {
    return this.#world.trueMs + this.#world.matches.skippedMs
  }

  /** Omits the matches that a server may already regard as expired. */
  openMatchIds(userId: string): string[] {
    return [...this.#matches.values()]
      .filter(({ status }) => status === 'lobby' || status === 'running')
      .filter(
        (match) => this.nowMs + TOLERANCE_MS < match.expiresAtMs && seatedUserIds(match).includes(userId),
      )
      .map(({ matchId }) => matchId)
  }

  /** `openBefore` has the player's open matches as of when the list was requested. */
  checkList(userId: string, openBefore: readonly string[], listedIds: readonly string[]): void {
    for (const matchId of this.openMatchIds(userId))
      if (openBefore.includes(matchId) && !listedIds.includes(matchId))
        this.fail("an open seat is missing from its player's list", `${userId} in ${matchId}`)
  }

  recordWebhook(id: string, { type, data }: WebhookBody, isAccepted: boolean): void {
    const { match_id: matchId, user_ids: userIds, summary: turn = 0 } = data
    const name = eventName(matchId, type === 'match.turn' ? turn : 'end')
    const earlierId = this.#webhookIds.get(name)
    this.#webhookIds.set(name, id)
    if (earlierId !== undefined && earlierId !== id) this.fail('two webhooks of a match differ', name)

    if (type === 'match.turn') {
      if (String(userIds) !== this.#turns.get(matchId)?.[turn - 1]?.mover)
        this.fail('a notification does not match a committed turn', `${name}: ${String(userIds)}`)
      if (isAccepted && earlierId && !this.#delivered.has(name)) this.count('turn notified after a failure')
    }
    if (isAccepted) this.#delivered.add(name)
  }

  /** Returns the work that is due now. */
  duties(): Duty[] {
    return [...this.#matches.values()].filter(hasStarted).flatMap((match) => this.#dutiesOf(match))
  }

  count(situation: (typeof ASYNC_SITUATIONS)[number]): void {
    this.situations.add(situation)
  }

  fail(rule: FleetRule, detail: string): void {
    this.#world.trace.add('checker', `${rule}: ${detail}`)
    this.violations.push({ rule, detail })
  }

  get #uptimeMs(): number {
    return this.nowMs - this.downtimeMs
  }

  #dutiesOf({ matchId, status }: Match): Duty[] {
    const turns = this.#turns.get(matchId) ?? []
    const turn = turns.at(-1)
    const detail = eventName(matchId, status === 'running' && turn ? turn.turn : 'end')
    const isDelivered = () => this.#delivered.has(detail)
    if (status !== 'running' || !turn)
      return [{ rule: 'a result was never delivered', detail, isDone: isDelivered }]

    const isOver = () => turns.at(-1) !== turn || this.#matches.get(matchId)?.status !== 'running'
    const isDue = this.#uptimeMs - turn.uptimeMs >= (turn.turnMs ?? MAX_IDLE_MS)
    return isDue
      ? [{ rule: 'a timer did not fire after the faults ended', detail, isDone: isOver }]
      : [{ rule: 'an open turn was never notified', detail, isDone: () => isOver() || isDelivered() }]
  }

  #commit(match: Match): void {
    const { matchId, lobby } = match
    this.commits++
    this.#matches.set(matchId, match)

    const seated = seatedUserIds(match)
    if (new Set(seated).size < seated.length)
      this.fail('a player has two open seats in one match', `${matchId}: ${seated.join()}`)
    if (!hasStarted(match)) return

    const turns = this.#turns.get(matchId) ?? []
    const state: AsyncState = JSON.parse(match.stateJson)
    const previous = turns.at(-1)
    if (state.turn === previous?.turn) return

    if (!previous && lobby?.rematch) this.count('rematch started')
    else if (!previous && lobby)
      this.count(lobby.isPublic ? 'waiting lobby started' : 'private lobby started')
    if (state.event === 'leave') this.count('player left')
    if (state.event === 'timer' && previous?.turn === state.turn - 1) this.#checkTimer(matchId, previous)

    turns[state.turn - 1] = { ...state, uptimeMs: this.#uptimeMs, downtimeMs: this.downtimeMs }
    this.#turns.set(matchId, turns)
  }

  #checkTimer(matchId: string, turn: Turn): void {
    this.count('timer fired')
    if (this.downtimeMs > turn.downtimeMs) this.count('timer survived downtime')

    const earlyMs = turn.uptimeMs + (turn.turnMs ?? Infinity) - this.#uptimeMs
    if (earlyMs > MAX_EARLY_MS)
      this.fail('an outage cost a turn', `${eventName(matchId, turn.turn)} ended ${earlyMs} ms early`)
  }
}

function seatedUserIds({ members }: Match): string[] {
  return members.filter(({ departure }) => !departure).map(({ userId }) => userId)
}

function eventName(matchId: string, turn: number | 'end'): string {
  return `${matchId} ${turn}`
}
