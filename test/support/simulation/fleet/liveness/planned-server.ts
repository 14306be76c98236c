import type { DataCenter } from '../database/sites.ts'

/**
 * A server with one of these faults can serve no player. One that is `cut off` has lost both the store and the mesh.
 */
export const STORE_LOSSES = ['no store', 'no writes', 'no conditional writes', 'cut off'] as const
export const MESH_FAULTS = ['no mesh', 'no inbound mesh', 'no outbound mesh', 'flapping mesh'] as const
/** A server keeps serving through these faults. */
export const CLOCK_FAULTS = [
  'clock ahead',
  'clock behind',
  'clock drift',
  'clock jump reversed',
  'clock corrected after boot',
] as const
/** These faults stop a server once. It must then become healthy again. */
export const INTERRUPTIONS = ['clock corrected by a restart', 'suspended'] as const
/**
 * These faults change the cluster's time, because they include the store's machine. A run with one has no other fault.
 */
export const CLUSTER_FAULTS = [
  'all clocks jump',
  'cluster clock corrected after boot',
  'cluster suspended',
] as const

export const FAULT_NAMES = [
  'dead',
  ...STORE_LOSSES,
  'slow store',
  'flapping store',
  'mostly paused',
  ...MESH_FAULTS,
  ...CLOCK_FAULTS,
  ...INTERRUPTIONS,
  ...CLUSTER_FAULTS,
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
  /** True if a suspension stops the monotonic clock, so that the server sees its wall clock jump. */
  readonly stopsTimers?: boolean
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

export function isClusterFault(name: FaultName): boolean {
  return CLUSTER_FAULTS.some((other) => other === name)
}

/** Returns when the fault ends, or when it begins if it never ends. */
export function lastChangeMs({ atMs, downMs = 0 }: PlannedFault): number {
  return atMs + downMs
}

export function describeServers(servers: readonly PlannedServer[]): string {
  return servers.map(({ name, fault }) => `${name}: ${fault ? describeFault(fault) : 'healthy'}`).join('; ')
}

function describeFault({ name, onset, ...parameters }: PlannedFault): string {
  const values = Object.entries(parameters).map(([key, value]) => `${key}=${value}`)
  return `${name} (${onset}, ${values.join(' ')})`
}
