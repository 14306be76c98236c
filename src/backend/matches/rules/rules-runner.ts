import type { Logger } from '../../../base/logger-port.ts'

/** A rules module that has been loaded and checked. */
export interface RulesModule {
  /** A hash of the module's code, including its imports. */
  readonly digest: string
  readonly hasSpectate?: boolean | undefined
  createRunner(log: Logger): RulesRunner
  /** In development, calls the listener when new runners would run different code. */
  onReplaced?(listener: () => void): void
}

/** Runs the studio's code. Data goes in and out as JSON, so the rules and the server never share an object. */
export interface RulesRunner {
  /** Makes the first call, and as many of the following calls as it can make quickly. */
  run(matchId: string, calls: readonly RulesCall[], timeoutMs: number): Run
}

export type RulesCall = ReduceCall | ViewCall

export interface ReduceCall {
  readonly stateJson: string
  readonly eventJson: string
  readonly playersJson: string
  readonly settingsJson: string
  readonly nowMs: number
  readonly random: () => number
}

export interface ViewCall {
  readonly stateJson: string
  /** Undefined for the spectators' view. */
  readonly userId: string | undefined
  readonly nowMs: number
}

export interface Run {
  /** One result for each call that was made. Only the last call can be slow or interrupted. */
  readonly results: readonly CallResult[]
  readonly cpuMs: number
  /** The CPU time that it took to replace a damaged instance of the module. */
  readonly reloadMs: number
}

export type CallResult = Returned | Failure | { readonly isInterrupted: true }

export interface Returned {
  /** A view, or the outcome of `reduce`. The `state` and `result` of an outcome are strings of JSON. */
  readonly json: string
}

export interface Failure {
  readonly failure: string
  readonly stack?: string | undefined
}
