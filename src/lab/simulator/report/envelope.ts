import type { Section } from '../../../base/report.ts'

/** The top-level structure of every JSON report. */
export interface Envelope {
  /** The simulation that ran, such as `epidemic` or `mesh`. */
  readonly level: string
  /** The Gamemesh version. A seed may produce a different result in another version. */
  readonly version: string
  /** Set only for a single run. Campaigns have `from` and `seeds` in `options` instead. */
  readonly seed?: number
  readonly options: object
  /** True if the run converged and had no violations. */
  readonly ok: boolean
  readonly result: object
  /** Two runs with the same hash behaved identically. */
  readonly traceHash?: string
}

/** Builds the section that lists the settings needed to reproduce the report. */
export function aboutSection({ level, version, seed, options, traceHash }: Envelope): Section {
  const about = { level, version, seed, options, traceHash }
  return {
    title: 'This run',
    text: ['To reproduce this run, use the same options, seed and version.'],
    parts: [{ kind: 'details', summary: 'Options', text: JSON.stringify(about, undefined, 2) }],
  }
}

export function jsonReport(envelope: Envelope): string {
  return `${JSON.stringify(envelope, undefined, 2)}\n`
}

/** A trace line includes at most this many payload keys, followed by the number of omitted keys. */
export const MAX_PAYLOAD_KEYS = 50

type Payload = Readonly<Record<string, unknown>>

export function payloadFields(payload: Payload) {
  const entries = Object.entries(payload)
  if (entries.length <= MAX_PAYLOAD_KEYS) return { payload }
  return {
    payload: Object.fromEntries(entries.slice(0, MAX_PAYLOAD_KEYS)),
    payloadLeftOut: entries.length - MAX_PAYLOAD_KEYS,
  }
}
