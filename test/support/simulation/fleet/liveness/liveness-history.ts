import { hasStarted, type Match } from '#src/backend/matches/match.ts'
import { Tally, type Violation } from '#src/lab/simulator/world/trace.ts'
import type { WebhookBody } from '../async/async-history.ts'
import type { FleetWorld } from '../fleet-world.ts'
import type { FleetRule } from '../rules.ts'
import type { ClusterTime } from './cluster-time.ts'
import { type GameState, type QueueName } from './liveness-rules.ts'
import type { PlannedFault, PlannedServer } from './planned-server.ts'

/**
 * What the cluster owes the players and the studio. A cluster whose only faults are dead servers meets these limits.
 */
export const DUTIES = {
  start: { limitMs: 5_000, rule: 'a session did not start in time' },
  'forwarded start': { limitMs: 5_000, rule: 'a main server without the store did not forward a start' },
  disconnect: { limitMs: 5_000, rule: 'a server without the store kept its player' },
  'live match': { limitMs: 5_000, rule: 'strangers were not matched in time' },
  'async match': { limitMs: 10_000, rule: 'strangers were not matched in time' },
  move: { limitMs: 5_000, rule: 'a move was not accepted in time' },
  'live update': { limitMs: 5_000, rule: 'a player did not see a turn in time' },
  // If a server dies right after its write, only the next poll finds the turn.
  'async update': { limitMs: 32_000, rule: 'a player did not see a turn in time' },
  'attended timer': { limitMs: 5_000, rule: 'a live timer fired late' },
  'unattended timer': { limitMs: 30_000, rule: 'a live timer fired late' },
  deadline: { limitMs: 30_000, rule: 'an asynchronous deadline fired late' },
  // Allows time for another server to take the task over.
  task: { limitMs: 80_000, rule: 'a task was not answered in time' },
  notification: { limitMs: 30_000, rule: 'a turn was not notified in time' },
  result: { limitMs: 40_000, rule: 'a result was not delivered in time' },
} as const satisfies Record<string, { limitMs: number; rule: FleetRule }>
type DutyName = keyof typeof DUTIES
/** These duties rely on stored reminders, so they can wait for the servers to adopt a new time. */
const SWEPT_DUTIES = new Set<DutyName>(['unattended timer', 'deadline', 'notification', 'result'])

/** No limit starts to run until this long after a fault has begun. */
const DETECTION_MS = 10_000
/** The extra time per faulty server for a game in which a player uses them. A failover pauses a match for this long. */
const FAILOVER_MS = 15_000
/** Covers the skew of healthy clocks. */
const EARLY_TOLERANCE_MS = 500
/** A server whose time is further from the store's can reject valid tokens. */
const MAX_TIME_ERROR_MS = 1_000
/** The first turn begins at most this long before the match is committed. */
const MAX_START_MS = 6_000

/**
 * - A `settled` player uses only one healthy server.
 * - A `roaming` player begins at a faulty server, and fails over as the real client does.
 * - A `hostile` player has a socket on a healthy server, but keeps sending requests to a faulty one.
 */
export type Role = 'settled' | 'roaming' | 'hostile'

/** The script of two strangers. One of them is always settled. */
export interface Game {
  /** Also the pool, so the two can meet nobody else. */
  readonly name: string
  readonly queue: QueueName
  readonly userIds: readonly [settled: string, opponent: string]
  readonly opponentRole: Role
  /** The move of this turn requests a task. */
  readonly taskTurn: number
  /** Nobody moves in this turn or later, so a timer ends the match. */
  readonly idleTurn: number
  /** False if the players disconnect at the idle turn. */
  readonly isAttended: boolean
}

interface Duty {
  readonly name: DutyName
  readonly fromMs: number
  readonly game: Game | undefined
}

interface Turn extends GameState {
  /** The turn cannot have begun before this time. */
  readonly earliestMs: number
}

/**
 * Judges what the players and the studio experience, by the true time.
 * It knows nothing about how servers handle faults.
 */
