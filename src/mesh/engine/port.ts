import type { UnknownFrame } from '../wire/frame.ts'
import type { DigestHash, Entry, JoinRejection, MemberRow } from '../wire/messages.ts'

/**
 * The interface between an engine and its host. The engine does no I/O. It returns effects, which the host must perform
 * in order. Times are fractional milliseconds from a monotonic clock.
 */
export interface MeshEngine<TCommand, TEvent> {
  step(nowMs: number, input: EngineInput<TCommand>): ReadonlyArray<EngineEffect<TEvent>>
  /** Returns when the engine next needs a `wake` input, or Infinity if nothing is scheduled. */
  nextWakeMs(): number
}

export type EngineInput<TCommand> =
  | { readonly kind: 'frame'; readonly from: string; readonly bytes: Uint8Array }
  /** The host sends this input at the time that `nextWakeMs` returned. */
  | { readonly kind: 'wake' }
  /** The transport could not deliver a frame to this address. */
  | { readonly kind: 'unreachable'; readonly address: string }
  | TCommand

export type EngineEffect<TEvent> =
  /** Probes and their acks are `urgent`, so they are sent ahead of other queued frames. */
  | { readonly kind: 'send'; readonly to: string; readonly bytes: Uint8Array; readonly urgent: boolean }
  /** Closes the connection to a peer that violated the protocol. */
  | { readonly kind: 'close'; readonly address: string; readonly reason: string }
  | { readonly kind: 'event'; readonly event: TEvent }

export type Input = EngineInput<Command>
export type Effect = EngineEffect<MeshEvent>

export type Command =
  /** Joins a mesh through these seeds, retrying with exponential backoff until one accepts. */
  | { readonly kind: 'join'; readonly addresses: readonly string[] }
  | { readonly kind: 'stop-joining'; readonly addresses: readonly string[] }
  /** Replaces the routes. The node joins through a route again whenever no live member is at that address. */
  | { readonly kind: 'set-routes'; readonly addresses: readonly string[] }
  | { readonly kind: 'set'; readonly key: string; readonly type: number; readonly bytes: Uint8Array }
  | { readonly kind: 'delete'; readonly key: string }
  /** Reports writes that the caller rejected, which count as an overload. The default reason is a full write queue. */
  | { readonly kind: 'writes-rejected'; readonly count: number; readonly detail?: string }
  /**
   * Broadcasts an event. Without `ttl`, all live nodes receive the event reliably. With `ttl`, delivery is best effort,
   * and the event travels at most `ttl` hops.
   */
  | {
      readonly kind: 'broadcast'
      readonly id: string
      readonly name: string
      readonly bytes: Uint8Array
      readonly ttl?: number
    }
  | {
      readonly kind: 'request'
      readonly id: string
      readonly to: readonly string[]
      readonly name: string
      readonly bytes: Uint8Array
      readonly timeoutMs: number
    }
  | {
      readonly kind: 'reply'
      readonly id: string
      readonly to: string
      readonly ok: boolean
      readonly bytes: Uint8Array
    }
  /** Sends this node's changes as fast as its peers acknowledge them, until the node leaves. */
  | { readonly kind: 'hand-over' }
  | { readonly kind: 'leave' }

export type MemberChange =
  | 'joined'
  | 'updated'
  | 'suspected'
  | 'refuted'
  | 'died'
  | 'left'
  | 'restarted'
  | 'forgotten'
  | 'flapping'

/** Events that the engine reports to the application. */
export type MeshEvent =
  | { readonly kind: 'member'; readonly change: MemberChange; readonly member: MemberRow }
  /** One of the owner's keys was set or deleted. */
  | { readonly kind: 'entry'; readonly owner: string; readonly entry: Entry }
  /** The engine removed some of the owner's keys, although it received no tombstones for them. */
  | {
      readonly kind: 'dropped'
      readonly owner: string
      readonly entries: readonly Entry[]
      readonly why: 'restarted' | 'forgotten' | 'collected'
    }
  | {
      readonly kind: 'broadcast'
      readonly origin: string
      readonly name: string
      readonly bytes: Uint8Array
    }
  | { readonly kind: 'broadcast-sent'; readonly id: string; readonly version: number }
  | {
      readonly kind: 'request'
      readonly id: string
      readonly from: string
      readonly address: string
      readonly name: string
      readonly bytes: Uint8Array
    }
  | {
      readonly kind: 'reply'
      readonly id: string
      readonly from: string
      readonly ok: boolean
      readonly bytes: Uint8Array
    }
  | { readonly kind: 'join-accepted'; readonly address: string; readonly by: string }
  | {
      readonly kind: 'join-rejected'
      readonly address: string
      readonly code: JoinRejection
      readonly knownGeneration: number
      readonly detail: string
    }
  /** A route rejected a retry. This node keeps running and retrying, and does not report the same rejection again. */
  | {
      readonly kind: 'route-rejected'
      readonly address: string
      readonly code: JoinRejection
      readonly detail: string
    }
  /**
   * Another node has this node's name and a higher generation. `address` is the other node's address, or empty if
   * unknown.
   */
  | { readonly kind: 'displaced'; readonly generation: number; readonly address: string }
  /** A peer sent a malformed frame. */
  | { readonly kind: 'fault'; readonly from: string; readonly reason: string }
  /** A peer sent something that this node does not know. With `unknown_fields`, the rest of the frame is handled. */
  | {
      readonly kind: 'ignored'
      readonly from: string
      readonly reason: UnknownFrame | 'unknown_fields' | 'unknown_query'
    }
  /** A limit was reached. Emitted once when the overload starts and once when it ends. */
  | { readonly kind: 'overload'; readonly what: string; readonly begins: boolean; readonly detail: string }
  | { readonly kind: 'left' }
  /** This process was paused for `ms` milliseconds. */
  | { readonly kind: 'stalled'; readonly ms: number }
  /** An anti-entropy round finished. Used for traces and metrics. */
  | {
      readonly kind: 'round'
      readonly peer: string
      readonly roundTripMs: number
      readonly mismatch: boolean
    }

export interface EngineStatus {
  readonly entries: number
  readonly bytes: number
  readonly hash: DigestHash
  readonly localHealth: number
  readonly waitingWrites: number
  readonly updatesPerSecond: number
  readonly overloads: number
}
