import type { Section } from '../../../base/report.ts'

/** The common frame of all JSON reports of the simulator. */
export interface Envelope {
  readonly level: 'epidemic' | 'cluster' | 'mesh' | 'fleet' | 'planted' | 'bench' | 'placement'
  /** The version of Gamemesh: the same seed may give another result in another version. */
  readonly version: string
  /** Of a single run; campaigns have `from` and `seeds` among their options. */
  readonly seed?: number
  readonly options: object
  /** Converged, without violations, and with all planted bugs found. */
  readonly ok: boolean
  readonly result: object
  /** Two runs with equal hashes took the same course. */
  readonly traceHash?: string
}

/** What it takes to get this report again. */
export function aboutSection({ level, version, seed, options, traceHash }: Envelope): Section {
  const about = { level, version, seed, options, traceHash }
  return {
    title: 'This run',
    text: ['The same options, seed and version give the same run.'],
    parts: [{ kind: 'details', summary: 'Options', text: JSON.stringify(about, undefined, 2) }],
  }
}

export function jsonReport(envelope: Envelope): string {
  return `${JSON.stringify(envelope, undefined, 2)}\n`
}

/** A trace line has only the first keys of larger payloads and says how many it leaves out. */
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
