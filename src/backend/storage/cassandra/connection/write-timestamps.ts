import cassandra from 'cassandra-driver'
import type { Runtime } from '../../../../base/runtime-port.ts'

/**
 * Stamps plain writes with the server's time. The driver's own generator uses the system clock, and stays ahead
 * after that clock is corrected, so its writes would hide the other servers' later writes.
 */
export function writeTimestamps(runtime: Runtime): cassandra.policies.timestampGeneration.TimestampGenerator {
  let lastMs = 0
  let micros = 0
  const next = () => {
    const nowMs = runtime.wallNowMs()
    micros = nowMs === lastMs ? micros + 1 : 0
    lastMs = nowMs
    return Math.floor(nowMs * 1_000) + micros
  }
  // The driver accepts only an instance of its own class.
  return Object.assign(cassandra.policies.defaultTimestampGenerator(), { next })
}
