import type { SeedRange } from '../../lab/simulator/campaign.ts'
import type { Latency } from '../../lab/simulator/epidemic/options.ts'
import { duration, type Parser, quote, text } from '../../platform/config/parsers.ts'
import { type CommandLine, count, type Flags, UsageError } from '../flags.ts'

/** Flags and values that several levels of the simulator share. */

const MAX_SEEDS = 10_000_000
const MAX_SEED = Number.MAX_SAFE_INTEGER - MAX_SEEDS

export const SEED_FLAGS = {
  seed: count('the run follows from it (default: 1)', 0, MAX_SEED),
  seeds: count('as many runs, each with the next seed', 1, MAX_SEEDS),
  from: count('with --seeds: the first of them (default: 1)', 0, MAX_SEED),
} satisfies Flags

export const JOB_FLAGS = {
  jobs: { ...count('how many seeds run at once', 1, 64), default: '1' },
} satisfies Flags

export function timeSpan(description: string, minMs?: number, maxMs?: number) {
  return { placeholder: 'TIME', parse: time(minMs, maxMs), description }
}

export function schedule(description: string) {
  return { placeholder: 'SCHEDULE', parse: text, multiple: true, description } as const
}

type SeedValues = CommandLine<typeof SEED_FLAGS>['flags']

/** `--seed N` is one seed; `--seeds N --from N` are many. */
export function seedRange({ seed, seeds, from }: SeedValues, defaultSeeds: number): SeedRange {
  if (seed === undefined) return { from: from ?? 1, seeds: seeds ?? defaultSeeds }
  if (seeds !== undefined || from !== undefined)
    throw new UsageError('--seed is one seed; --seeds and --from are for many')
  return { from: seed, seeds: 1 }
}

const MAX_TIME_MS = 86_400_000

/** A time in milliseconds: `10ms`, `0.5s`, `2m`, or a bare number of milliseconds. */
export function time(minMs = 0, maxMs = MAX_TIME_MS): Parser<number> {
  return (value) => duration(minMs, maxMs)(/^\d+(\.\d+)?$/.test(value) ? `${value}ms` : value)
}

export const LATENCY_FORMS = '10ms, 1ms..100ms, exponential:20ms, log-normal:20ms/0.5 or regions'
const DEFAULT_SIGMA = 0.5

export const latency: Parser<Latency> = (value) => {
  const [, kind, mean = '', sigma = String(DEFAULT_SIGMA)] =
    /^(?:([a-z-]+):)?([^/]+)(?:\/(.+))?$/.exec(value) ?? []
  if (value === 'regions') return { kind: 'regions' }
  if (kind === 'exponential') return { kind, meanMs: time()(mean) }
  if (kind === 'log-normal' && Number.isFinite(Number(sigma)))
    return { kind, medianMs: time()(mean), sigma: Number(sigma) }
  const [from = '', to] = value.split('..')
  if (!/^\d/.test(value)) throw new Error(`${quote(value)} is not a latency; allowed: ${LATENCY_FORMS}`)
  return to === undefined
    ? { kind: 'constant', ms: time()(from) }
    : { kind: 'uniform', fromMs: time()(from), toMs: time()(to) }
}

/** `--jitter` makes a constant latency longer or shorter by up to this time. */
export function withJitter(base: Latency, jitterMs: number | undefined): Latency {
  if (jitterMs === undefined) return base
  if (base.kind !== 'constant')
    throw new UsageError('--jitter: the latency varies already; allowed: with a latency such as 10ms')
  if (jitterMs > base.ms)
    throw new UsageError(`--jitter: ${jitterMs}ms is more than the latency, ${base.ms}ms`)
  return { kind: 'uniform', fromMs: base.ms - jitterMs, toMs: base.ms + jitterMs }
}

interface DurationValues {
  readonly duration: number | undefined
  readonly seconds: number | undefined
}

/** `--duration` and `--seconds` say the same. */
export function readDuration({ duration: ms, seconds }: DurationValues): number | undefined {
  if (ms !== undefined && seconds !== undefined)
    throw new UsageError('--seconds and --duration: give one of them')
  return ms ?? seconds
}
