import { fork } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import type { Cores } from '../saturation/linux.ts'
import type { Scenario } from './scenarios.ts'

/** Covers the longest pause of the match clocks, and the wait for a deserter after it. */
export const RECOVERY_TIMEOUT_MS = 90_000
const JOB_TIMEOUT_MS = 480_000

/** One run of a scenario. */
export interface Job {
  readonly scenario: Scenario
  /** The number of additional matches whose player to move leaves at the fault. */
  readonly deserters: number
  /** How long everyone plays before the fault. */
  readonly leadInMs: number
  /** A temporary directory for data and logs. */
  readonly directory: string
  /** If omitted, no process is pinned. */
  readonly cores?: Cores
  /** The checkout whose client the players use, instead of this one. */
  readonly clientCheckout?: string | undefined
}

/** Times count from when a server listens again, or from a freeze. Infinity means never. */
export interface Result {
  /** For each disconnected player, the time until their last socket delivered their match. */
  readonly backSeconds: readonly number[]
  readonly connectionsPerPlayer: number
  /** The time from the fault until a server listened again. */
  readonly downSeconds: number
  /** The messages of the warnings and errors that the servers logged since the fault. */
  readonly warnings: readonly string[]
  /** The shares of a core in ordinary play. */
  readonly cpuShares: { readonly server: number; readonly generator: number }
  /** The longest delay of the generator's event loop while players were returning. */
  readonly generatorLagMs: number
  /** Undefined for the bare server, which has no matches. */
  readonly play: PlayResult | undefined
}

export interface PlayResult {
  readonly matchesWithLostTurn: number
  readonly lostOrRepeatedMoves: number
  readonly stuckMatches: number
  /** The codes of the errors that a game would have shown. */
  readonly errors: readonly string[]
  /** The most that a chess clock charged for a turn beyond the player's thinking time. */
  readonly overchargeSeconds: number
  /** The time until the last deserter's timer fired. */
  readonly deserterSeconds: number
}

export function runJob(job: Job): Promise<Result> {
  return runGenerator(join(import.meta.dirname, 'generator.ts'), job, JOB_TIMEOUT_MS)
}

/** Uses a new process, because a generator replaces globals and leaves thousands of clients behind. */
export async function runGenerator<Output>(script: string, job: object, timeoutMs: number): Promise<Output> {
  const generator = fork(script, [JSON.stringify(job)], {
    // The generator has one core, so helper threads would only slow down its garbage collector.
    execArgv: ['--max-semi-space-size=64', '--single-threaded-gc'],
    serialization: 'advanced',
    timeout: timeoutMs,
  })
  let result: Output | undefined
  generator.on('message', (message) => (result = message as Output))
  await once(generator, 'close')
  if (!result) throw new Error('the run did not finish')
  return result
}
