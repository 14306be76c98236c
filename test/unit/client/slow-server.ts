import { mock } from 'node:test'
import { jest } from '@jest/globals'
import type { OutgoingRequest } from '#src/backend/regions/ports.ts'
import type { Queues } from '#src/backend/matchmaking/queue.ts'
import { seededStream } from '#src/base/rng.ts'
import { GOOD_LINKS, Links } from '#src/lab/simulator/world/links.ts'
import { Scheduler } from '#src/lab/simulator/world/scheduler.ts'
import { Tally, Trace } from '#src/lab/simulator/world/trace.ts'
import { matchServer } from '#support/backend/match-fixture.ts'
import { enableMockTimers } from '#support/mock-timers.ts'
import { SimClock } from '#support/simulation/world/sim-clock.ts'
import { serveInMemory } from '#support/simulation/world/sim-http.ts'
import { SimNetwork } from '#support/simulation/world/sim-network.ts'
import { SimProcess, simRuntime } from '#support/simulation/world/sim-process.ts'
import { SimSocket } from '#support/simulation/world/sim-socket.ts'
import { FakeSocket } from './fake-socket.ts'

const SEED = 1
const STEP_MS = 50

/**
 * A real server whose event loop can be slowed down, and a network that connects real clients to it. All of them run on
 * virtual time. Requires `useFakeSockets`.
 */
export class SlowServer {
  readonly url = 'http://localhost:8080'
  /** How long each turn of the event loop takes. */
  loopTurnMs = 0
  /** The number of HTTP requests that the clients have sent, without handshakes. */
  requestCount = 0
  readonly #scheduler = new Scheduler()
  readonly #server = new SimProcess('localhost', this.#scheduler)
  readonly #clients = new SimProcess('clients', this.#scheduler)
  readonly #network: SimNetwork
  #longTurnMs = 0
  #connectedSockets = 0

  constructor(queues: Queues) {
    const scheduler = this.#scheduler
    const random = seededStream(SEED, 'network')
    const links = new Links(random, GOOD_LINKS)
    const trace = new Trace(() => scheduler.nowMs)
    this.#network = new SimNetwork({ scheduler, links, random, trace, injectedFaults: new Tally() })

    const runtime = simRuntime({
      scheduler,
      seed: SEED,
      simProcess: this.#server,
      clock: new SimClock(scheduler),
    })
    const idleMs = () => scheduler.nowMs - this.#longTurnMs
    const { app } = matchServer(
      'protected',
      { queues },
      { runtime, idleMs, longTurnMs: () => this.#longTurnMs },
    )
    this.#network.listen(this.url, this.#server, serveInMemory(app))
    this.#runTurn()

    // The client treats a time of zero as absent.
    enableMockTimers({ apis: ['setTimeout', 'setInterval', 'Date'], now: 1 })
    jest.spyOn(performance, 'now').mockImplementation(() => Date.now())
    jest.spyOn(Math, 'random').mockImplementation(() => random.next())
    globalThis.fetch = (url, init) => this.#fetch(url as string, init ?? {})
  }

  async pass(ms: number): Promise<void> {
    for (let passedMs = 0; passedMs < ms; passedMs += STEP_MS) {
      for (const socket of FakeSocket.all.slice(this.#connectedSockets)) this.#connect(socket)
      await this.#scheduler.runUntil(this.#scheduler.nowMs + STEP_MS)
      mock.timers.tick(STEP_MS)
    }
  }

  close(): void {
    mock.timers.reset()
    jest.restoreAllMocks()
  }

  /** Whatever arrives or becomes due during a slow turn is handled in the next one. */
  #runTurn(): void {
    const { loopTurnMs } = this
    if (loopTurnMs > 0) this.#server.pause()
    this.#scheduler.after(loopTurnMs || STEP_MS, () => {
      this.#longTurnMs += loopTurnMs
      this.#server.resume()
      this.#scheduler.after(0, () => this.#runTurn())
    })
  }

  #connect(socket: FakeSocket): void {
    const url = new URL(socket.url.replace('ws', 'http'))
    const line = new SimSocket(this.#network, this.#network.deps.random, this.#clients, url, {
      opened: () => socket.dispatchEvent(new Event('open')),
      message: (text) => socket.receive(JSON.parse(text)),
      closed: (code = 1006) => socket.closeWith(code),
    })
    socket.onSend = (text) => line.send(text)
    socket.onClose = () => line.close()
    this.#connectedSockets += 1
  }

  async #fetch(url: string, { method = 'GET', headers = {}, body, signal }: RequestInit): Promise<Response> {
    const request = { method, url, headers, body, signal, maxResponseBytes: Infinity } as OutgoingRequest
    this.requestCount += 1
    const response = await this.#network.client(this.#clients).send(request)
    return {
      ok: response.status < 300,
      status: response.status,
      headers: new Headers(response.headers as Record<string, string>),
      text: async () => response.body,
    } as Response
  }
}
