import type { IncomingResponse } from '../../../../src/backend/regions/ports.ts'
import { OperatingError } from '../../../../src/base/errors.ts'
import { between, type RandomStream } from '../../../../src/base/rng.ts'
import { type Deadline, type Runtime, withDeadline, within } from '../../../../src/base/runtime-port.ts'
import { SimClock } from '../../world/sim-clock.ts'
import { SimProcess, simRuntime } from '../../world/sim-process.ts'
import { pick } from '../fleet-plan.ts'
import type { FleetWorld } from '../fleet-world.ts'
import { MatchSocket } from '../matches/match-socket.ts'
import { TURN_MS, type TurnState } from './turn-rules.ts'

const TIMEOUT_MS = 3_000
/** The other moves keep HTTP covered. */
const SOCKET_MOVE_SHARE = 0.5
const MAX_RESPONSE_BYTES = 64 * 1024

interface TurnMatch {
  readonly match_id: string
  readonly state_version: number
  readonly state: TurnState | null
}

/** By default, moves within half of a turn after seeing it. Every request and every connection goes to a random server. */
export class TurnPlayer {
  hasStopped = false
  readonly closeCodes: (number | undefined)[] = []
  readonly #world: FleetWorld
  readonly #origins: readonly string[]
  readonly #simProcess: SimProcess
  readonly #runtime: Runtime
  readonly #random: RandomStream
  readonly #thinkingMs: (state: TurnState) => number
  #turn = 0
  #socket: MatchSocket<TurnMatch> | undefined
  #offlineUntilMs = 0

  constructor(
    world: FleetWorld,
    userId: string,
    origins: readonly string[],
    thinkingMs?: (state: TurnState) => number,
  ) {
    const { scheduler, seed } = world
    const simProcess = new SimProcess(userId, scheduler)
    this.#world = world
    this.#origins = origins
    this.#simProcess = simProcess
    this.#runtime = simRuntime({ scheduler, seed, simProcess, clock: new SimClock(scheduler) })
    this.#random = this.#runtime.random('behavior')
    this.#thinkingMs = thinkingMs ?? (() => between(this.#random, 0, TURN_MS / 2))
  }

  get userId(): string {
    return this.#simProcess.name
  }

  /** The server of the player's socket. */
  get origin(): string | undefined {
    return this.#socket?.origin
  }

  disconnectFor(durationMs: number): void {
    this.#offlineUntilMs = this.#runtime.monotonicNowMs() + durationMs
    this.#socket?.close()
  }

  async play(queue: string): Promise<void> {
    const { userId } = this
    const session = JSON.parse(await this.#send('POST', '/game/start', { user_id: userId }))
    await this.#send('PUT', `/game/players/${userId}/ticket`, { queue, number: 1 })

    for (;;) {
      this.closeCodes.push(await this.#listen(session.session_id))
      this.#socket = undefined
      await this.#backOff()
      while (this.#runtime.monotonicNowMs() < this.#offlineUntilMs) await this.#backOff()
    }
  }

  /** Resolves with the socket's close code. */
  #listen(sessionId: string): Promise<number | undefined> {
    const url = new URL(`/game/sessions/${sessionId}/live?playing=true`, pick(this.#random, this.#origins))
    return new Promise((resolve) => {
      this.#socket = new MatchSocket<TurnMatch>(this.#world.network, this.#random, this.#simProcess, url, {
        message: ({ match }) => void this.#takeTurn(match),
        closed: resolve,
      })
    })
  }

  async #takeTurn(match: TurnMatch | undefined): Promise<void> {
    const { userId } = this
    if (this.hasStopped || match?.state?.mover !== userId || match.state.turn <= this.#turn) return
    const { turn } = match.state
    this.#turn = turn

    await this.#runtime.sleep(this.#thinkingMs(match.state))
    const fields = { move: turn, state_version: match.state_version, update_id: String(turn) }
    const socket = this.#socket
    if (socket?.isOpen && this.#random.next() < SOCKET_MOVE_SHARE) {
      const body = await this.#attempt((deadline) =>
        within(deadline, 'move', socket.move(match.match_id, fields)),
      )
      if (body !== undefined) return
    }
    await this.#send('POST', `/game/matches/${match.match_id}/moves`, { user_id: userId, ...fields })
  }

  /** Retries until a server accepts or rejects the request, and returns the body of that response. */
  async #send(method: 'POST' | 'PUT', path: string, body: object): Promise<string> {
    for (;;) {
      const responseBody = await this.#attempt(({ signal }) =>
        this.#world.network.client(this.#simProcess).send({
          method,
          url: pick(this.#random, this.#origins) + path,
          headers: { 'content-type': 'application/json' },
          body: JSON.stringify(body),
          signal,
          maxResponseBytes: MAX_RESPONSE_BYTES,
        }),
      )
      if (responseBody !== undefined) return responseBody
    }
  }

  /** Returns the body of a final response. Otherwise, backs off and returns undefined. */
  async #attempt(
    send: (deadline: Deadline) => Promise<IncomingResponse | undefined>,
  ): Promise<string | undefined> {
    const response = await withDeadline(this.#runtime, TIMEOUT_MS, send).catch((error: unknown) => {
      if (!(error instanceof OperatingError)) throw error
    })
    if (response && response.status < 429) return response.body
    await this.#backOff()
    return undefined
  }

  #backOff(): Promise<void> {
    return this.#runtime.sleep(between(this.#random, 500, 1_500))
  }
}
