import type { LogFields, Logger } from '../../../../base/logger-port.ts'
import { backoffMs } from '../../../../base/rng.ts'
import type { Runtime } from '../../../../base/runtime-port.ts'

const FIRST_RETRY_MS = 500
const MAX_RETRY_MS = 5_000
const LOG_INTERVAL_MS = 60_000

/** Returns a function that sleeps after a failed attempt to start, and logs the reason at most once a minute. */
export function createStartupBackoff(runtime: Runtime, log: Logger, signal: AbortSignal) {
  let failures = 0
  let loggedAtMs = -Infinity
  return (fields: LogFields): Promise<unknown> => {
    if (runtime.monotonicNowMs() - loggedAtMs >= LOG_INTERVAL_MS) {
      loggedAtMs = runtime.monotonicNowMs()
      log.warn('waiting for Cassandra', fields)
    }
    const delayMs = backoffMs(runtime.random('cassandra-startup'), ++failures, FIRST_RETRY_MS, MAX_RETRY_MS)
    return runtime.sleep(delayMs, signal)
  }
}
