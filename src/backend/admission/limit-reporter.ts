import type { LogFields, Logger } from '../../base/logger-port.ts'
import type { Runtime } from '../../base/runtime-port.ts'
import { TokenBuckets } from '../../base/token-buckets.ts'
import { LIMIT_OWNERS, type LimitName } from './admission.ts'

const LINES_PER_LIMIT = { burstUnits: 1, msPerUnit: 60_000 }

const REMEDY = 'see docs/reference/limits.md#limit-names'
const ADDRESS_REMEDY =
  "if network is your proxy's address, all guests share the limit until you set TRUST_PROXY; see docs/operate/reverse-proxies.md"

/** Reports that a limit has rejected a request or closed a socket. `fields` describe that request or socket. */
export type ReportLimit = (limit: string, fields: LogFields) => void

/** Counts every rejection, and logs each limit at most once a minute. */
export function createLimitReporter(
  count: (limit: string) => void,
  log: Logger,
  clock: Pick<Runtime, 'monotonicNowMs'>,
): ReportLimit {
  const lines = new TokenBuckets(clock, LINES_PER_LIMIT)

  return (limit, fields) => {
    count(limit)
    if (!lines.tryCharge(limit, 1)) return

    // An account has its own transfer window, but the guests at an address share one.
    const isSharedWindow = limit === 'transfer_window' && fields['is_guest']
    const owner = isSharedWindow ? 'address' : LIMIT_OWNERS[limit as LimitName]
    // An operator needs to act only if the limit makes players suffer for the traffic of others.
    const level = owner === 'address' || owner === 'server' ? 'warn' : 'info'
    const remedy = owner === 'address' ? ADDRESS_REMEDY : REMEDY
    log[level]('a limit is rejecting requests', { limit, ...fields, remedy })
  }
}
