import type { SeedRange } from '../../lab/simulator/campaign.ts'
import type { Latency } from '../../lab/simulator/epidemic/options.ts'
import { duration, type Parser, quote, text } from '../../platform/config/parsers.ts'
import { type CommandLine, count, type Flags, UsageError } from '../flags.ts'

/** Flags and parsers that several simulator levels share. */

const MAX_SEEDS = 10_000_000
const MAX_SEED = Number.MAX_SAFE_INTEGER - MAX_SEEDS

export const SEED_FLAGS = {
  seed: count('random seed (default: 1)', 0, MAX_SEED),
  seeds: count('number of consecutive seeds to run', 1, MAX_SEEDS),
  from: count('first seed to run with --seeds (default: 1)', 0, MAX_SEED),
} satisfies Flags

export const DEFAULT_SEEDS = 100

/** The seed flags of a command that runs many seeds by default. */
export function seedFlags(defaultSeeds: number) {
  return {
    ...SEED_FLAGS,
    seed: { ...SEED_FLAGS.seed, description: 'run only this seed' },
    seeds: { ...SEED_FLAGS.seeds, defaultDescription: String(defaultSeeds) },
  }
}

export const JOB_FLAGS = {
  jobs: { ...count('number of seeds to run in parallel', 1, 64), default: '1' },
} satisfies Flags

export function timeSpan(description: string, minMs?: number, maxMs?: number) {
  return { placeholder: 'TIME', parse: time(minMs, maxMs), description }
}

export function schedule(description: string) {
  return { placeholder: 'SCHEDULE', parse: text, multiple: true, description } as const
}

type SeedValues = CommandLine<typeof SEED_FLAGS>['flags']

/** Returns the seeds to run. They come either from `--seed` alone, or from `--seeds` and `--from` together. */
export function seedRange({ seed, seeds, from }: SeedValues, defaultSeeds: number): SeedRange {
  if (seed === undefined) return { from: from ?? 1, seeds: seeds ?? defaultSeeds }
  if (seeds !== undefined || from !== undefined)
    throw new UsageError('--seed cannot be combined with --seeds or --from')
  return { from: seed, seeds: 1 }
}

const MAX_TIME_MS = 86_400_000

/** Parses a duration such as `10ms`, `0.5s` or `2m`. A number without a unit means milliseconds. */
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
  if (!/^\d/.test(value)) throw new Error(`${quote(value)} is not a valid latency; expected ${LATENCY_FORMS}`)
  return to === undefined
    ? { kind: 'constant', ms: time()(from) }
    : { kind: 'uniform', fromMs: time()(from), toMs: time()(to) }
}

/** Applies `--jitter`, which turns a constant latency into a uniform range. */
export function withJitter(base: Latency, jitterMs: number | undefined): Latency {
  if (jitterMs === undefined) return base
  if (base.kind !== 'constant') throw new UsageError('--jitter requires a constant --latency, such as 10ms')
  if (jitterMs > base.ms) throw new UsageError(`--jitter: ${jitterMs}ms exceeds the latency of ${base.ms}ms`)
  return { kind: 'uniform', fromMs: base.ms - jitterMs, toMs: base.ms + jitterMs }
}

interface DurationValues {
  readonly duration: number | undefined
  readonly seconds: number | undefined
}

/** Returns the duration in milliseconds, from either `--duration` or `--seconds`. */
export function readDuration({ duration: ms, seconds }: DurationValues): number | undefined {
  if (ms !== undefined && seconds !== undefined)
    throw new UsageError('--seconds cannot be combined with --duration')
  return ms ?? seconds
}
