import { between, integerBelow, type RandomStream } from '../../../../base/rng.ts'
import type { BenchClock } from '../clock.ts'
import type { Completion, Invocation, Recorder } from '../history.ts'
import type { Client, FinalGenerator } from '../load/load.ts'

/** Performs one operation at a time against one node. */
export interface Worker {
  readonly isIdle: boolean
  perform(invocation: Invocation, final: boolean, done: (completion: Completion) => void): void
}

/** After an unknown outcome, the worker continues with a new process number and a new client. */
export function createWorker(
  index: number,
  node: string,
  concurrency: number,
  openClient: (process: number) => Client,
  recorder: Recorder,
): Worker {
  let process = index
  let client = openClient(process)
  let isIdle = true
  return {
    get isIdle() {
      return isIdle
    },
    perform: (invocation, final, done) => {
      isIdle = false
      const complete = recorder.invoke(invocation, { process, node, final })
      client(invocation, (completion) => {
        complete(completion)
        if (completion.outcome === 'info') {
          process += concurrency
          client = openClient(process)
        }
        isIdle = true
        done(completion)
      })
    },
  }
}

/** Runs all of a generator's final operations on one worker. */
export function performAll(
  worker: Worker,
  generator: FinalGenerator,
  clock: BenchClock,
  done: () => void,
  step = generator.next(),
): void {
  if (step.done) return done()
  clock.after(step.value.delayMs ?? 0, () =>
    worker.perform(step.value, true, (completion) =>
      performAll(worker, generator, clock, done, generator.next(completion)),
    ),
  )
}

/** If the scheduler falls further behind than this, it does not try to catch up. */
const MAX_BEHIND_MS = 100

interface Stream {
  readonly meanGapMs: number
  readonly next: () => Invocation
}

/** Assigns operations to random idle workers at random intervals. Operations wait while all workers are busy. */
export function createScheduler(clock: BenchClock, random: RandomStream, workers: readonly Worker[]) {
  const waiting: Stream[] = []
  let onIdle: (() => void) | undefined

  /**
   * Measure each delay from the previous operation's scheduled time, so that late timers do not lower the request rate.
   */
  const schedule = (stream: Stream, fromMs: number) => {
    const nowMs = clock.nowMs()
    const dueMs = Math.max(fromMs, nowMs - MAX_BEHIND_MS) + between(random, 0, 2 * stream.meanGapMs)
    clock.after(dueMs - nowMs, () => run(stream, dueMs))
  }
  const run = (stream: Stream, dueMs: number) => {
    if (onIdle) return
    const idle = workers.filter(({ isIdle }) => isIdle)
    const worker = idle[integerBelow(random, idle.length)]
    if (worker) {
      worker.perform(stream.next(), false, release)
      schedule(stream, dueMs)
    } else {
      waiting.push(stream)
    }
  }
  const release = () => {
    const stream = onIdle ? undefined : waiting.shift()
    // Defer the next operation so that it does not start inside the previous operation's callback.
    if (stream) clock.after(0, () => run(stream, clock.nowMs()))
    else checkIdle()
  }
  const checkIdle = () => {
    if (onIdle && workers.every(({ isIdle }) => isIdle)) onIdle()
  }
  return {
    start: (stream: Stream) => schedule(stream, clock.nowMs()),
    /** Stops scheduling operations, and calls `done` when the operations in flight have completed. */
    stop: (done: () => void) => {
      onIdle = done
      checkIdle()
    },
  }
}
