import type { IncomingResponse } from '#src/backend/regions/ports.ts'
import { OperatingError } from '#src/base/errors.ts'
import { tryParseJson } from '#src/base/exact-json.ts'
import { between, type RandomStream } from '#src/base/rng.ts'
import { type Deadline, type Runtime, withDeadline, within } from '#src/base/runtime-port.ts'
import { SimClock } from '../world/sim-clock.ts'
import { SimProcess, simRuntime } from '../world/sim-process.ts'
import { pick } from './fleet-plan.ts'
import type { FleetWorld } from './fleet-world.ts'
import { MatchSocket, type MatchSocketEvents, type MoveFields } from './matches/match-socket.ts'

const TIMEOUT_MS = 3_000
/** The other moves keep HTTP covered. */
const SOCKET_MOVE_SHARE = 0.5
const MAX_RESPONSE_BYTES = 256 * 1024

type Method = 'GET' | 'POST' | 'PUT' | 'DELETE'
type Send = (deadline: Deadline) => Promise<IncomingResponse | undefined>

/** A well-behaved player's requests and sockets. Each of them goes to a random server. */
export class PlayerClient<View> {
  readonly runtime: Runtime
  readonly random: RandomStream
  socket: MatchSocket<View> | undefined
  readonly #world: FleetWorld
  readonly #origins: readonly string[]
  readonly #simProcess: SimProcess

  constructor(world: FleetWorld, userId: string, origins: readonly string[]) {
    const { scheduler, seed } = world
    const simProcess = new SimProcess(userId, scheduler)
    world.signIn(simProcess)
    this.#world = world
    this.#origins = origins
    this.#simProcess = simProcess
    this.runtime = simRuntime({ scheduler, seed, simProcess, clock: new SimClock(scheduler) })
    this.random = this.runtime.random('behavior')
  }

  get userId(): string {
    return this.#simProcess.name
  }

  /** Starts a session and creates a ticket. Returns the session's ID. */
  async joinQueue(queue: string): Promise<string> {
    const { userId } = this
    const session = JSON.parse(await this.send('POST', '/game/start', { user_id: userId }))
    await this.send('PUT', `/game/players/${userId}/ticket`, { queue, number: 1 })
    return session.session_id
  }

  /** Opens a socket, and resolves with its close code. */
  async listen(
    sessionId: string,
    message: MatchSocketEvents<View>['message'],
    isPlaying = true,
  ): Promise<number | undefined> {
    const query = isPlaying ? '?playing=true' : ''
    const url = new URL(`/game/sessions/${sessionId}/live${query}`, pick(this.random, this.#origins))
    const code = await new Promise<number | undefined>((closed) => {
      const events = { message, closed }
      this.socket = new MatchSocket<View>(this.#world.network, this.random, this.#simProcess, url, events)
    })
    this.socket = undefined
    return code
  }

  /** Like `send`, but the first attempt can use the socket. */
  async move(matchId: string, fields: MoveFields): Promise<string> {
    const { socket } = this
    if (socket?.isOpen && this.random.next() < SOCKET_MOVE_SHARE) {
      const body = await this.#attempt((deadline) => within(deadline, 'move', socket.move(matchId, fields)))
      if (body !== undefined) return body
    }
    return this.send('POST', `/game/matches/${matchId}/moves`, { user_id: this.userId, ...fields })
  }

  /** Retries until a server accepts or rejects the request, and returns the body of that response. */
  async send(method: Method, path: string, body?: object): Promise<string> {
    for (;;) {
      const responseBody = await this.#attempt((deadline) =>
        this.#request(method, pick(this.random, this.#origins) + path, body, deadline),
      )
      if (responseBody !== undefined) return responseBody
    }
  }

  /** Makes one attempt. Returns the response's status, or undefined if there is no response. */
  async postOnce(url: string, body: object): Promise<number | undefined> {
    return (await this.#tryOnce((deadline) => this.#request('POST', url, body, deadline)))?.status
  }

  backOff(): Promise<void> {
    return this.pause(500, 1_500)
  }

  pause(shortestMs: number, longestMs: number): Promise<void> {
    return this.runtime.sleep(between(this.random, shortestMs, longestMs))
  }

  #request(method: Method, url: string, body: object | undefined, { signal }: Deadline) {
    return this.#world.network.client(this.#simProcess).send({
      method,
      url,
      headers: body ? { 'content-type': 'application/json' } : {},
      ...(body && { body: JSON.stringify(body) }),
      signal,
      maxResponseBytes: MAX_RESPONSE_BYTES,
    })
  }

  #tryOnce(send: Send): Promise<IncomingResponse | undefined> {
    return withDeadline(this.runtime, TIMEOUT_MS, send).catch((error: unknown) => {
      if (!(error instanceof OperatingError)) throw error
      return undefined
    })
  }

  /** Returns the body of a final response. Otherwise, backs off and returns undefined. */
  async #attempt(send: Send): Promise<string | undefined> {
    const response = await this.#tryOnce(send)
    // A faulty proxy can truncate a response.
    const json = response && (tryParseJson(response.body) as { code?: string } | undefined)
    // A cooldown can last hours, so the real clients do not wait for it either.
    if (response && json !== undefined && (response.status < 429 || json.code === 'cooldown'))
      return response.body
    await this.backOff()
    return undefined
  }
}
