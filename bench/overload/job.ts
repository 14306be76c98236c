import { join } from 'node:path'
import { MAX_RULES_STATE_BYTES } from '../../src/backend/matches/match-config.ts'
import type { Traffic } from '../restart/device.ts'
import { runGenerator } from '../restart/job.ts'
import type { Cores } from '../saturation/linux.ts'

/** The time that a run may take in addition to its warm-up and its overload. */
const SPARE_TIME_MS = 600_000

/** A state also records every turn. This leaves room for about 200. */
export const TURNS_KIB = 8
export const MAX_STATE_KIB = MAX_RULES_STATE_BYTES / 1024 - TURNS_KIB

export const SETUPS = {
  embedded: 'One server on the embedded store',
  cluster: 'Three saturated regions on Cassandra',
  cassandra: 'Three regions on a saturated Cassandra node',
}
export type Setup = keyof typeof SETUPS

/** What slows the servers down. */
export type Cause =
  /**
   * Each limited process gets the CPU time that it needed after the warm-up, divided by `overload`.
   * `need` replaces that measurement with a share of a core, which the limited processes split equally.
   */
  | { readonly kind: 'cpu-limit'; readonly overload: number; readonly need?: number | undefined }
  /** Every turn of a server's event loop takes this long. The effect is the same on a fast and on a busy machine. */
  | { readonly kind: 'slow-loop'; readonly blockMs: number }

/** One run, on new servers. */
export interface Job {
  readonly setup: Setup
  readonly players: number
  /** The players are guests who share one address. By default, each has an account and an address. */
  readonly hasGuests?: boolean | undefined
  /** The size of the padding in each match's state. */
  readonly stateKib?: number | undefined
  /** The time that a player has for a move, instead of the usual 15 s. */
  readonly turnMs?: number
  readonly cause: Cause
  /** How long everyone plays before anything is measured. */
  readonly warmUpMs: number
  readonly overloadMs: number
  /** A temporary directory for data and logs. */
  readonly directory: string
  /** If omitted, no process is pinned. */
  readonly cores?: Cores
  /** If set, this process gets the CPU limit instead of the servers. */
  readonly cassandraPid?: number | undefined
}

export interface PlayResult {
  /** Counts only the moves that were in time. */
  readonly movesPerSecond: number
  /** This and the next three figures cover the whole run, because a loss can show after the overload. */
  readonly lostTurns: number
  /** The moves that were acknowledged, but are missing from the stored match. */
  readonly lostMoves: number
  readonly repeatedMoves: number
  /** The codes of the rejected moves, and the reasons for which sessions or matches ended. */
  readonly errors: readonly string[]
  /** The time from a move until its player had the response. */
  readonly waitSeconds: { readonly median: number; readonly p99: number; readonly max: number }
  readonly playersWhoChangedServer: number
  readonly playersWhoChangedRegion: number
}

/** Shares of a core, for all limited processes together. */
export interface CpuShares {
  /** What they used before any player connected. This is NaN for a slow loop, as is `limit`. */
  readonly idle: number
  /** What they used before, during and after the overload. */
  readonly before: number
  readonly during: number
  readonly after: number
  /** What they were allowed to use during the overload. */
  readonly limit: number
}

export interface Result extends PlayResult {
  readonly trafficPerPlayer: Traffic
  /** The time from the end of the overload until play was back to normal. Infinity means never. */
  readonly recoverySeconds: number
  readonly cpuShares: CpuShares
  readonly generator: { readonly cpuShare: number; readonly p99LagMs: number; readonly maxLagMs: number }
  /** The messages of the warnings and errors that the servers logged since the overload began. */
  readonly warnings: readonly string[]
}

export function runJob(job: Job): Promise<Result> {
  const timeoutMs = job.warmUpMs + job.overloadMs + SPARE_TIME_MS
  return runGenerator(join(import.meta.dirname, 'generator.ts'), job, timeoutMs)
}
