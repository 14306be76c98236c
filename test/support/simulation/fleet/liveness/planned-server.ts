import type { DataCenter } from '../database/sites.ts'

export const MESH_FAULTS = ['no mesh', 'no inbound mesh', 'no outbound mesh', 'flapping mesh'] as const
/** The only faults that end. The server must then become healthy again. */
export const CORRECTED_FAULTS = ['clock jump reversed', 'clock corrected by a restart'] as const

export const FAULT_NAMES = [
  'dead',
  'no store',
  'no writes',
  'no conditional writes',
  'slow store',
  'flapping store',
  'mostly paused',
  ...MESH_FAULTS,
  'clock ahead',
  'clock behind',
  ...CORRECTED_FAULTS,
] as const
export type FaultName = (typeof FAULT_NAMES)[number]

export interface PlannedFault {
  readonly name: FaultName
  readonly onset: 'while running' | 'from boot' | 'from a restart'
  readonly atMs: number
  /** True if statements time out instead of failing at once. */
  readonly isSilent?: boolean
  readonly latencyMs?: number
  /** The error of the clock. */
  readonly offsetMs?: number
  /** True if the store runs on the same machine, and so reports the same wrong time. */
  readonly isClockShared?: boolean
  /** If set, the fault stops after this long. */
  readonly downMs?: number
  /** If set, the fault returns this long after each stop. */
  readonly upMs?: number
}

export interface PlannedServer {
  readonly name: string
  /** The main servers are in the region `main`. */
  readonly region: string
  readonly dc: DataCenter
  readonly fault?: PlannedFault | undefined
}

export function hasFault({ fault }: PlannedServer, names: readonly FaultName[]): boolean {
  return fault !== undefined && names.includes(fault.name)
}

export function describeServers(servers: readonly PlannedServer[]): string {
  return servers.map(({ name, fault }) => `${name}: ${fault ? describeFault(fault) : 'healthy'}`).join('; ')
}

function describeFault({ name, onset, ...parameters }: PlannedFault): string {
  const values = Object.entries(parameters).map(([key, value]) => `${key}=${value}`)
  return `${name} (${onset}, ${values.join(' ')})`
}
