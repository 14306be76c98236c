import { STORED } from '#src/backend/admission/rate-limiter.ts'
import { errorMessage } from '#src/base/errors.ts'
import { between, type RandomStream } from '#src/base/rng.ts'
import type { Runtime } from '#src/base/runtime-port.ts'
import { REQUEST_ID_HEADER } from '#src/platform/http/headers.ts'
import type { RegionClient } from '#src/backend/regions/ports.ts'
import { sessionIdForKey } from '#src/backend/sessions/session.ts'
import { SimClock } from '../world/sim-clock.ts'
import { SimProcess, simRuntime } from '../world/sim-process.ts'
import { requestFor, toOutput } from './client-requests.ts'
import { pick } from './fleet-plan.ts'
import type { FleetServer } from './fleet-server.ts'
import { type FleetWorld, toRequestId } from './fleet-world.ts'
import type { Input, Operation } from './history/history.ts'
import { LiveClient } from './live-client.ts'

const SHORTEST_PAUSE_MS = 20
const LONGEST_PAUSE_MS = 600
/** The probability that the client goes offline between two requests. It stays offline for up to `MAX_OFFLINE_MS`. */
const OFFLINE_SHARE = 0.04
const MAX_OFFLINE_MS = 9_000
/** The default client timeout, which is longer than the server's request timeout. */
const CLIENT_TIMEOUT_MS = 7_000
const SHORT_TIMEOUT_SHARE = 0.08
const SHORT_TIMEOUT_MS = 600
const TRIES = 4
const MAX_RESPONSE_BYTES = 256 * 1024
const REMEMBERED = 6
const MAIN_SHARE = 0.6
const LAST_MOMENT_MS = 400
const READS = 4
const LONGEST_WAIT_MS = 6_000
const READ_BACK_SHARE = 0.5
const KEYED_SHARE = 0.5
/** The probability that a client starts a new session with the idempotency key of its deleted session. */
const KEY_REUSE_SHARE = 0.4
/**
 * The probability that a client with a live feed keeps playing. The value is high so that each session sends several
 * scores.
 */
const PLAYS_SHARE = 0.7
/** Leaves room for the requests that the network repeats. */
const MAX_GUEST_STARTS = (STORED.sessions.player.burstUnits * 2) / 3

/**
 * A simulated game client. It starts, renews, ends and reads sessions, and retries requests whose outcome is unknown.
 */
export class FleetClient {
  readonly name: string
  readonly userId: string
  readonly live: LiveClient | undefined
  readonly #world: FleetWorld
  readonly #servers: readonly FleetServer[]
  readonly #runtime: Runtime
  readonly #network: RegionClient
  readonly #random: RandomStream
  readonly #keys: string[] = []
  readonly #known: string[] = []
  #current: string | undefined
  #expiresAtMs: number | undefined
  #isFinishing = false
  #playing: Promise<void> = Promise.resolve()
  #isDone = false

  constructor(
    world: FleetWorld,
    name: string,
    userId: string,
    servers: readonly FleetServer[],
    role: 'player' | 'player with a feed' | 'operator' = 'player',
  ) {
    this.name = name
    this.userId = userId
    this.#world = world
    this.#servers = servers
    const { scheduler, seed } = world
    const simProcess = new SimProcess(name, scheduler)
    if (role === 'operator') world.network.defaultHeaders.set(simProcess, world.operatorHeaders)
    else world.signIn(simProcess, userId)
    this.#runtime = simRuntime({ scheduler, seed, simProcess, clock: new SimClock(scheduler) })
    this.#network = world.network.client(simProcess)
    this.#random = this.#runtime.random('player')
    this.live = role === 'player with a feed' ? new LiveClient(world, simProcess, userId, servers) : undefined
  }

  get isDone(): boolean {
    return this.#isDone
  }

