import { type Json, jsonCodec } from '../crdt/codecs.ts'
import { GCounter, PnCounter } from '../crdt/counters.ts'
import { LwwMap, LwwRegister } from '../crdt/lww.ts'
import { MvRegister } from '../crdt/mv-register.ts'
import { OrSet } from '../crdt/or-set.ts'
import type { EngineStatus, MemberChange, MeshEvent } from '../engine/port.ts'
import type { TransportCounts } from '../transport/transport.ts'
import type { Entry, JoinRejection, MemberRow, MemberStatus } from '../wire/messages.ts'
import { encodeBody, type Payload } from './messages.ts'

/** Information that a node publishes about itself, such as its readiness, zone and version. */
export type Metadata = Readonly<Record<string, Json>>

export interface MemberInfo extends MemberRow {
  readonly metadata: Metadata
  readonly isSelf: boolean
}

/**
 * A change to a shared key. `value` and `before` are plain values, not CRDT objects. Each is undefined if the key does
 * not exist at that point.
 */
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
  /** The member was `suspect`, `dead` or `left`, and is now alive again. */
  | 'alive'
  /** The member restarted with a higher generation. */
  | 'restart'
  /** The member's address or metadata changed. */
  | 'update'
  | 'flapping'
  | 'forget'

export type NodeEvent =
  | { readonly kind: MemberEventKind; readonly member: MemberInfo }
  | ({ readonly kind: 'change' } & KeyChange)
  /**
   * Concurrent writes have merged into a value above the limit of 32 KiB. After its writers leave or die, the value no
   * longer reaches new members. Shrink or delete the key.
   */
  | { readonly kind: 'oversized'; readonly key: string; readonly bytes: number }
  /** A low-level change to one owner's copy of a key. Use `change` events for the merged value. */
  | {
      readonly kind: 'delta'
      readonly owner: string
      readonly key: string
      readonly version: number
      readonly isDeletion: boolean
    }
  | { readonly kind: 'broadcast'; readonly from: string; readonly name: string; readonly payload: Payload }
  | {
      readonly kind: 'join-rejected'
      readonly address: string
      readonly code: JoinRejection
      readonly detail: string
    }
  /** A seed of an earlier join rejected a retry. This node keeps running and retrying. Repeats are not reported. */
  | {
      readonly kind: 'route-rejected'
      readonly address: string
      readonly code: JoinRejection
      readonly detail: string
    }
  /**
   * Another process took over this node's name, so this node is closing. `address` is that process's address, or empty
   * if unknown.
   */
  | { readonly kind: 'displaced'; readonly generation: number; readonly address: string }
  /** The node restarted its engine with a new generation and is republishing its keys. */
  | { readonly kind: 'reborn'; readonly generation: number }
  /**
   * This node is leaving, and no live peer has confirmed all of its writes, so the latest ones may be lost. A node also
   * emits this event if it is too full to take over the keys of a member that left or died.
   */
  | { readonly kind: 'unreplicated' }
  | { readonly kind: 'closed'; readonly reason: string }
  /** The member named `from` has written a value that its type cannot decode. */
  | {
      readonly kind: 'ignored'
      readonly from: string
      readonly reason: 'unreadable_value'
      readonly key: string
    }
  | Extract<MeshEvent, { readonly kind: 'fault' | 'ignored' | 'overload' | 'stalled' | 'round' }>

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

// --- statistics

/** A snapshot of a node's statistics. */
export interface NodeStats {
  readonly name: string
  readonly address: string
  readonly generation: number
  readonly members: Readonly<Record<MemberStatus, number>>
  /** The number of shared keys. */
  readonly keys: number
  /** Local writes that are waiting for the engine to accept them. */
  readonly unwritten: number
  /** The number of values that are deferred because their timestamps are too far in the future. */
  readonly early: number
  readonly openQueries: number
  /** The number of inputs that were dropped because the engine's input queue was full. */
  readonly rejectedInputs: number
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

/** Keys with this prefix hold node metadata and are not visible as shared keys. */
export const RESERVED_PREFIX = '@'
export const META_KEY = '@meta'

export function encodeMetadata(metadata: Metadata): Uint8Array {
  return encodeBody({ ...metadata }, "this node's metadata")
}

/** Every list of the members decodes all of their metadata, which rarely changes. */
const decodedMetadata = new WeakMap<Uint8Array, unknown>()

/** Returns empty metadata if the entry is malformed, because entries from other nodes are untrusted. */
export function decodeMetadata(entry: Entry | undefined): Metadata {
  if (!entry) return {}

  const value = decodedMetadata.get(entry.bytes) ?? jsonCodec.decode(entry.bytes)
  decodedMetadata.set(entry.bytes, value)
  return typeof value === 'object' && value !== null && !Array.isArray(value) ? (value as Metadata) : {}
}

// --- values

/** Unwraps a built-in CRDT to its plain contents. Values of custom types are returned unchanged. */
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
