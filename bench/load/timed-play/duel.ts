import { randomInt } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import type { GamemeshError, GameSession, Match } from '../../../src/client/index.ts'
import { type Move, type State, TURN_MS } from '../../../test/support/load/timed-rules.ts'

const MIN_THINKING_MS = 1_000
const MAX_THINKING_MS = 7_000
/** How long a player takes to repeat a move after the game has shown an error. */
const REPEAT_AFTER_MS = 1_000

export type TimedMatch = Match<{ state: State; move: Move }>

/** A turn as its player experienced it. A time is Infinity until the event happens. */
export interface Turn {
  readonly number: number
  readonly seenAtMs: number
  movedAtMs: number
  confirmedAtMs: number
}

/** Two players who play a timed match with the real client, and record what they see. */
export class Duel implements Disposable {
  readonly sessions: readonly [GameSession, GameSession]
  /** The turns that their players have seen, by number. */
  readonly turns = new Map<number, Turn>()
  readonly acknowledgedMoveIds: number[] = []
  /** The codes of the errors that a game would have shown. */
  readonly errors: string[] = []
  /** If true, the first player moves at once and the second never does, so a timer is always about to fire. */
  readonly hasIdlePlayer: boolean
  matchId = ''
  readonly #turnMs: number
  #nextMoveId = 0
  #isStopped = false

  /** `turnMs` applies from the second turn on. */
  constructor(sessions: readonly [GameSession, GameSession], hasIdlePlayer: boolean, turnMs = TURN_MS) {
    this.sessions = sessions
    this.hasIdlePlayer = hasIdlePlayer
    this.#turnMs = turnMs
  }

  async start(): Promise<void> {
    await Promise.all(this.sessions.map((session) => this.join(session)))
  }

  /** Returns the first turn that a player saw after the given time. */
  firstTurnAfter(atMs: number): Turn | undefined {
    return this.turns.values().find(({ seenAtMs }) => seenAtMs > atMs)
  }

  [Symbol.dispose](): void {
    this.#isStopped = true
    for (const session of this.sessions) session.disconnect()
  }

  /** Starts one of the two players. */
  async join(session: GameSession): Promise<void> {
    const seat = this.sessions.indexOf(session)
    const match: TimedMatch = await session.play('timed', { pool: this.sessions[0].userId })
    this.matchId = match.id
    if (this.hasIdlePlayer && seat === 1) return

    session.on('ended', ({ reason }) => this.#recordError(`session ${reason}`))
    match.on('ended', ({ reason }) => this.#recordError(`match ${reason}`))
    match.on('change', ({ state }) => {
      if (!state) return
      const number = state.turns.length
      if (number % 2 === seat && !this.turns.has(number)) void this.#takeTurn(match, number)
    })
  }

  async #takeTurn(match: TimedMatch, number: number): Promise<void> {
    const turn = { number, seenAtMs: performance.now(), movedAtMs: Infinity, confirmedAtMs: Infinity }
    this.turns.set(number, turn)
    if (!this.hasIdlePlayer)
      await sleep(randomInt(MIN_THINKING_MS, MAX_THINKING_MS), undefined, { ref: false })

    turn.movedAtMs = performance.now()
    while (match.state?.turns.length === number) {
      if (this.#isStopped) return
      await this.#move(match, number)
    }
    turn.confirmedAtMs = performance.now()
  }

  async #move(match: TimedMatch, turn: number): Promise<void> {
    const id = this.#nextMoveId++
    try {
      await match.move({ id, turn, nextTurnMs: this.#turnMs })
      // The final state may have been read before this move was applied.
      if (!this.#isStopped) this.acknowledgedMoveIds.push(id)
    } catch (error) {
      this.#recordError((error as GamemeshError).code)
      await sleep(REPEAT_AFTER_MS)
    }
  }

  /** After the stop, the benchmark ends the match itself, and a late response can still report that. */
  #recordError(code: string): void {
    if (!this.#isStopped) this.errors.push(code)
  }
}