  play(): void {
    this.#playing = this.#play().then(() => {
      this.#isDone = true
    })
  }

  /** Stops the client. Resolves when its current request completes. */
  finish(): Promise<void> {
    this.#isFinishing = true
    this.live?.finish()
    return this.#playing
  }

  /** Sends an operator's request to delete a score. */
  async deleteScore(userId: string, server: FleetServer): Promise<void> {
    const deletion = { userId, startedMs: this.#world.trueMs, doneMs: Infinity }
    this.#world.live.deletions.push(deletion)
    const url = `${server.origin}/game/players/${userId}`
    const { signal } = this.#runtime.deadline(CLIENT_TIMEOUT_MS)
    const response = await this.#network
      .send({ method: 'DELETE', url, headers: {}, signal, maxResponseBytes: MAX_RESPONSE_BYTES })
      .catch(() => undefined)
    if (response?.status === 204) deletion.doneMs = this.#world.trueMs
  }

  async request(input: Input, server: FleetServer, timeoutMs = CLIENT_TIMEOUT_MS): Promise<Operation> {
    const world = this.#world
    const operation = world.history.begin({
      client: this.name,
      userId: this.userId,
      server: server.name,
      isMain: server.isMain,
      input,
      startedMs: world.trueMs,
    })
    const region = this.#random.next() < 0.5 ? pick(this.#random, this.#servers).region : undefined
    const { path, headers, ...rest } = requestFor(input, this.userId, region === 'main' ? undefined : region)
    const deadline = this.#runtime.deadline(timeoutMs)
    try {
      const response = await this.#network.send({
        ...rest,
        headers: {
          ...headers,
          ...(this.#needsOperator(input, server) && world.operatorHeaders),
          [REQUEST_ID_HEADER]: toRequestId(operation.number),
        },
        url: `${server.origin}${path}`,
        signal: deadline.signal,
        maxResponseBytes: MAX_RESPONSE_BYTES,
      })
      operation.output = toOutput(response)
    } catch (error) {
      operation.output = { kind: 'unknown', why: errorMessage(error) }
    } finally {
      deadline.dispose()
    }
    operation.endedMs = world.trueMs
    const writer = getWritingServer(operation)
    if (writer !== undefined) {
      for (const listener of world.writeListeners) listener(writer, input.kind)
      this.#readBack(operation)
    }
    return operation
  }

  /**
   * These clients list and start sessions far more often than a guest may. They send such requests with the operator's
   * token, so that the checker can treat every 429 as a bug.
   */
  #needsOperator({ kind }: Input, server: FleetServer): boolean {
    if (kind !== 'start') return kind === 'user list' || kind === 'active list'

    const starts = this.#world.history.operations.filter(
      (one) => one.input.kind === 'start' && one.userId === this.userId && one.server === server.name,
    )
    return starts.length > MAX_GUEST_STARTS
  }

  async #play(): Promise<void> {
    while (!this.#isFinishing) {
      await this.#pause()
      await this.#act()
    }
  }

  async #act(): Promise<void> {
    const current = this.#current
    if (this.live && current !== undefined && this.#random.next() < PLAYS_SHARE) return
    const roll = this.#random.next()
    if (current === undefined || roll < 0.1) return this.#start(this.#key())
    if (roll < 0.3) return this.#exit(current)
    if (roll < 0.62) return this.#keepAlive(current)
    if (roll < 0.68) return this.#keepAliveAtTheLastMoment(current)
    if (roll < 0.76)
      return void (await this.#requestWithRetries({ kind: 'find', sessionId: this.#anyKnown(current) }))
    if (roll < 0.82) return void (await this.#requestWithRetries({ kind: 'user list' }))
    if (roll < 0.86)
      return void (await this.#requestWithRetries({
        kind: 'active list',
        region: pick(this.#random, this.#servers).region,
      }))
    if (roll < 0.92 && this.#keys.length > 0) return this.#start(pick(this.#random, this.#keys))
    if (roll < 0.96) return this.#exit(this.#anyKnown(current))
    await this.#requestWithRetries({ kind: 'heartbeat', sessionId: this.#anyKnown(current) })
  }

  async #start(key: string | undefined): Promise<void> {
    const input: Input =
      key === undefined
        ? { kind: 'start' }
        : { kind: 'start', key, idempotentSessionId: sessionIdForKey(this.userId, key) }
    const { output } = await this.#requestWithRetries(input)
    if (output.kind === 'rejected' && output.sessionId !== undefined) this.#current = output.sessionId
    if (output.kind !== 'session') return
    const { sessionId, status, startedAtMs } = output.session
    if (status === 'active') {
      this.#current = sessionId
      this.live?.follow(sessionId, startedAtMs)
    }
    remember(this.#known, sessionId)
  }

  async #exit(sessionId: string): Promise<void> {
    const { output } = await this.#requestWithRetries({ kind: 'exit', sessionId })
    if (output.kind !== 'unknown' && sessionId === this.#current) this.#current = undefined
  }

  async #keepAlive(sessionId: string): Promise<void> {
    const { output } = await this.#requestWithRetries({ kind: 'heartbeat', sessionId })
    if (output.kind === 'session') this.#expiresAtMs = output.expiresAtMs
    if (output.kind !== 'rejected' || sessionId !== this.#current) return
    this.#current = undefined
    const key = this.#keys.find((each) => sessionIdForKey(this.userId, each) === sessionId)
    if (output.code === 'session_not_found' && this.#random.next() < KEY_REUSE_SHARE) await this.#start(key)
  }

  /**
   * Sends a heartbeat at the moment that the session expires. The heartbeat races with reads that would mark the
   * session as expired.
   */
  async #keepAliveAtTheLastMoment(sessionId: string): Promise<void> {
    const leftMs = (this.#expiresAtMs ?? 0) - this.#world.trueMs
    if (leftMs <= 0 || leftMs > LONGEST_WAIT_MS) return this.#keepAlive(sessionId)
    await this.#runtime.sleep(
      Math.max(0, leftMs + between(this.#random, -LAST_MOMENT_MS, LAST_MOMENT_MS / 4)),
    )
    for (let reads = 0; reads < READS; reads++) {
      const server = this.#server()
      void this.#runtime
        .sleep(between(this.#random, 0, LAST_MOMENT_MS))
        .then(() => this.request({ kind: 'find', sessionId }, server))
    }
    await this.#keepAlive(sessionId)
  }

  /** Retries a request while its outcome is unknown. Each attempt may go to a different server. */
  async #requestWithRetries(input: Input): Promise<Operation> {
    for (let tries = 1; ; tries++) {
      const operation = await this.request(input, this.#server(), this.#timeoutMs())
      if (operation.output.kind !== 'unknown' || tries === TRIES || this.#isFinishing) return operation
      await this.#pause()
    }
  }

  /** Reads a session from a random server right after a write. The write may not have reached the other sites yet. */
  #readBack({ input, output }: Operation): void {
    if (output.kind !== 'session' || input.kind === 'heartbeat' || this.#isFinishing) return
    if (this.#random.next() >= READ_BACK_SHARE) return
    const kind = this.#random.next() < 0.5 ? 'find' : 'heartbeat'
    void this.request({ kind, sessionId: output.session.sessionId }, pick(this.#random, this.#servers))
  }

  #server(): FleetServer {
    const [main] = this.#servers
    return main && this.#random.next() < MAIN_SHARE ? main : pick(this.#random, this.#servers)
  }

  #timeoutMs(): number {
    return this.#random.next() < SHORT_TIMEOUT_SHARE
      ? this.#random.next() * SHORT_TIMEOUT_MS
      : CLIENT_TIMEOUT_MS
  }

  #key(): string | undefined {
    if (this.#random.next() >= KEYED_SHARE) return undefined
    const key = `${this.name}-${this.#runtime.newId().slice(0, 8)}`
    remember(this.#keys, key)
    return key
  }

  #anyKnown(current: string): string {
    return this.#known.length === 0 ? current : pick(this.#random, this.#known)
  }

  #pause(): Promise<void> {
    const longestMs = this.#random.next() < OFFLINE_SHARE ? MAX_OFFLINE_MS : LONGEST_PAUSE_MS
    return this.#runtime.sleep(between(this.#random, SHORTEST_PAUSE_MS, longestMs))
  }
}

/** Returns the name of the server that performed the operation's write, or undefined if no write was acknowledged. */
function getWritingServer({ input, output, server, isMain }: Operation): string | undefined {
  if (output.kind !== 'session' || input.kind === 'find') return undefined
  if (input.kind !== 'start') return server
  if (output.status !== 201) return undefined
  // The main server forwards start requests to regional servers. Each regional server is named after its region.
  const { region = 'main' } = output.session
  return isMain && region !== 'main' ? region : server
}

function remember(ids: string[], id: string): void {
  if (ids.includes(id)) return
  ids.push(id)
  if (ids.length > REMEMBERED) ids.shift()
}
