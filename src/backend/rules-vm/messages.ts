import type { MessagePort } from 'node:worker_threads'
import type { CallResult, RulesCall } from '../matches/rules/rules-runner.ts'

export interface WorkerData {
  readonly code: string
  readonly buffer: SharedArrayBuffer
  /** Carries each `Output` at once, so that a timeout does not lose it. */
  readonly outputPort: MessagePort
}

export interface WorkerRequest {
  /** Identifies one copy of the module, with its own variables and built-ins. */
  readonly instance: number
  /** Without a call, the worker loads the instance, and returns the names of its exports. */
  readonly call?: RulesCall | undefined
  readonly timeoutMs: number
}

export interface WorkerResponse {
  /** Absent if the worker did not have the instance. */
  readonly result?: CallResult | undefined
  readonly cpuMs: number
  /** False if the instance must be loaded before its next call. */
  readonly isLoaded: boolean
}

export interface Output {
  readonly type: 'printed' | 'rejected'
  readonly text: string
}

/** The limit for one call, and for one queue in the time window of `RulesConsole`. */
export const MAX_OUTPUT_LINES = 100