export class LivenessHistory {
  readonly violations: Violation[] = []
  readonly fulfilled = new Tally()
  readonly #world: FleetWorld
  readonly #faults: readonly PlannedFault[]
  readonly #time: ClusterTime
  readonly #duties = new Map<string, Duty>()
  /** The keys are user IDs. */
  readonly #games = new Map<string, Game>()
  /** The keys are match IDs. */
  readonly #turns = new Map<string, Turn | 'ended'>()

  constructor(world: FleetWorld, faults: readonly PlannedFault[], time: ClusterTime) {
    this.#world = world
    this.#faults = faults
    this.#time = time
    world.matches.onCommit = (table, _key, row) => {
      if (table === 'matches' && row) this.#commit(JSON.parse(row.data))
    }
  }

  get hasOpenDuties(): boolean {
    return this.#duties.size > 0
  }

  addGame(game: Game): void {
    for (const userId of game.userIds) this.#games.set(userId, game)
  }

  /** Starts the duty's limit after `delayMs`, unless the duty is already open. */
  expect(name: DutyName, subject: string, game?: Game, delayMs = 0): void {
    const key = dutyKey(name, subject)
    if (!this.#duties.has(key)) this.#duties.set(key, { name, game, fromMs: this.#nowMs + delayMs })
  }

  fulfill(name: DutyName, subject: string): void {
    this.checkLimits()
    if (this.#duties.delete(dutyKey(name, subject))) this.fulfilled.add(name)
  }

  checkLimits(): void {
    for (const [key, duty] of this.#duties) {
      const { limitMs, rule } = DUTIES[duty.name]
      const waitedMs = this.#nowMs - duty.fromMs
      if (waitedMs <= limitMs || waitedMs <= limitMs + this.#allowanceMs(duty)) continue

      this.#duties.delete(key)
      this.#fail(rule, `waited ${formatSeconds(waitedMs)} for the ${key}`, duty.game)
    }
  }

  recordWebhook({ type, data }: WebhookBody): void {
    if (type === 'match.ended') this.fulfill('result', data.match_id)
    else this.fulfill('notification', turnName(data.match_id, data.summary ?? 0))
  }

  /** A player who sees a turn no longer waits for the earlier ones. */
  recordView({ queue }: Game, userId: string, turn: number): void {
    this.fulfill(`${queue} match`, userId)
    for (let seen = 1; seen <= turn; seen++) this.fulfill(`${queue} update`, turnName(userId, seen))
  }

  recordSessionEnd(userId: string): void {
    this.#fail("a connected player's session ended", userId, this.#games.get(userId))
  }

  recordUnready(server: string, wasFaulty: boolean, response: string): void {
    const rule = wasFaulty ? 'a server did not recover from a clock jump' : 'a healthy server was not ready'
    this.#fail(rule, `${server}: ${response}`)
  }

  recordTime({ name, fault }: PlannedServer, errorMs: number): void {
    if (Math.abs(errorMs) > MAX_TIME_ERROR_MS && this.#time.mustBeRight(this.#nowMs, fault))
      this.#fail("a server's time was wrong", `${name} was off by ${formatSeconds(errorMs)}`)
  }

  get #nowMs(): number {
    return this.#world.scheduler.nowMs
  }

  #allowanceMs({ name, fromMs, game }: Duty): number {
    const begun = this.#faults.filter(({ atMs }) => atMs <= this.#nowMs)
    // An intermittent fault can have begun again at any time, and a corrected one ends with a second jump or a restart.
    const detectionsMs = begun.map(({ atMs, downMs = 0, upMs }) => {
      const changedAtMs = upMs === undefined ? atMs + downMs : Math.max(atMs, fromMs)
      return changedAtMs + DETECTION_MS - fromMs
    })
    const failovers = game && game.opponentRole !== 'settled' ? begun.length : 0
    const sweepDelayMs = SWEPT_DUTIES.has(name)
      ? this.#time.sweepDelayMs(fromMs, this.#nowMs, DUTIES[name].limitMs)
      : 0
    return Math.max(sweepDelayMs, ...detectionsMs) + failovers * FAILOVER_MS
  }

  #commit(match: Match): void {
    const { matchId } = match
    const game = this.#games.get(match.members[0]?.userId ?? '')
    const previous = this.#turns.get(matchId)
    if (!game || !hasStarted(match) || previous === 'ended') return

    // A player who already waits in the lobby learns of the start like any turn, which has its own limit.
    if (match.lobby) this.fulfill('async match', match.members[0]?.userId ?? '')

    const state: GameState = JSON.parse(match.stateJson)
    if (match.status !== 'ended' && state.turn === previous?.turn) return
    if (previous) this.#closeTurn(game, turnName(matchId, previous.turn))
    if (match.status !== 'ended') return this.#openTurn(game, matchId, state)

    this.#turns.set(matchId, 'ended')
    this.expect('result', matchId, game)
    if (match.endReason !== 'finished')
      this.#fail('a match was cut short', `${matchId}: ${match.endReason}`, game)
    else if (previous) this.#checkTimeout(game, matchId, previous)
  }

  #openTurn(game: Game, matchId: string, state: GameState): void {
    const { turn, mover, sentAtMs = this.#nowMs - MAX_START_MS } = state
    const subject = turnName(matchId, turn)
    this.#turns.set(matchId, { ...state, earliestMs: sentAtMs })

    if (game.isAttended || turn <= game.idleTurn)
      for (const userId of game.userIds) this.expect(`${game.queue} update`, turnName(userId, turn), game)
    if (!mover) return this.expect('task', subject, game)

    this.expect(timerDuty(game), subject, game, this.#time.longestTurnMs(game.queue, this.#nowMs))
    if (game.queue === 'async') this.expect('notification', subject, game)
  }

  #closeTurn(game: Game, subject: string): void {
    this.fulfill('task', subject)
    this.#duties.delete(dutyKey(timerDuty(game), subject))
    this.#duties.delete(dutyKey('notification', subject))
  }

  #checkTimeout(game: Game, matchId: string, { turn, mover, earliestMs }: Turn): void {
    const shortestMs = this.#time.shortestTurnMs(game.queue, earliestMs, this.#nowMs)
    const earlyMs = earliestMs + shortestMs - this.#nowMs
    const isSelfInflicted = game.opponentRole === 'hostile' && mover === game.userIds[1]
    const detail = `${turnName(matchId, turn)} of ${mover}`

    if (earlyMs > EARLY_TOLERANCE_MS)
      this.#fail('a timer fired early', `${detail}, by ${formatSeconds(earlyMs)}`, game)
    else if (turn < game.idleTurn && !isSelfInflicted && shortestMs > 0)
      this.#fail('a prompt player lost a turn', detail, game)
    else this.fulfilled.add(timerDuty(game))
  }

  /** A lasting fault breaks the same rule many times, so only the trace has the repeats. */
  #fail(rule: FleetRule, what: string, game?: Game): void {
    const context = game ? ` (${game.queue}: ${game.userIds.join(' and ')})` : ''
    const detail = `at ${formatSeconds(this.#nowMs)}, ${what}${context}`
    this.#world.trace.add('checker', `${rule}: ${detail}`)
    if (!this.violations.some((violation) => violation.rule === rule)) this.violations.push({ rule, detail })
  }
}

function timerDuty({ queue, isAttended }: Game): DutyName {
  if (queue === 'async') return 'deadline'
  return isAttended ? 'attended timer' : 'unattended timer'
}

function dutyKey(name: DutyName, subject: string): string {
  return `${name} of ${subject}`
}

export function turnName(owner: string, turn: number): string {
  return `${owner} turn ${turn}`
}

function formatSeconds(ms: number): string {
  return `${(ms / 1_000).toFixed(1)} s`
}
