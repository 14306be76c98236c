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
  /** May issue commands. They run after the effects of the current step. */
  readonly onEvent: (event: Event) => void
  /** A listener or the transport has thrown. The engine is not affected and continues. */
  readonly onListenerError: (error: unknown) => void
  readonly onLinkFault?: (address: Address, reason: string) => void
  /** The engine learns of this too, but not the reason. */
  readonly onUnreachable?: (address: Address, reason: string) => void
  /**
   * The engine has thrown in the middle of a step, so its state cannot be trusted. The host is suspended until the owner has
   * replaced the engine and calls `run`: commands wait, and frames are dropped.
   */
  readonly onBroken: (error: unknown) => void
}

/** Inputs that arrive during a step, which are mostly commands of listeners. */
export const MAX_WAITING_INPUTS = 1_024

/** How long the last frames may take to be sent. */
const CLOSE_DEADLINE_MS = 2_000

/** Runs an engine, the same way in production and simulation: one input at a time, effects in order, one timer. */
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

  /** Inputs dropped because too many waited. */
  get rejectedInputs(): number {
    return this.#rejected
  }

  get isRunning(): boolean {
    return this.#state === 'running'
  }

  /** Receives what the transport reports. */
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
    if (this.#state !== 'new') throw new Error('a host starts once; make another one')
    await this.#options.transport.listen(this.handler)
    // `stop` may have been called in the meantime.
    if (this.#state === 'new') this.run()
  }

  /** Starts at once, for a transport that already calls `handler`, or resumes after `onBroken`. */
  run(): void {
    if (this.#state === 'stopped') return
    this.#state = 'running'
    this.#drain()
  }

  /** Returns false if the host does not run or too many inputs wait. */
  command(command: Command): boolean {
    return this.#enqueue(command)
  }

  /** Final. Frames sent before are still delivered within `deadlineMs`. */
  stop(deadlineMs = CLOSE_DEADLINE_MS): Promise<void> {
    this.#state = 'stopped'
    this.#waiting.length = 0
    this.#cancelTimer()
    this.#closing ??= this.#options.transport.close(deadlineMs)
    return this.#closing
  }

  #enqueue(input: EngineInput<Command>): boolean {
    if (this.#state === 'suspended' && isFrame(input)) return false
    const full = this.#waiting.length >= MAX_WAITING_INPUTS
    if (full) this.#rejected++
    if (this.#state === 'stopped' || full) return false
    // Frames that arrive before `start` has returned wait for it.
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
    // Timers have a longest delay. If one fires early, it is armed again for the rest.
    if (early) this.#drain()
    else this.#enqueue({ kind: 'wake' })
  }
}

function isFrame(
  input: EngineInput<{ readonly kind: string }>,
): input is Extract<EngineInput<never>, { kind: 'frame' }> {
  return input.kind === 'frame'
}

/** The longest delay of a Node timer. Longer ones would fire at once. */
const MAX_TIMER_MS = 2 ** 31 - 1

/** The system's clock and timers. A delay of 0 runs in the next turn of the event loop instead of after 1 ms. */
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
