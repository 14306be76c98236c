import type { MatchConfig } from '../../backend/matches/match-config.ts'
import { chooseTeam } from '../../backend/matches/roster.ts'
import type { OnTask } from '../../backend/matches/tasks/on-task.ts'
import { integerBelow, type RandomStream } from '../../base/rng.ts'
import { TestMatch } from '../test-match.ts'
import { callHook } from './call-hook.ts'
import { corrupt, inRandomOrder, pick } from './choices.ts'
import type { Act, Action } from './recording.ts'
import { runWithPauses } from './yield.ts'

/** With `maxMoves`, only the turns since the last move count, so that a game can reach any limit. */
const MAX_TURNS = 1_000
/** Applies if the module does not export `moves`. */
const MAX_HOSTILE_ONLY_TURNS = 30
/** A server accepts a player's moves at this interval. */
const MIN_TURN_MS = 200
/** How long the players wait if no timer is set. */
const IDLE_WAIT_MS = 60_000
const ASYNC_IDLE_WAIT_MS = 24 * 3_600_000
/** In an asynchronous match, a player can sleep through warnings before the timer that ends the turn. */
const MAX_MISSED_TIMERS = 3
/** The probabilities per turn in a hostile game. */
const PROBABILITIES = {
  hostileMove: 0.4,
  hostileAnswer: 0.4,
  timeout: 0.05,
  presence: 0.05,
  leave: 0.03,
  join: 0.2,
}
/** How often the players get to move before a pending task is answered. */
const SLOW_ANSWER_PROBABILITY = 0.3
/** Shrinking repeats the leak check for every shorter game that it tries, so it takes fewer samples than a test. */
const SHRINKING_LEAK_SAMPLES = 50

export type PlaytestQueue = Pick<
  MatchConfig,
  | 'teams'
  | 'teamSize'
  | 'minPlayers'
  | 'backfill'
  | 'awayMs'
  | 'maxDurationMs'
  | 'isAsync'
  | 'allowsRejoin'
  | 'maxStateBytes'
> & { readonly name?: string }

export interface GameSettings {
  readonly queue: PlaytestQueue
  /** Every player's ticket data. */
  readonly data: unknown
  readonly profile: unknown
  readonly onTask: OnTask | undefined
  readonly hasMoves: boolean
  readonly hasSecrets: boolean
  /** Whether to find out if the players have different views. */
  readonly comparesViews: boolean
  readonly maxMoves: number | undefined
  /** A hostile game also has invalid moves and answers, timeouts, disconnects, departures and joins. */
  readonly isHostile: boolean
  readonly random: RandomStream
  /** Makes `play` throw when it is aborted. */
  readonly signal: AbortSignal
}

export interface PlayedGame {
  readonly isHostile: boolean
  readonly playerCount: number
  /** The number of listed moves that the rules accepted. */
  readonly moveCount: number
  readonly firstRejection: string | undefined
  /** Whether the rules ever named a player in `turn`. */
  readonly hadTurn: boolean
  readonly hadTask: boolean
  readonly hadDifferentViews: boolean
  readonly isEndedByTimer: boolean
  readonly isFinished: boolean
  /** Whether the game was still running when it reached `maxMoves`. */
  readonly hasReachedMaxMoves: boolean
  readonly result: unknown
}

export function playerName(seat: number): string {
  return `p${seat + 1}`
}

/** Plays all seats of one match. */
export class RandomGame {
  readonly #match: TestMatch
  readonly #record: Act
  readonly #settings: GameSettings
  readonly #playedMoves: unknown[] = []
  readonly #answers: unknown[] = []
  readonly #matchId = crypto.randomUUID()
  #firstRejection: string | undefined
  #turnCount = 0
  #hadTurn = false
  #hadTask = false
  #hadDifferentViews = false
  #isEndedByTimer = false

  constructor(match: TestMatch, act: Act, settings: GameSettings) {
    this.#match = match
    this.#record = act
    this.#settings = settings
  }

