import { setTimeout as sleep } from 'node:timers/promises'
import { expect } from '@jest/globals'
import type { GameSession, Match } from '#src/client/index.ts'
import { eventually } from '#support/eventually.ts'
import { secretOf, type View } from './rules.ts'
import { request } from './servers.ts'

/** Keeps a player who is in two games under the limit of five moves per second. */
const THINKING_MS = 250

export interface Types {
  readonly state: View
  readonly log: number | string
}

export interface Player {
  readonly session: GameSession<Types>
  readonly token: () => string
}

export interface Seat extends Player {
  readonly match: Match<Types>
}

/** A match whose players move without a break, and check everything that they receive. A failed check aborts `test`. */
export class Game {
  readonly #seats: readonly Seat[]
  readonly #test: AbortController
  /** The user ID of the player who made each acknowledged move. A move is its own index in this list. */
  readonly #movers: string[] = []
  readonly #logs = new Map<Seat, Types['log'][]>()
  readonly #results = new Map<Seat, unknown>()
  /** The servers to which the next moves go over HTTP. */
  readonly #detours: string[] = []
  readonly #playing: Promise<void>
  #isFinishing = false
  /** What the match is waiting for. */
  #step = ''

  constructor(seats: readonly Seat[], test: AbortController) {
    this.#seats = seats
    this.#test = test
    expect(new Set(seats.map(({ match }) => match.id)).size).toBe(1)

    for (const seat of seats) this.#listen(seat)
    this.#playing = this.#play().catch((error) => test.abort(error))
  }

  /** Waits until each of these servers has applied a move, and both players have then moved with their clients. */
  async playThrough(urls: readonly string[]): Promise<void> {
    this.#detours.push(...urls)
    const count = this.#movers.length + 1 + urls.length + this.#seats.length
    await this.#until('the players have moved', () => this.#movers.length >= count)
  }

  /** Ends the match, and checks that the state and both logs have exactly the acknowledged moves. */
  async finish(): Promise<void> {
    await this.playThrough([])
    this.#isFinishing = true
    await this.#playing
    await this.#seats[0]?.match.move('finish')

    for (const seat of this.#seats) {
      const { userId } = seat.session
      const log = this.#movers.flatMap((mover, move) =>
        mover === userId ? [move, secretOf(userId)] : [move],
      )
      await this.#until(
        `${userId} has the result and the log`,
        () => this.#results.has(seat) && Number(this.#logs.get(seat)?.length) >= log.length,
      )

      expect(this.#results.get(seat)).toEqual({ reason: 'finished', result: 'finished' })
      expect(seat.match.state?.moves).toEqual([...this.#movers.keys()])
      expect(this.#logs.get(seat)).toEqual(log)
      expect(await Array.fromAsync(seat.match.readLog(), ({ data }) => data)).toEqual(log)
    }
  }

  #listen(seat: Seat): void {
    const log: Types['log'][] = []
    this.#logs.set(seat, log)

    seat.match.on('log', ({ data }) => log.push(data))
    seat.match.on('change', ({ state }) => this.#checkSecrets(seat, state))
    seat.match.on('ended', (result) => {
      this.#results.set(seat, result)
      if (this.#isFinishing) return
      const details = { result, isAsync: seat.match.isAsync, moves: this.#movers.length, step: this.#step }
      this.#test.abort(new Error(`A match ended early: ${JSON.stringify(details)}`))
    })
  }

  async #play(): Promise<void> {
    while (!this.#isFinishing) {
      const move = this.#movers.length
      this.#step = 'a player to see their turn'
      const seat = await this.#until(`a player sees that move ${move} is theirs`, () =>
        this.#seats.find(
          ({ match: { state }, session }) => state?.moves.length === move && state.turn === session.userId,
        ),
      )
      await sleep(THINKING_MS)

      const url = this.#detours.shift()
      this.#step = `a move by a player in ${seat.session.region}, over ${url ?? 'their client'}`
      await (url ? this.#moveOverHttp(seat, url, move) : seat.match.move(move))
      this.#movers.push(seat.session.userId)
    }
  }

  /** A client uses only the server that it is connected to, which is rarely the main server. */
  async #moveOverHttp(seat: Seat, url: string, move: number): Promise<void> {
    const matchUrl = `${url}/game/matches/${seat.match.id}`
    const read = await request(matchUrl, seat.token())
    expect(read).toMatchObject({ status: 200, body: { state: { secret: secretOf(seat.session.userId) } } })

    const { state_version } = read.body as { state_version: number }
    const written = await request(`${matchUrl}/moves`, seat.token(), { move, state_version })
    expect(written).toMatchObject({ status: 200 })
    this.#checkSecrets(seat, [read, written])
  }

  #checkSecrets(viewer: Seat, received: unknown): void {
    const text = JSON.stringify(received)
    if (this.#seats.some((seat) => seat !== viewer && text.includes(secretOf(seat.session.userId))))
      this.#test.abort(new Error(`${viewer.session.userId} received the opponent's secret: ${text}`))
  }

  async #until<T>(what: string, check: () => T | undefined | false): Promise<T> {
    const { signal } = this.#test
    const result = await eventually(what, () => signal.aborted || check())
    signal.throwIfAborted()
    return result as T
  }
}
