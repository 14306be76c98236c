import { between, seededStream } from '../../../base/rng.ts'
import type { Command, MeshEvent } from '../../../mesh/engine/port.ts'
import type { Engine } from '../../../mesh/engine/engine.ts'
import { EngineHost } from '../../../mesh/transport/host.ts'
import { type Transport, Traffic } from '../../../mesh/transport/transport.ts'
import type { Scheduler } from '../world/scheduler.ts'

/** The monotonic clock of a machine. It has an offset and runs slightly fast or slow. */
export interface NodeClock {
  readonly offsetMs: number
  readonly rate: number
}

export const TRUE_CLOCK: NodeClock = { offsetMs: 0, rate: 1 }

export interface SimNodeDeps {
  readonly scheduler: Scheduler
  readonly clock?: NodeClock
  send(from: SimNode, to: string, bytes: Uint8Array): void
  onEvent(node: SimNode, event: MeshEvent): void
}

/**
 * A simulated process that runs the real engine and host on virtual time and a virtual network.
 *
 * A process can be killed, or stalled as if by SIGSTOP. A stalled process queues its input. When it resumes, it fires
 * its overdue timer and then handles the queued input.
 */
export class SimNode {
  readonly address: string
  readonly name: string
  readonly generation: number
  readonly engine: Engine
  readonly #host: EngineHost<Command, MeshEvent>
  readonly #deps: SimNodeDeps
  readonly #clock: NodeClock
  #alive = true
  #stalled = false
  #mute = false
  #dueTimer: (() => void) | undefined
  readonly #backlog: Array<() => void> = []
  readonly #deferred: Array<() => void> = []
  #wakeAtMs = Number.POSITIVE_INFINITY
  /** The last clock reading. Later readings never go below it, so the clock is monotonic. */
  #shownMs = Number.NEGATIVE_INFINITY
  framesSent = 0
  bytesSent = 0

  constructor(name: string, address: string, generation: number, engine: Engine, deps: SimNodeDeps) {
    this.name = name
    this.address = address
    this.generation = generation
    this.engine = engine
    this.#deps = deps
    this.#clock = deps.clock ?? TRUE_CLOCK
    const fail = (error: unknown) => {
      throw error
    }
    this.#host = new EngineHost({
      engine: {
        step: (nowMs, input) => engine.step(nowMs, input),
        nextWakeMs: () => (this.#wakeAtMs = engine.nextWakeMs()),
      },
      transport: this.#transport(),
      timers: { monotonicNowMs: () => this.localMs(), arm: (_ms, fire) => this.#armWake(fire) },
      onEvent: (event) => deps.onEvent(this, event),
      onListenerError: fail,
      onBroken: fail,
    })
    this.#host.run()
  }

  get isAlive(): boolean {
    return this.#alive
  }

  get isStalled(): boolean {
    return this.#stalled
  }

  command(command: Command): void {
    this.#take(() => this.#host.command(command))
  }

  receive(from: string, bytes: Uint8Array): void {
    const take = () => this.#host.handler.onFrame(from, bytes)
    if (this.#mute) this.#backlog.push(take)
    else this.#take(take)
  }

  unreachable(address: string): void {
    this.#take(() => this.#host.handler.onUnreachable(address, 'unreachable'))
  }

  kill(): void {
    this.#alive = false
    void this.#host.stop()
  }

  stall(): void {
    this.#stalled = true
  }

  /**
   * Queues all incoming and outgoing frames, but keeps firing timers. This simulates a process that is too busy to
   * serve its sockets.
   */
  mute(): void {
    this.#mute = true
  }

  resume(): void {
    this.#stalled = false
    this.#mute = false
    if (!this.#alive) return
    for (const send of this.#deferred.splice(0)) send()
    this.#dueTimer?.()
    this.#dueTimer = undefined
    for (const take of this.#backlog.splice(0)) take()
  }

  /** Reads this machine's monotonic clock. */
  localMs(): number {
    const ms = clockMs(this.#clock, this.#deps.scheduler.nowMs)
    this.#shownMs = Math.max(this.#shownMs, ms)
    return this.#shownMs
  }

  #take(input: () => void): void {
    if (!this.#alive) return
    if (this.#stalled) this.#backlog.push(input)
    else input()
  }

  #transport(): Transport {
    return {
      address: this.address,
      counts: new Traffic().snapshot({ links: 0, queuedFrames: 0 }),
      listen: () => Promise.resolve(),
      send: (to, bytes) => this.#send(to, bytes),
      drop: () => {},
      close: () => Promise.resolve(),
    }
  }

  #send(to: string, bytes: Uint8Array): void {
    this.framesSent += 1
    this.bytesSent += bytes.length
    if (this.#mute) this.#deferred.push(() => this.#deps.send(this, to, bytes))
    else this.#deps.send(this, to, bytes)
  }

  /**
   * Schedules the engine's next wake-up. The timer uses an absolute time, because the host's relative delay would
   * introduce rounding errors.
   */
  #armWake(fire: () => void): () => void {
    const atMs = this.#wakeAtMs
    const { offsetMs, rate } = this.#clock
    return this.#deps.scheduler.at((atMs - offsetMs) / rate, () => {
      // Without this correction, floating-point rounding could make the clock read slightly less than `atMs`.
      this.#shownMs = Math.max(this.#shownMs, atMs)
      if (this.#stalled) this.#dueTimer = fire
      else fire()
    })
  }
}

const LATEST_START_MS = 1_000_000

/** Generates a machine's clock. The clock is derived from the address, so a restarted process gets the same clock. */
export function drawClock(seed: number, address: string, driftShare: number): NodeClock {
  if (driftShare === 0) return TRUE_CLOCK
  const random = seededStream(seed, `clock/${address}`)
  return {
    offsetMs: random.next() * LATEST_START_MS,
    rate: between(random, 1 - driftShare, 1 + driftShare),
  }
}

/** Converts virtual time to a machine's clock reading. */
export function clockMs({ offsetMs, rate }: NodeClock, nowMs: number): number {
  return offsetMs + nowMs * rate
}
