import { BackgroundWork } from '../backend/matches/background-work.ts'
import type { MatchConfig } from '../backend/matches/match-config.ts'
import type { Match } from '../backend/matches/match.ts'
import { earliest, schedule } from '../backend/matches/schedule.ts'
import type { OnTask } from '../backend/matches/tasks/on-task.ts'
import { TaskRunner } from '../backend/matches/tasks/task-runner.ts'
import { nextVersion } from '../backend/matches/versioned-rows.ts'
import { catchUp, TIMER_GRACE_MS } from '../backend/matches/writes/catch-up.ts'
import type { MatchChange } from '../backend/matches/writes/queued-request.ts'
import { Alarm } from '../base/alarm.ts'
import { createEngine } from './engine.ts'
import { pageLog } from './page-runtime.ts'

/** `setTimeout` fires at once if its delay exceeds 24 days, and an asynchronous match can have a later deadline. */
const MAX_SLEEP_MS = 3_600_000

interface MatchHostDeps {
  readonly config: MatchConfig
  readonly onTask: OnTask | undefined
  readonly isPaused: boolean
  /** If the row cannot be saved, this function stops the host and throws. */
  save(row: Match, nowMs: number): void
}

/** Does in a page what `LocalMatch` does on a server: it commits changes, fires the timer and runs the task. */
export class MatchHost {
  readonly engine: ReturnType<typeof createEngine>
  readonly #deps: MatchHostDeps
  readonly #background: BackgroundWork
  readonly #tasks: TaskRunner
  readonly #alarm: Alarm
  readonly #listeners = new Set<() => void>()
  readonly #stop = new AbortController()
  #row: Match

  constructor(row: Match, nowMs: number, deps: MatchHostDeps) {
    const { config, onTask = failWithoutHook } = deps
    this.#row = row
    this.#deps = deps
    this.engine = createEngine(config, nowMs, pageLog)

    const { runtime } = this.engine
    this.#background = new BackgroundWork(runtime, pageLog, undefined)
    this.#tasks = new TaskRunner({ ...this.engine, background: this.#background, onTask })
    this.#alarm = new Alarm(runtime, () => this.#wake())
    runtime.setPaused(deps.isPaused)
    this.#handleChange()
  }

  get row(): Match {
    return this.#row
  }

  /** Aborts when the host stops. From then on, `change` throws the signal's reason. */
  get stopped(): AbortSignal {
    return this.#stop.signal
  }

  /** Calls the listener whenever the row or the clock has changed. Returns a function that removes it. */
  subscribe(listener: () => void): () => void {
    this.#listeners.add(listener)
    return () => this.#listeners.delete(listener)
  }

  /** As on a server, a timer that is due fires first. Its outcome is committed even if `decide` then throws. */
  async change({ decide }: Pick<MatchChange, 'decide'>): Promise<Match> {
    this.stopped.throwIfAborted()
    const nowMs = this.engine.runtime.wallNowMs()
    this.#catchUp(nowMs)
    this.#commit(decide(this.#row, nowMs), nowMs)
    return this.#row
  }

  /** Also saves the time, so that a reload continues the countdown where it stood. */
  setPaused(isPaused: boolean): void {
    const { runtime } = this.engine
    if (isPaused === runtime.isPaused) return

    runtime.setPaused(isPaused)
    this.#deps.save(this.#row, runtime.wallNowMs())
    this.#handleChange()
  }

  stop(reason: Error): void {
    this.#stop.abort(reason)
    void this.#background.stop()
    this.engine.runtime.setPaused(true)
    this.#handleChange()
  }

  #wake(): void {
    try {
      this.#catchUp(this.engine.runtime.wallNowMs())
      this.#setAlarm()
    } catch (error) {
      // A failed save has already been reported.
      if (!this.stopped.aborted) throw error
    }
  }

  #catchUp(nowMs: number): void {
    this.#commit(catchUp({ ...this.engine, tasks: this.#tasks }, this.#row, nowMs), nowMs)
  }

  /** The players see a change only after it has been saved. */
  #commit(changed: Match, nowMs: number): void {
    if (changed === this.#row) return

    const row = { ...changed, version: nextVersion(this.#row) }
    this.#deps.save(row, nowMs)
    this.#row = row
    this.#handleChange()
  }

  #handleChange(): void {
    const currentRow = () => this.#row
    const writable = {
      get row() {
        return currentRow()
      },
      change: (change: MatchChange) => this.change(change),
      update: () => {},
    }

    for (const listener of this.#listeners) listener()
    void this.#tasks.accept(writable, this.#row)
    this.#setAlarm()
  }

  /** A timer fires as late as on a server, so that a game has the same pace. */
  #setAlarm(): void {
    const { clock, runtime } = this.engine
    const nowMs = runtime.wallNowMs()
    const delayMs = earliest(schedule(clock, this.#row, nowMs).deadlines) + TIMER_GRACE_MS - nowMs

    this.#alarm.cancel()
    if (!runtime.isPaused && delayMs < Infinity)
      this.#alarm.wakeBy(runtime.monotonicNowMs() + Math.min(delayMs, MAX_SLEEP_MS))
  }
}

function failWithoutHook(): never {
  throw new Error('the rules returned a task, but LocalGame has no onTask option')
}
