import { OverloadedError } from '../../base/errors.ts'
import type { RandomStream } from '../../base/rng.ts'
import { sleep } from '../../base/runtime-port.ts'
import type { EngineConfig } from '../engine/config.ts'
import type { Command, MeshEvent } from '../engine/port.ts'
import { Engine } from '../engine/engine.ts'
import { isLive } from '../membership/member-table.ts'
import { EngineHost, type HostEvents, type HostTimers } from '../transport/host.ts'
import type { Transport } from '../transport/transport.ts'
import { NodeClosedError } from './errors.ts'
import type { Generations } from './generations.ts'

export interface RunnerDeps {
  readonly name: string
  readonly config: EngineConfig
  readonly transport: Transport
  readonly generations: Generations
  readonly generation: number
  readonly random: RandomStream
  readonly timers: HostTimers
}

export interface RunnerEvents extends HostEvents<MeshEvent> {
  /** Called after the node restarts with a new generation and an empty engine. `old` is the previous engine. */
  readonly onReborn: (old: Engine) => void
  /** Called when a failed engine cannot be replaced, which means that the node must stop. */
  readonly onRecoveryFailed: (error: unknown) => void
}

/** A flush waits for two push intervals, because the next push may be slightly late. */
const FLUSH_PUSH_INTERVALS = 2
/** Extra time to wait for a leave, on top of the engine's `leaveMs`. */
const LEAVE_SLACK_MS = 1_000
/**
 * The minimum time between engine restarts. Every restart is announced to the whole mesh, so a failing engine must not
 * restart in a tight loop.
 */
export const MIN_RECOVERY_GAP_MS = 1_000

/**
 * Returns the generation that the mesh has recorded for this node, if the event shows that this node's own generation
 * is behind.
 */
export function newerGeneration(event: MeshEvent, selfAddress: string): number | undefined {
  if (event.kind === 'join-rejected' && event.code === 'generation_behind') return event.knownGeneration
  // If the address differs, another process has taken this node's name, and a higher generation would not help.
  return event.kind === 'displaced' && event.address === selfAddress ? event.generation : undefined
}

/**
 * Runs the engine on a transport. The engine is replaced when it throws, or when the node needs a higher generation.
 */
export class EngineRunner {
  readonly #deps: RunnerDeps
  readonly #events: RunnerEvents
  readonly #host: EngineHost<Command, MeshEvent>
  readonly #left = Promise.withResolvers<void>()
  #state: 'running' | 'leaving' | 'closed' = 'running'
  #engine: Engine | undefined
  #reason = ''
  #restarting: Promise<void> | undefined
  #nextRecoveryMs = Number.NEGATIVE_INFINITY
  #cancelRecovery: (() => void) | undefined
  /** The time by which the engine will have pushed all pending changes. */
  #pushedAtMs = Number.NEGATIVE_INFINITY

  constructor(deps: RunnerDeps, events: RunnerEvents) {
    this.#deps = deps
    this.#events = events
    const { transport, timers } = deps
    this.#host = new EngineHost<Command, MeshEvent>({
      ...events,
      engine: {
        step: (nowMs, input) => this.engine.step(nowMs, input),
        nextWakeMs: () => this.engine.nextWakeMs(),
      },
      transport,
      timers,
      onEvent: (event) => {
        if (event.kind === 'left') this.#left.resolve()
        events.onEvent(event)
      },
      onBroken: (error) => {
        this.#scheduleRecovery()
        events.onBroken(error)
      },
    })
  }

  /** The engine is created lazily, because its address is not known until the transport is listening. */
  get engine(): Engine {
    this.#engine ??= this.#newEngine(this.#deps.generation)
    return this.#engine
  }

  get address(): string {
    return this.#deps.transport.address
  }

  get isRunning(): boolean {
    return this.#state === 'running'
  }

  get rejectedInputs(): number {
    return this.#host.rejectedInputs
  }

  start(): Promise<void> {
    return this.#host.start()
  }

  /** Submits a command from the application. Throws if the node is closed or overloaded. */
  command(command: Command): void {
    this.checkOpen()
    this.#trackPush(command)
    if (!this.#host.command(command))
      throw new OverloadedError(
        'too many operations were issued on this node in one event loop iteration; try again later',
      )
  }

  /** Submits a best-effort command. The command is silently dropped if the node is closed or overloaded. */
  offer(command: Command): void {
    if (this.#state !== 'running') return
    this.#trackPush(command)
    this.#host.command(command)
  }

  /** Resolves when the engine has pushed all pending changes. */
  async flushed(): Promise<void> {
    const { timers } = this.#deps
    const waitMs = this.#pushedAtMs - timers.monotonicNowMs()
    if (this.#state === 'running' && waitMs > 0) await sleep(timers.arm, waitMs)
    // On a busy event loop, the engine's timer can fire after the sleep has ended.
    if (this.#state === 'running') this.#host.wake()
  }

  checkOpen(): void {
    if (this.#state !== 'running')
      throw new NodeClosedError(
        `the node "${this.#deps.name}" ${this.#reason || 'has left the mesh'}; create a new node`,
      )
  }

  /** Restarts the engine with a generation higher than `above`. */
  restart(above: number): Promise<void> {
    this.#restarting ??= this.#replaceEngine(above).finally(() => (this.#restarting = undefined))
    return this.#restarting
  }

  /** Resolves when the leave notification has had time to propagate. */
  async leave(): Promise<void> {
    if (this.#state === 'closed') return
    if (this.#state === 'running') {
      this.#host.command({ kind: 'leave' })
      this.#state = 'leaving'
      const { config, timers } = this.#deps
      const disarm = timers.arm(config.leaveMs + LEAVE_SLACK_MS, () => this.#left.resolve())
      void this.#left.promise.then(disarm)
    }
    await this.#left.promise
  }

  async stop(reason: string): Promise<void> {
    this.#state = 'closed'
    this.#reason ||= reason
    this.#cancelRecovery?.()
    this.#left.resolve()
    await this.#host.stop()
  }

  /** Returns the addresses of all other live members. */
  liveAddresses(engine = this.engine): string[] {
    const others = engine.members().filter(({ name, status }) => name !== this.#deps.name && isLive(status))
    return others.map(({ address }) => address)
  }

  /**
   * Schedules the replacement of the engine, because a step that threw may have corrupted its state. The new engine
   * resyncs from its peers.
   */
  #scheduleRecovery(): void {
    const { timers } = this.#deps
    this.#cancelRecovery?.()
    this.#cancelRecovery = timers.arm(Math.max(0, this.#nextRecoveryMs - timers.monotonicNowMs()), () => {
      this.#nextRecoveryMs = timers.monotonicNowMs() + MIN_RECOVERY_GAP_MS
      this.restart(0).catch(this.#events.onRecoveryFailed)
    })
  }

  async #replaceEngine(above: number): Promise<void> {
    const generation = await this.#deps.generations.next(above)
    if (this.#state !== 'running') return
    const old = this.engine
    this.#engine = this.#newEngine(generation)
    this.#host.run()
    this.#events.onReborn(old)
  }

  #trackPush({ kind }: Command): void {
    if (kind !== 'set' && kind !== 'delete' && kind !== 'broadcast') return
    this.#pushedAtMs = this.#deps.timers.monotonicNowMs() + FLUSH_PUSH_INTERVALS * this.#deps.config.pushGapMs
  }

  #newEngine(generation: number): Engine {
    const { name, config, random, timers } = this.#deps
    return new Engine(config, { name, address: this.address, generation }, random, timers.monotonicNowMs())
  }
}
