import { type Json, jsonCodec } from '../crdt/codecs.ts'
import { GCounter, PnCounter } from '../crdt/counters.ts'
import { LwwMap, LwwRegister } from '../crdt/lww.ts'
import { MvRegister } from '../crdt/mv-register.ts'
import { OrSet } from '../crdt/or-set.ts'
import type { EngineStatus, MemberChange, MeshEvent } from '../engine/port.ts'
import type { TransportCounts } from '../transport/transport.ts'
import type { Entry, JoinRejection, MemberRow, MemberStatus } from '../wire/messages.ts'
import { encodeBody, type Payload } from './messages.ts'

/** A node's description of itself, such as readiness, zone and version. */
export type Metadata = Readonly<Record<string, Json>>

export interface MemberInfo extends MemberRow {
  readonly metadata: Metadata
  readonly isSelf: boolean
}

/** A change of a key of the mesh. Values are as `get` returns them; undefined if there is none. */
export interface KeyChange {
  readonly key: string
  readonly value: unknown
  readonly before: unknown
  /** The name of the value's type. */
  readonly type: string | undefined
}

export type MemberEventKind =
  | 'join'
  | 'leave'
  | 'suspect'
  | 'dead'
  /** Alive after it was held suspect, dead or left. */
  | 'alive'
  /** Started again, with a higher generation. */
  | 'restart'
  /** A new address or new metadata. */
  | 'update'
  | 'flapping'
  | 'forget'

export type NodeEvent =
  | { readonly kind: MemberEventKind; readonly member: MemberInfo }
  | ({ readonly kind: 'change' } & KeyChange)
  /** A new version of a key in one owner's key space, from which shared values are merged. */
  | {
      readonly kind: 'delta'
      readonly owner: string
      readonly key: string
      readonly version: number
      readonly isDeletion: boolean
    }
  | { readonly kind: 'broadcast'; readonly from: string; readonly name: string; readonly payload: Payload }
  | {
      readonly kind: 'join-refused'
      readonly address: string
      readonly code: JoinRejection
      readonly detail: string
    }
  /** Another process has this node's name and takes precedence: this one has to stop. `address` is empty if unknown. */
  | { readonly kind: 'displaced'; readonly generation: number; readonly address: string }
  /** The node had to start again with a new generation, and publishes its keys again. */
  | { readonly kind: 'reborn'; readonly generation: number }
  | { readonly kind: 'closed'; readonly reason: string }
  | Extract<MeshEvent, { readonly kind: 'fault' | 'overload' | 'stalled' | 'round' }>

export type EventOf<K extends NodeEvent['kind']> = NodeEvent & { readonly kind: K }

export const MEMBER_EVENTS: Readonly<Record<MemberChange, MemberEventKind>> = {
  joined: 'join',
  left: 'leave',
  suspected: 'suspect',
  died: 'dead',
  refuted: 'alive',
  restarted: 'restart',
  updated: 'update',
  flapping: 'flapping',
  forgotten: 'forget',
}

// --- figures

/** Figures of one node. Counts only grow. */
export interface NodeStats {
  readonly name: string
  readonly address: string
  readonly generation: number
  readonly members: Readonly<Record<MemberStatus, number>>
  /** Keys of the mesh that have a value. */
  readonly keys: number
  /** Writes of this node that wait for room in the engine. */
  readonly unwritten: number
  /** Values whose writers' clocks are too far ahead of this one. */
  readonly early: number
  readonly openQueries: number
  /** Commands beyond the bound of one turn. */
  readonly refusedInputs: number
  readonly engine: EngineStatus
  readonly transport: TransportCounts
}

export function countByStatus(
  rows: Iterable<{ readonly status: MemberStatus }>,
): Record<MemberStatus, number> {
  const counts: Record<MemberStatus, number> = { alive: 0, suspect: 0, dead: 0, left: 0 }
  for (const { status } of rows) counts[status] += 1
  return counts
}

// --- metadata

/** Keys with this prefix describe a node, and are no keys of the mesh. */
export const RESERVED_PREFIX = '@'
export const META_KEY = '@meta'

export function encodeMetadata(metadata: Metadata): Uint8Array {
  return encodeBody({ ...metadata }, 'the metadata of this node')
}

/** The entry comes from another node, so anything may be in it. */
export function decodeMetadata(entry: Entry | undefined): Metadata {
  const value = entry ? jsonCodec.decode(entry.bytes) : undefined
  return typeof value === 'object' && value !== null && !Array.isArray(value) ? (value as Metadata) : {}
}

// --- values

/** The content of a register, set or map, or the number of a counter. An application's own value is returned as it is. */
export function readableValue(value: unknown): unknown {
  if (value instanceof LwwRegister || value instanceof GCounter || value instanceof PnCounter)
    return value.value
  if (value instanceof OrSet || value instanceof MvRegister) return value.values
  if (value instanceof LwwMap) {
    return Object.fromEntries(
      value.entries.map(([key, register]: readonly [string, LwwRegister<unknown>]) => [key, register.value]),
    )
  }
  return value
}
