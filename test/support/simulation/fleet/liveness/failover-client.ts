import type { IncomingResponse } from '#src/backend/regions/ports.ts'
import { OperatingError } from '#src/base/errors.ts'
import { between, type RandomStream } from '#src/base/rng.ts'
import { type Runtime, withDeadline, within } from '#src/base/runtime-port.ts'
import { SimClock } from '../../world/sim-clock.ts'
import { SimProcess, simRuntime } from '../../world/sim-process.ts'
import type { FleetWorld } from '../fleet-world.ts'
import { MatchSocket, type MatchSocketEvents } from '../matches/match-socket.ts'

const ATTEMPT_TIMEOUT_MS = 5_000
const MOVE_SILENCE_MS = 30_000
const HEDGE_AFTER_MS = 3_000
const PING_INTERVAL_MS = 1_500
/** After a failed request, the socket's server loses its priority for this long. */
const SOCKET_FAILURE_MS = 5_000
const BASE_BACKOFF_MS = 100
const MAX_BACKOFF_MS = 5_000
const MAX_RESPONSE_BYTES = 256 * 1024
/** The session has ended, or does not exist. */
const FINAL_CODES = new Set<number | undefined>([1000, 4404])

export interface ClientRequest<View> {
  readonly method: 'GET' | 'POST' | 'PUT'
  readonly path: string
  readonly body?: object
  readonly headers?: Readonly<Record<string, string>>
  /** Replaces the attempts that go to the socket's server, until one of them times out. */
  readonly onSocket?: (socket: MatchSocket<View>) => Promise<IncomingResponse | undefined>
}

/** Like the real client, it stays with a server until that server fails or is silent. It has no retry budget. */
export class FailoverClient<View> {
  readonly runtime: Runtime
  readonly random: RandomStream
  socket: MatchSocket<View> | undefined
  readonly #world: FleetWorld
  readonly #origins: readonly string[]
  readonly #simProcess: SimProcess
  readonly #failedAtMs = new Map<string, number>()

  /** `origins` is in order of preference. */
  constructor(world: FleetWorld, name: string, origins: readonly string[]) {
    const { scheduler, seed } = world
    const simProcess = new SimProcess(name, scheduler)
    world.signIn(simProcess)
    this.#world = world
    this.#origins = origins
    this.#simProcess = simProcess
    this.runtime = simRuntime({ scheduler, seed, simProcess, clock: new SimClock(scheduler) })
    this.random = this.runtime.random('behavior')
  }

  /**
   * Retries until a server accepts or rejects the request. A stalled HTTP attempt stays in flight beside the next one.
   */
  async send({ onSocket, ...request }: ClientRequest<View>): Promise<IncomingResponse> {
    const final = Promise.withResolvers<IncomingResponse>()
    let usesSocket = true

    for (let round = 0; ; round++) {
      for (const origin of this.#ranked()) {
        const { socket } = this
        if (onSocket && usesSocket && socket?.isOpen && socket.origin === origin) {
          const response = await Promise.race([final.promise, onSocket(socket), this.#waitForSilence()])
          if (response && response.status < 429) return response
          usesSocket = response !== undefined || !socket.isOpen
          this.#failedAtMs.set(origin, this.runtime.monotonicNowMs())
          continue
        }

        const attempt = this.sendOnce(origin, request).then((response) =>
          response && response.status < 429 ? final.resolve(response) : undefined,
        )
        const response = await Promise.race([final.promise, attempt, this.runtime.sleep(HEDGE_AFTER_MS)])
        if (response) return response
        this.#failedAtMs.set(origin, this.runtime.monotonicNowMs())
      }
      await this.#backOff(round)
    }
  }

  /** Returns undefined after a network error or a timeout. */
  sendOnce(origin: string, request: ClientRequest<View>): Promise<IncomingResponse | undefined> {
    const { method, path, body, headers, onSocket } = request
    const { socket } = this

    return withDeadline(this.runtime, ATTEMPT_TIMEOUT_MS, (deadline) => {
      if (onSocket && socket?.isOpen && socket.origin === origin)
        return within(deadline, path, onSocket(socket))
      return this.#world.network.client(this.#simProcess).send({
        method,
        url: origin + path,
        headers: { ...headers, ...(body && { 'content-type': 'application/json' }) },
        ...(body && { body: JSON.stringify(body) }),
        signal: deadline.signal,
        maxResponseBytes: MAX_RESPONSE_BYTES,
      })
    }).catch((error: unknown) => {
      if (!(error instanceof OperatingError)) throw error
      return undefined
    })
  }

  /** Resolves only if the session ends. */
  async stayConnected(path: () => string, events: Omit<MatchSocketEvents<View>, 'closed'>): Promise<void> {
    for (let failures = 0; ; failures++) {
      const [origin = ''] = this.#ranked()
      const startMs = this.runtime.monotonicNowMs()
      if (FINAL_CODES.has(await this.listen(new URL(path(), origin), events))) return

      const nowMs = this.runtime.monotonicNowMs()
      this.#failedAtMs.set(origin, nowMs)
      if (nowMs - startMs > PING_INTERVAL_MS) failures = 0
      await this.#backOff(failures)
    }
  }

  /** Closes the socket. Pending calls never settle. */
  quit(): void {
    this.#simProcess.kill()
    this.socket?.close()
  }

  /** Opens one socket, and resolves with its close code. */
  async listen(url: URL, events: Omit<MatchSocketEvents<View>, 'closed'>): Promise<number | undefined> {
    const closed = Promise.withResolvers<number | undefined>()
    let cancelTimer: (() => void) | undefined
    const watchForSilence = () => {
      cancelTimer?.()
      // Pings would only slow the run down for a client that has nowhere else to go.
      if (this.#origins.length === 1) return
      cancelTimer = this.#simProcess.arm(PING_INTERVAL_MS, () => {
        if (socket.isOpen) socket.send({ type: 'ping' })
        cancelTimer = this.#simProcess.arm(PING_INTERVAL_MS, () => socket.close())
      })
    }
    const socket = new MatchSocket<View>(this.#world.network, this.random, this.#simProcess, url, {
      ...events,
      message(message, text) {
        watchForSilence()
        events.message(message, text)
      },
      closed: closed.resolve,
    })

    this.socket = socket
    watchForSilence()
    const code = await closed.promise
    cancelTimer?.()
    this.socket = undefined
    return code
  }

  /**
   * A client with one server sends no pings, so this timeout must also stand in for their detection of a broken socket.
   */
  async #waitForSilence(): Promise<undefined> {
    await this.runtime.sleep(this.#origins.length === 1 ? ATTEMPT_TIMEOUT_MS : MOVE_SILENCE_MS)
  }

  #ranked(): string[] {
    const rank = (origin: string) => {
      const failedAtMs = this.#failedAtMs.get(origin) ?? 0
      const isConnected = this.socket?.isOpen && this.socket.origin === origin
      return isConnected && this.runtime.monotonicNowMs() - failedAtMs > SOCKET_FAILURE_MS ? -1 : failedAtMs
    }
    return this.#origins.toSorted((a, b) => rank(a) - rank(b))
  }

  #backOff(failures: number): Promise<void> {
    const longestMs = Math.min(MAX_BACKOFF_MS, BASE_BACKOFF_MS * 2 ** failures)
    return this.runtime.sleep(between(this.random, longestMs / 2, longestMs))
  }
}