  async play(): Promise<PlayedGame> {
    const { queue, onTask, hasMoves, isHostile, random } = this.#settings
    const maxTurns = hasMoves ? MAX_TURNS : MAX_HOSTILE_ONLY_TURNS
    const expiresAtMs = queue.isAsync ? Infinity : this.#match.nowMs + queue.maxDurationMs
    const playerCount = this.#match.players.length
    let wasIdle = false

    await this.#checkTimer()
    await this.#checkLeaks()
    while (this.#turnCount < maxTurns && this.#match.nowMs < expiresAtMs && !this.#hasReachedMaxMoves) {
      this.#turnCount++
      this.#hadTurn ||= this.#match.turn.length > 0
      this.#hadTask ||= this.#match.awaitsAnswer
      this.#hadDifferentViews ||= this.#settings.comparesViews && this.#haveDifferentViews()
      await this.#advance(MIN_TURN_MS * (1 + integerBelow(random, 5)))
      if (isHostile) await this.#disturb()
      if (this.#match.endReason) break

      if (onTask && this.#match.awaitsAnswer) {
        const hasMoved = random.next() < SLOW_ANSWER_PROBABILITY && (await this.#playListedMove())
        if (!hasMoved) await this.#answerTask(onTask)
        wasIdle = false
        continue
      }

      const isIdle = hasMoves && !(await this.#playListedMove())
      // Without the hook, only a timer can end the wait for an answer.
      if (isIdle && this.#match.awaitsAnswer && this.#match.timerAtMs === undefined) break
      if (isIdle && !wasIdle) await this.#act('assertNotStuck')
      if (isIdle) await this.#waitForTimer()
      wasIdle = isIdle
    }

    // A departure can also block a game that was already waiting.
    if (wasIdle && !this.#match.endReason) await this.#act('assertNotStuck')

    return {
      isHostile,
      playerCount,
      moveCount: this.#playedMoves.length,
      firstRejection: this.#firstRejection,
      hadTurn: this.#hadTurn,
      hadTask: this.#hadTask || this.#match.awaitsAnswer,
      hadDifferentViews: this.#hadDifferentViews,
      isEndedByTimer: this.#isEndedByTimer,
      isFinished: this.#isFinished,
      hasReachedMaxMoves: this.#hasReachedMaxMoves,
      result: this.#match.result,
    }
  }

  get #isFinished(): boolean {
    return this.#match.endReason !== undefined && this.#match.endReason !== 'expired'
  }

  get #hasReachedMaxMoves(): boolean {
    return this.#playedMoves.length === this.#settings.maxMoves && !this.#match.endReason
  }

  async #act(...action: Action): Promise<Error | undefined> {
    const rejection = await this.#record(...action)
    await this.#checkTimer()
    await this.#checkLeaks()
    return rejection
  }

  async #checkTimer(): Promise<void> {
    const { maxDurationMs, isAsync } = this.#settings.queue
    const maxMinutes = maxDurationMs / 60_000
    try {
      this.#match.assertTimerFits(maxMinutes)
    } catch (error) {
      // Only a call that fails belongs in the recording.
      if (isAsync) await this.#record('assertTimerFits')
      else await this.#record('assertTimerFits', maxMinutes)
      throw error
    }
  }

  /** One sample of each event is enough, because a playtest has tens of thousands of events. */
  async #checkLeaks(): Promise<void> {
    const { hasSecrets, signal } = this.#settings
    try {
      if (hasSecrets) await runWithPauses(TestMatch.pausable(this.#match).assertNoLeak(1), signal)
    } catch (error) {
      // Only a call that fails belongs in the recording.
      await this.#record('assertNoLeak', SHRINKING_LEAK_SAMPLES)
      throw error
    }
  }

  #haveDifferentViews(): boolean {
    return new Set(this.#match.players.map(({ userId }) => JSON.stringify(this.#match.view(userId)))).size > 1
  }

  async #advance(ms: number): Promise<void> {
    if (this.#match.endReason) return

    await this.#act('advance', ms)
    this.#isEndedByTimer = this.#isFinished
  }

  async #playListedMove(): Promise<boolean> {
    const { maxMoves, random } = this.#settings
    for (const { userId } of inRandomOrder(random, this.#match.players)) {
      for (const move of inRandomOrder(random, await this.#listMoves(userId))) {
        const rejection = await this.#act('move', userId, move)
        if (!rejection) {
          this.#playedMoves.push(move)
          if (maxMoves !== undefined) this.#turnCount = 0
          return true
        }
        this.#firstRejection ??= `${JSON.stringify(move)} was rejected with "${rejection.message}"`
      }
    }
    return false
  }

  async #answerTask(onTask: OnTask): Promise<void> {
    const { queue, data = null, profile = null, isHostile, random, signal } = this.#settings
    const { task, players } = this.#match
    const request = {
      matchId: this.#matchId,
      queue: queue.name ?? 'test',
      players: players.map(({ userId, team }) => ({ userId, team, skill: 0, data, profile, ready: true })),
      task,
    }
    const answer = await callHook(onTask, request, signal)
    this.#answers.push(answer)

    if (isHostile && random.next() < PROBABILITIES.hostileAnswer) {
      const rejection = await this.#act('answer', corrupt(random, answer))
      if (!rejection) return
    }
    await this.#act('answer', answer, JSON.stringify(task))
  }

  async #disturb(): Promise<void> {
    const { queue, random } = this.#settings
    const happens = (probability: number) => !this.#match.endReason && random.next() < probability
    const player = pick(random, this.#match.players)
    if (!player) return

    if (happens(PROBABILITIES.hostileMove)) await this.#sendHostileMove(player.userId)
    if (this.#match.awaitsAnswer && happens(PROBABILITIES.hostileAnswer)) await this.#sendHostileAnswer()
    if (happens(PROBABILITIES.timeout)) await this.#missTurn()
    if (player.isAway) await this.#act('back', player.userId)
    else if (queue.awayMs !== undefined && happens(PROBABILITIES.presence))
      await this.#act('away', player.userId)
    if (happens(PROBABILITIES.leave)) await this.#act('leave', player.userId)
    if (this.#match.backfill && happens(PROBABILITIES.join)) await this.#join()
  }

  /** Sends a damaged move, or repeats anyone's earlier move. */
  async #sendHostileMove(userId: string): Promise<void> {
    const { random } = this.#settings
    const earlier = pick(random, this.#playedMoves) ?? null
    const move =
      random.next() < 0.2 ? earlier : corrupt(random, pick(random, await this.#listMoves(userId)) ?? earlier)
    await this.#act('move', userId, move)
  }

  /**
   * Repeats or damages an earlier answer.
   * Until there is one, it uses a move, which a computer's answer often resembles.
   */
  async #sendHostileAnswer(): Promise<void> {
    const { random } = this.#settings
    const earlier = pick(random, this.#answers) ?? pick(random, this.#playedMoves) ?? null
    await this.#act('answer', random.next() < 0.5 ? earlier : corrupt(random, earlier))
  }

  /** Seats a new player, or one who has left. */
  async #join(): Promise<void> {
    const { queue, data, profile, random } = this.#settings
    const { players } = this.#match
    const freeSeats = Array.from(
      { length: queue.teams },
      (_, team) => queue.teamSize - players.filter((player) => player.team === team).length,
    )

    const team = chooseTeam(freeSeats, 1)
    const userId = playerName(integerBelow(random, 2 * queue.teams * queue.teamSize))
    if (team !== undefined) await this.#act('join', { userId, team, data, profile })
  }

  async #missTurn(): Promise<void> {
    const { queue, random } = this.#settings
    const timers = queue.isAsync ? 1 + integerBelow(random, MAX_MISSED_TIMERS) : 1
    for (let missed = 0; missed < timers; missed++) await this.#waitForTimer()
  }

  async #waitForTimer(): Promise<void> {
    const { timerAtMs, nowMs } = this.#match
    const idleWaitMs = this.#settings.queue.isAsync ? ASYNC_IDLE_WAIT_MS : IDLE_WAIT_MS
    await this.#advance(timerAtMs === undefined ? idleWaitMs : Math.ceil(timerAtMs - nowMs))
  }

  async #listMoves(userId: string): Promise<unknown[]> {
    try {
      return this.#settings.hasMoves ? this.#match.moves(userId) : []
    } catch (error) {
      // Only a call that fails belongs in the recording.
      await this.#act('moves', userId)
      throw error
    }
  }
}
