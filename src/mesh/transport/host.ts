import type { SetTimer } from '../../base/runtime-port.ts'
import type { EngineEffect, EngineInput, MeshEngine } from '../engine/port.ts'
import { type Address, INTERNAL_ERROR, type Transport, type TransportHandler } from './transport.ts'

export interface HostTimers {
  monotonicNowMs(): number
  readonly arm: SetTimer
}

interface HostOptions<Command, Event> extends HostEvents<Event> {
  readonly engine: MeshEngine<Command, Event>
  readonly transport: Transport
  readonly timers: HostTimers
}

export interface HostEvents<Event> {
  /** The listener may issue commands. They run after the host has performed the current step's effects. */
  readonly onEvent: (event: Event) => void
  /** Called when a listener or the transport throws. The engine keeps running. */
  readonly onListenerError: (error: unknown) => void
  readonly onLinkFault?: (address: Address, reason: string) => void
  /** Called with the reason when an address cannot be reached. */
  readonly onUnreachable?: (address: Address, reason: string) => void
  /**
   * Called when the engine throws during a step, which may leave the engine's state inconsistent. The host is suspended
   * until the caller replaces the engine and calls `run`. While suspended, the host queues commands and drops frames.
   */
  readonly onBroken: (error: unknown) => void
}

/**
 * The maximum number of inputs that can be queued while a step runs. Most of these inputs are commands from listeners.
 */
export const MAX_WAITING_INPUTS = 1_024

/** How long to wait for queued frames to be sent during shutdown. */
const CLOSE_DEADLINE_MS = 2_000

/** Runs an engine in both production and simulation. Feeds it one input at a time and performs its effects in order. */
export class EngineHost<Command extends { readonly kind: string }, Event> {
  readonly #options: HostOptions<Command, Event>
  readonly #waiting: Array<EngineInput<Command>> = []
  #state: 'new' | 'running' | 'suspended' | 'stopped' = 'new'
  #busy = false
  #rejected = 0
  #wakeAtMs = Infinity
  #disarm: (() => void) | undefined
  #closing: Promise<void> | undefined

  constructor(options: HostOptions<Command, Event>) {
    this.#options = options
  }

  /** The number of inputs dropped because the queue was full. */
  get rejectedInputs(): number {
    return this.#rejected
  }

  get isRunning(): boolean {
    return this.#state === 'running'
  }

  /** Receives frames and errors from the transport. */
  readonly handler: TransportHandler = {
    onFrame: (from, bytes) => void this.#enqueue({ kind: 'frame', from, bytes }),
    onUnreachable: (address, reason) => {
      this.#enqueue({ kind: 'unreachable', address })
      this.#notify(() => this.#options.onUnreachable?.(address, reason))
    },
    onFault: (address, reason) => this.#notify(() => this.#options.onLinkFault?.(address, reason)),
    onError: (error) => this.#options.onListenerError(error),
  }

  async start(): Promise<void> {
    if (this.#state !== 'new') throw new Error('this host has already been started; create a new host')
    await this.#options.transport.listen(this.handler)
    // `stop` may have been called in the meantime.
    if (this.#state === 'new') this.run()
  }

  /**
   * Starts processing inputs. Call this method if the transport is already connected to `handler`, or to resume after
   * `onBroken`.
   */
  run(): void {
    if (this.#state === 'stopped') return
    this.#state = 'running'
    this.#drain()
  }

  /** Returns false if the host has stopped or its input queue is full. */
  command(command: Command): boolean {
    return this.#enqueue(command)
  }

  /** Runs the engine's due work now, without waiting for the timer. */
  wake(): void {
    this.#enqueue({ kind: 'wake' })
  }

  /** Stops the host permanently. Waits up to `CLOSE_DEADLINE_MS` for queued frames to be sent. */
  stop(): Promise<void> {
    this.#state = 'stopped'
    this.#waiting.length = 0
    this.#cancelTimer()
    this.#closing ??= this.#options.transport.close(CLOSE_DEADLINE_MS)
    return this.#closing
  }

  #enqueue(input: EngineInput<Command>): boolean {
    if (this.#state === 'suspended' && isFrame(input)) return false
    const full = this.#waiting.length >= MAX_WAITING_INPUTS
    if (full) this.#rejected++
    if (this.#state === 'stopped' || full) return false
    // Queue frames that arrive while the host is still starting.
    this.#waiting.push(input)
    if (this.#state === 'running' && !this.#busy) this.#drain()
    return true
  }

  #drain(): void {
    this.#busy = true
    let input: EngineInput<Command> | undefined
    try {
      for (input = this.#waiting.shift(); input !== undefined; input = this.#waiting.shift()) {
        for (const effect of this.#options.engine.step(this.#options.timers.monotonicNowMs(), input)) {
          this.#notify(() => this.#perform(effect))
        }
      }
      this.#rearm()
    } catch (error) {
      this.#suspend(input)
      this.#options.onBroken(error)
    } finally {
      this.#busy = false
    }
  }

  #suspend(cause: EngineInput<Command> | undefined): void {
    if (this.#state === 'running') this.#state = 'suspended'
    this.#cancelTimer()
    if (cause && isFrame(cause)) this.#options.transport.drop(cause.from, INTERNAL_ERROR)
  }

  #perform(effect: EngineEffect<Event>): void {
    if (this.#state !== 'running') return
    const { transport, onEvent } = this.#options
    switch (effect.kind) {
      case 'send':
        return transport.send(effect.to, effect.bytes, effect.urgent ? 'probe' : 'bulk')
      case 'close':
        return transport.drop(effect.address, effect.reason)
      case 'event':
        return onEvent(effect.event)
    }
  }

  #notify(listener: () => void): void {
    try {
      listener()
    } catch (error) {
      this.#options.onListenerError(error)
    }
  }

  #rearm(): void {
    if (this.#state !== 'running') return
    const { engine, timers } = this.#options
    const atMs = engine.nextWakeMs()
    if (atMs === this.#wakeAtMs && this.#disarm) return
    this.#cancelTimer()
    this.#wakeAtMs = atMs
    if (atMs !== Infinity) this.#disarm = timers.arm(Math.max(0, atMs - timers.monotonicNowMs()), this.#wake)
  }

  #cancelTimer(): void {
    this.#disarm?.()
    this.#disarm = undefined
  }

  readonly #wake = (): void => {
    this.#disarm = undefined
    const early = this.#options.timers.monotonicNowMs() < this.#wakeAtMs
    // Very long delays are capped, so the timer can fire early. In that case, `#drain` restarts the timer.
    if (early) this.#drain()
    else this.wake()
  }
}

function isFrame(
  input: EngineInput<{ readonly kind: string }>,
): input is Extract<EngineInput<never>, { kind: 'frame' }> {
  return input.kind === 'frame'
}

/** The maximum delay for a Node.js timer. A timer with a longer delay would fire immediately. */
const MAX_TIMER_MS = 2 ** 31 - 1

/** Real timers. A zero delay uses `setImmediate` to avoid the 1 ms minimum of `setTimeout`. */
export const systemTimers: HostTimers = {
  monotonicNowMs: () => performance.now(),
  arm(ms, fire) {
    if (ms <= 0) {
      const turn = setImmediate(fire)
      return () => clearImmediate(turn)
    }
    const timer = setTimeout(fire, Math.min(Math.ceil(ms), MAX_TIMER_MS))
    return () => clearTimeout(timer)
  },
}
