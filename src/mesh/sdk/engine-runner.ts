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
  /** The node has started again with a new generation and an empty engine. `old` is the engine before. */
  readonly onReborn: (old: Engine) => void
  /** A broken engine could not be replaced, so the node cannot continue. */
  readonly onRecoveryFailed: (error: unknown) => void
}

/** A change leaves with the next push, which may be a moment late. */
const FLUSH_PUSH_INTERVALS = 2
/** In addition to the time that the engine takes to leave. */
const LEAVE_SLACK_MS = 1_000
/** Every restart is announced to the whole mesh, so an engine that keeps failing must not restart in a tight loop. */
export const MIN_RECOVERY_GAP_MS = 1_000

/** The generation of a later start of this node that the mesh knows. The node has to start again above it. */
export function newerGeneration(event: MeshEvent, selfAddress: string): number | undefined {
  if (event.kind === 'join-refused' && event.code === 'generation_behind') return event.knownGeneration
  // With another address it is another process of this name.
  return event.kind === 'displaced' && event.address === selfAddress ? event.generation : undefined
}

/** Runs the engine on a transport, and replaces it when it has thrown or the node needs a higher generation. */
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
  /** When the engine will have pushed all changes so far. */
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

  /** Made when it is first needed, since the address is known only once the transport listens. */
  get engine(): Engine {
    this.#engine ??= this.#newEngine(this.#deps.generation)
    return this.#engine
  }

  get address(): string {
    return this.#deps.transport.address
  }

  get rejectedInputs(): number {
    return this.#host.rejectedInputs
  }

  get isOpen(): boolean {
    return this.#state === 'running'
  }

  start(): Promise<void> {
    return this.#host.start()
  }

  /** For requests of the program. Throws if the command cannot be taken. */
  command(command: Command): void {
    this.checkOpen()
    this.#trackPush(command)
    if (!this.#host.command(command))
      throw new OverloadedError('too much is asked of this node in one turn: go on in a later one')
  }

  /** For commands that are repeated later or may be lost. */
  offer(command: Command): void {
    if (this.#state !== 'running') return
    this.#trackPush(command)
    this.#host.command(command)
  }

  /** Resolves when the last changes have left the engine. */
  async flushed(): Promise<void> {
    const { timers } = this.#deps
    const waitMs = this.#pushedAtMs - timers.monotonicNowMs()
    if (this.#state === 'running' && waitMs > 0) await sleep(timers.arm, waitMs)
  }

  checkOpen(): void {
    if (this.#state !== 'running')
      throw new NodeClosedError(
        `the node "${this.#deps.name}" ${this.#reason || 'has left the mesh'}: create another one`,
      )
  }

  /** Starts again with a generation above the given one. */
  restart(above: number): Promise<void> {
    this.#restarting ??= this.#replaceEngine(above).finally(() => (this.#restarting = undefined))
    return this.#restarting
  }

  /** Resolves when the others know, at the latest after a bound. */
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

  /** The addresses of the other live members. */
  liveAddresses(engine = this.engine): string[] {
    const others = engine.members().filter(({ name, status }) => name !== this.#deps.name && isLive(status))
    return others.map(({ address }) => address)
  }

  /** A half-finished step may have left any part of the engine inconsistent. A new engine gets all data back from the peers. */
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
