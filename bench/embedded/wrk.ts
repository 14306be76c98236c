import { execFile, spawnSync } from 'node:child_process'
import { randomInt } from 'node:crypto'
import { join } from 'node:path'
import { promisify } from 'node:util'

const SCRIPT = join(import.meta.dirname, 'starts.lua')

export interface WrkResult {
  readonly requests: number
  /** Socket errors, and responses other than a new session in the region `eu`. */
  readonly failures: number
  readonly seconds: number
  readonly p99Ms: number
}

export function assertWrkInstalled(): void {
  if (spawnSync('wrk', ['--version']).error)
    throw new Error('This benchmark needs wrk. Install it with "apt install wrk" or "brew install wrk".')
}

/** Sends starts over 64 connections. */
export async function runWrk(serverUrl: string, seconds: number): Promise<WrkResult> {
  // The script supports only one thread. Each run needs a new seed, or it would resume the previous run's sessions.
  const flags = ['-t1', '-c64', `-d${seconds}s`, '--timeout', '10s', '--script', SCRIPT]
  const seed = String(randomInt(2 ** 47))
  const { stdout } = await promisify(execFile)('wrk', [...flags, `${serverUrl}/game/start`, '--', seed])
  return JSON.parse(stdout.slice(stdout.lastIndexOf('{')))
}
