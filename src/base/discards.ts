import type { LogFields, Logger } from './logger-port.ts'
import type { Runtime } from './runtime-port.ts'

const LOG_INTERVAL_MS = 60_000

/**
 * Reports a stored row or another server's message that this version cannot read. `kind` becomes a metric label, so it
 * must be a constant. `fields` can identify the data, but must not quote it.
 */
export type ReportDiscard = (kind: string, fields?: LogFields) => void

/** Counts every discard, and logs each kind at most once a minute. */
export function createDiscardReporter(
  count: (kind: string) => void,
  log: Logger,
  runtime: Pick<Runtime, 'monotonicNowMs'>,
): ReportDiscard {
  const loggedAtMs = new Map<string, number>()

  return (kind, fields) => {
    count(kind)

    const nowMs = runtime.monotonicNowMs()
    if (nowMs - (loggedAtMs.get(kind) ?? -Infinity) < LOG_INTERVAL_MS) return

    loggedAtMs.set(kind, nowMs)
    log.warn('ignored data that this version cannot read', {
      ...fields,
      kind,
      remedy: 'a newer version of Gamemesh probably wrote it; upgrade this server',
    })
  }
}
