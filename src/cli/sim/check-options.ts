import type { SeedRange } from '../../lab/simulator/campaign.ts'
import { type CommandLine, type Flags, UsageError } from '../flags.ts'
import { DEFAULT_SEEDS, JOB_FLAGS, seedFlags, seedRange } from './flags.ts'
import { JSON_FLAG, TRACE_FLAG } from './output.ts'

/** Options for a simulation that injects random faults and checks invariants. The seed determines the faults. */
export interface CheckOptions extends SeedRange {
  readonly jobs: number
  readonly json: boolean
  /** Skips the determinism check, which runs each seed twice and compares the traces. */
  readonly once: boolean
  /** The file to write one seed's trace to. An empty string means standard output. */
  readonly trace?: string
}

export const CHECK_FLAGS = {
  ...seedFlags(DEFAULT_SEEDS),
  ...JOB_FLAGS,
  once: { description: 'run each seed only once, which skips the determinism check' },
  ...JSON_FLAG,
  ...TRACE_FLAG,
} satisfies Flags

export function checkOptions(flags: CommandLine<typeof CHECK_FLAGS>['flags']): CheckOptions {
  const { seed, jobs, json, once, trace } = flags
  if (trace !== undefined && seed === undefined)
    throw new UsageError('--trace requires a single seed; specify it with --seed')
  return { ...seedRange(flags, DEFAULT_SEEDS), jobs, json, once, ...(trace !== undefined && { trace }) }
}
