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
      remedy: 'upgrade this server if a newer version wrote the data; otherwise, run "gamemesh doctor"',
    })
  }
}

/**
 * Names a stored record in logs and commands, such as `tickets/ann%20lee`.
 * The name is safe to print and to paste into a shell.
 */
export function recordName(table: string, ...keys: readonly (string | Uint8Array)[]): string {
  return [table, ...keys].map(percentEncode).join('/')
}

function percentEncode(key: string | Uint8Array): string {
  const bytes = typeof key === 'string' ? new TextEncoder().encode(key) : key
  return Array.from(bytes, (byte) => {
    const character = String.fromCharCode(byte)
    return /[\w.-]/.test(character) ? character : `%${byte.toString(16).padStart(2, '0')}`
  }).join('')
}
