import { randomUUID } from 'node:crypto'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { signPlayerToken } from '../../src/backend/auth/player-tokens.ts'
import { connect, type GameSession, type Match } from '../../src/client/index.ts'
import type { Quiz } from '../../test/support/quiz-rules.ts'

export const PLAYER_KEY = 'the secret of the benchmark login service'
export const QUEUES = {
  quiz: {
    teams: 50,
    team_size: 1,
    min_players: 2,
    rules: join(import.meta.dirname, '../../test/support/quiz-rules.ts'),
  },
}
const ANSWER_LEAD_MS = 2_000

export interface Seat {
  readonly url: string
  readonly region?: string
}

export interface Answer {
  readonly ms: number
  readonly isAccepted: boolean
}

/** A running quiz with one real client for each seat. */
export class QuizTable implements Disposable {
  readonly players: { readonly userId: string; readonly match: Match<{ state: Quiz }> }[] = []
  /** How long after each deadline the first player saw the next round. */
  readonly timerDelaysMs: number[] = []
  readonly #sessions: GameSession[] = []

  static async start(seats: readonly Seat[]): Promise<QuizTable> {
    const table = new QuizTable()
    for (const seat of seats) await table.#join(seat)
    await table.host.match.start()
    return table
  }

  get host() {
    const [host] = this.players
    if (!host) throw new Error('the quiz has no players')
    return host
  }

  /** Waits until 2 s before the next round's deadline, and returns the number of that round. */
  async waitForLastMoment(): Promise<number> {
    const { match } = this.host
    const previous = match.state
    const { promise, resolve } = Promise.withResolvers<Quiz>()
    const stopListening = match.on('change', ({ state }) => {
      if (state && state.round !== previous?.round) resolve(state)
    })
    const { round, deadlineMs } = await promise
    stopListening()

    const nowMs = match.nowMs() ?? 0
    if (previous) this.timerDelaysMs.push(nowMs - previous.deadlineMs)
    await sleep(Math.max(0, deadlineMs - ANSWER_LEAD_MS - nowMs))
    return round
  }

  answer(round: number, players = this.players): Promise<Answer[]> {
    const startedAtMs = performance.now()
    return Promise.all(
      players.map(async ({ match }) => {
        const [{ status }] = await Promise.allSettled([match.move(round)])
        return { ms: performance.now() - startedAtMs, isAccepted: status === 'fulfilled' }
      }),
    )
  }

  [Symbol.dispose](): void {
    for (const session of this.#sessions) session.disconnect()
  }

  async #join({ url, ...options }: Seat): Promise<void> {
    const userId = randomUUID()
    const client = await connect(url, { token: signPlayerToken(PLAYER_KEY, userId) })
    const session = await client.start(userId, options)
    this.#sessions.push(session)

    const code = this.players[0]?.match.code
    const match = await (code
      ? session.joinLobby<{ state: Quiz }>(code)
      : session.createLobby<{ state: Quiz }>('quiz'))
    this.players.push({ userId, match })
  }
}
