import { v4 } from 'uuid'
import { integerBelow, type RandomStream, seededStream } from '../../../base/rng.ts'
import { type SetTimer, Deadline, type Runtime, sleep } from '../../../base/runtime-port.ts'
import { SteadyClock } from '../../../base/steady-clock.ts'
import type { Scheduler, SimClock } from './scheduler.ts'

/**
 * One life of one process. Every timer, answer and request reaches it through `deliver`: a dead process gets nothing any
 * more, so whatever it was doing never continues, and a paused one gets everything when it resumes.
 */
export class SimProcess {
  readonly name: string
  /** Different for each life, so that each has random streams of its own. */
  readonly id: string
  readonly #scheduler: Scheduler
  readonly #onDeath = new Set<() => void>()
  #state: 'running' | 'paused' | 'dead' = 'running'
  #deferred: (() => void)[] = []

  constructor(name: string, scheduler: Scheduler, incarnation = 0) {
    this.name = name
    this.id = `${name}#${incarnation}`
    this.#scheduler = scheduler
  }

  get isAlive(): boolean {
    return this.#state !== 'dead'
  }

  get isRunning(): boolean {
    return this.#state === 'running'
  }

  deliver(fire: () => void): void {
    if (this.#state === 'running') fire()
    else if (this.#state === 'paused') this.#deferred.push(fire)
  }

  readonly arm: SetTimer = (ms, fire) => {
    let isCanceled = false
    const cancel = this.#scheduler.after(ms, () => {
      this.deliver(() => {
        if (!isCanceled) fire()
      })
    })
    return () => {
      isCanceled = true
      cancel()
    }
  }

  /** Returns a function that removes the listener. */
  onDeath(listener: () => void): () => void {
    this.#onDeath.add(listener)
    return () => this.#onDeath.delete(listener)
  }

  /** SIGKILL. */
  kill(): void {
    if (this.#state === 'dead') return
    this.#state = 'dead'
    this.#deferred = []
    for (const listener of this.#onDeath) listener()
    this.#onDeath.clear()
  }

  /** SIGSTOP. */
  pause(): void {
    if (this.#state === 'running') this.#state = 'paused'
  }

  /** SIGCONT: what arrived during the pause follows, one event each. */
  resume(): void {
    if (this.#state !== 'paused') return
    this.#state = 'running'
    for (const fire of this.#deferred.splice(0)) this.#scheduler.after(0, () => this.deliver(fire))
  }
}

interface SimRuntimeDeps {
  readonly scheduler: Scheduler
  readonly seed: number
  readonly simProcess: SimProcess
  readonly clock: SimClock
}

/** The runtime of one simulated process: virtual time, and randomness that depends only on the seed and the process's id. */
export function simRuntime({ scheduler, seed, simProcess, clock }: SimRuntimeDeps): Runtime {
  const streams = new Map<string, RandomStream>()
  const random = (name: string) => {
    const stream = streams.get(name) ?? seededStream(seed, `${simProcess.id}/${name}`)
    streams.set(name, stream)
    return stream
  }
  const steady = new SteadyClock({
    wallMs: () => clock.wallMs(),
    elapsedMs: () => scheduler.nowMs,
    onJump: () => {},
  })
  return {
    wallNowMs: () => steady.nowMs(),
    clockUncertaintyMs: () => steady.uncertaintyMs(),
    monotonicNowMs: () => scheduler.nowMs,
    sleep: (ms, signal) => sleep(simProcess.arm, ms, signal),
    deadline: (ms) => new Deadline(() => scheduler.nowMs, ms, simProcess.arm),
    random,
    newId: () => v4({ random: Uint8Array.from({ length: 16 }, () => integerBelow(random('ids'), 256)) }),
    reportError(error) {
      throw error
    },
  }
}
