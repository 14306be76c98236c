import { between, type RandomStream } from '../../src/base/rng.ts'
import { type Runtime, withDeadline } from '../../src/base/runtime-port.ts'
import type { FleetWorld } from '../../test/support/simulation/fleet/fleet-world.ts'
import { MatchSocket } from '../../test/support/simulation/fleet/matches/match-socket.ts'
import { TURN_RULES, type TurnState } from '../../test/support/simulation/fleet/turns/turn-rules.ts'
import { SimClock } from '../../test/support/simulation/world/sim-clock.ts'
import { SimProcess, simRuntime } from '../../test/support/simulation/world/sim-process.ts'

export const QUEUE = 'duel'

const MEAN_TURN_MS = 3_000
const MEAN_TURNS_PER_MATCH = 40
const MEAN_MATCHES_PER_SESSION = 5
const SCORE_INTERVAL_MS = 10_000
/** The other players watch their opponents. */
const WATCHES_TOP_SHARE = 0.25
const MAX_RATING = 100_000
/** A score differs from the player's rating by up to this much. */
const SCORE_SPREAD = 1_000
const TIMEOUT_MS = 10_000
const MAX_RESPONSE_BYTES = 64 * 1024

/** Any move can end the match, so that matches end at a steady rate even in a short run. */
export const RULES: typeof TURN_RULES = {
  ...TURN_RULES,
  reduce(state, event, context) {
    const isLast = state && event.type === 'move' && context.random() < 1 / MEAN_TURNS_PER_MATCH
    return isLast ? { state, result: {} } : TURN_RULES.reduce(state, event, context)
  },
}

interface MatchView {
  readonly match_id: string
  readonly status: string
  readonly state_version: number
  readonly state: TurnState | null
}

/** Plays duels through one server, saves scores, and watches the opponent or the top. */
export class Player {
  readonly #world: FleetWorld
  readonly #origin: string
  readonly #record: (event: string) => void
  readonly #simProcess: SimProcess
  readonly #runtime: Runtime
  readonly #random: RandomStream
  readonly #watchesTop: boolean
  #socket: MatchSocket<MatchView> | undefined
  #opponent: string | undefined
  #lastTurn = ''
  #matchEnd = Promise.withResolvers<void>()

  constructor(world: FleetWorld, userId: string, origin: string, record: (event: string) => void) {
    const { scheduler, seed } = world
    const simProcess = new SimProcess(userId, scheduler)
    this.#world = world
    this.#origin = origin
    this.#record = record
    this.#simProcess = simProcess
    this.#runtime = simRuntime({ scheduler, seed, simProcess, clock: new SimClock(scheduler) })
    this.#random = this.#runtime.random('behavior')
    this.#watchesTop = this.#random.next() < WATCHES_TOP_SHARE
  }

  /** Resolves when the player has left. */
  async play(): Promise<void> {
    const userId = this.#simProcess.name
    const { session_id } = JSON.parse(await this.#request('POST', '/game/start', { user_id: userId }))
    await this.#connect(session_id)
    if (this.#watchesTop) this.#send({ type: 'watch', players: 'top' })
    void this.#saveScores()

    let number = 0
    do {
      this.#matchEnd = Promise.withResolvers()
      await this.#request('PUT', `/game/players/${userId}/ticket`, { queue: QUEUE, number: ++number })
      await this.#matchEnd.promise
    } while (this.#random.next() >= 1 / MEAN_MATCHES_PER_SESSION)

    await this.#request('POST', '/game/exit', { session_id })
    this.#record('Exits')
    this.#simProcess.kill()
  }

  #connect(sessionId: string): Promise<void> {
    const url = new URL(`/game/sessions/${sessionId}/live`, this.#origin)
    return new Promise((resolve) => {
      this.#socket = new MatchSocket<MatchView>(this.#world.network, this.#random, this.#simProcess, url, {
        opened: resolve,
        message: ({ type, match }) => this.#receive(type, match),
        closed: () => {},
      })
    })
  }

  #receive(type: string, match: MatchView | undefined): void {
    if (type === 'players' && !this.#watchesTop) this.#record("Opponents' scores seen")
    if (match?.status === 'ended') return this.#matchEnd.resolve()
    if (!match?.state) return

    const { mover, turn } = match.state
    if (mover === this.#simProcess.name) void this.#move(match, turn)
    else if (mover !== this.#opponent && !this.#watchesTop) {
      this.#opponent = mover
      this.#send({ type: 'watch', players: [mover] })
    }
  }

  async #move({ match_id, state_version }: MatchView, turn: number): Promise<void> {
    if (this.#lastTurn === `${match_id} ${turn}`) return
    this.#lastTurn = `${match_id} ${turn}`

    await this.#runtime.sleep(between(this.#random, 0.5, 1.5) * MEAN_TURN_MS)
    const body = { user_id: this.#simProcess.name, move: turn, state_version, update_id: String(turn) }
    await this.#request('POST', `/game/matches/${match_id}/moves`, body)
    this.#record('Moves')
  }

  async #saveScores(): Promise<void> {
    const rating = between(this.#random, 0, MAX_RATING)
    while (this.#simProcess.isAlive) {
      this.#send({ type: 'score', score: Math.round(rating + between(this.#random, -1, 1) * SCORE_SPREAD) })
      this.#record('Scores sent')
      await this.#runtime.sleep(SCORE_INTERVAL_MS)
    }
  }

  #send(message: object): void {
    this.#socket?.send(message)
  }

  /** There are no faults, so a failed request ends the benchmark. */
  async #request(method: 'POST' | 'PUT', path: string, body: object): Promise<string> {
    const response = await withDeadline(this.#runtime, TIMEOUT_MS, ({ signal }) =>
      this.#world.network.client(this.#simProcess).send({
        method,
        url: this.#origin + path,
        headers: { 'content-type': 'application/json' },
        body: JSON.stringify(body),
        signal,
        maxResponseBytes: MAX_RESPONSE_BYTES,
      }),
    )
    if (response.status >= 400) throw new Error(`${method} ${path} failed: ${response.body}`)
    return response.body
  }
}
