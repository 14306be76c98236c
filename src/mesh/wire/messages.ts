/** The mesh protocol's messages. Each frame carries one message. See docs/gossip/mesh.md for the message flow. */
export type Message =
  | Join
  | JoinAccepted
  | JoinRejected
  | Ping
  | Ack
  | PingRequest
  | RelayAck
  | Delta
  | Rumor
  | LimitedEvent
  | Request
  | Reply

export type MessageType = Message['type']

export type MemberStatus = 'alive' | 'suspect' | 'dead' | 'left'

/** A SWIM membership entry, which describes one member. */
export interface MemberRow {
  readonly name: string
  readonly address: string
  readonly generation: number
  readonly incarnation: number
  readonly status: MemberStatus
}

/** How much of one owner's key space a node has replicated, plus that owner's membership status. */
export interface DigestRow {
  readonly name: string
  readonly generation: number
  readonly incarnation: number
  readonly status: MemberStatus
  /** The node has all of the owner's entries up to this version. */
  readonly max: number
  /** Tombstones up to this version have been garbage collected. */
  readonly collected: number
}

/** A summary of the data that a node has, with one row per owner. */
export interface Digest {
  readonly rows: readonly DigestRow[]
  /**
   * True if some rows did not fit in the frame. A missing row then does not mean that the sender lacks that owner's
   * data.
   */
  readonly partial: boolean
}

export type EntryKind = 'value' | 'tombstone' | 'event'

/** One versioned entry in an owner's key space. */
export interface Entry {
  /** For an event, this is the event name. Events cannot be looked up by key. */
  readonly key: string
  readonly version: number
  readonly kind: EntryKind
  /** The ID of the value type that decodes `bytes`. ID 0 means raw bytes. */
  readonly type: number
  readonly bytes: Uint8Array
}

/** All of one owner's current entries in the version range (from, to]. */
export interface Piece {
  readonly owner: string
  readonly generation: number
  readonly from: number
  readonly to: number
  readonly collected: number
  /** Sorted by version. */
  readonly entries: readonly Entry[]
}

/** A 64-bit hash of the digest rows of all live members. */
export interface DigestHash {
  readonly low: number
  readonly high: number
}

/** The first message that a node sends to a seed. Its encoding is the same in every protocol version. */
export interface Join {
  readonly type: 'join'
  readonly cluster: string
  readonly row: MemberRow
  /** The range of protocol versions that the sender supports. */
  readonly oldestVersion: number
  readonly newestVersion: number
  /**
   * The address that the sender dialed. The response echoes this address, because the seed may advertise a different
   * one. Empty if the sender is rejoining through a member that has forgotten it.
   */
  readonly seedAddress: string
}

export interface JoinAccepted {
  readonly type: 'join-accepted'
  /** The seed's own row. */
  readonly row: MemberRow
  /** The protocol version that the seed sends. */
  readonly version: number
  /** Echoed from the join request. */
  readonly seedAddress: string
  /**
   * The live members that are known to the seed. Members that do not fit in the frame are sent later through
   * anti-entropy.
   */
  readonly members: readonly MemberRow[]
}

export type JoinRejection =
  | 'other_cluster'
  | 'name_taken'
  | 'generation_behind'
  | 'no_common_version'
  | 'bad_address'
  /** Sent in response to any frame from a non-member. The non-member must join again. */
  | 'unknown_member'

export interface JoinRejected {
  readonly type: 'join-rejected'
  readonly code: JoinRejection
  /**
   * For a name conflict, this is the generation that the seed has recorded for the name. For other rejections, it is 0.
   */
  readonly knownGeneration: number
  readonly detail: string
  /** Echoed from the join request. Empty if the code is `unknown_member`. */
  readonly seedAddress: string
}

/** A SWIM probe. It carries the hash of the sender's digest, so it also starts an anti-entropy round. */
export interface Ping {
  readonly type: 'ping'
  readonly seq: number
  /**
   * The hash of the target's name. The receiver compares it with its own name, because a different node may have taken
   * over the target's address.
   */
  readonly targetHash: number
  readonly hash: DigestHash
  /** Included if the sender suspects the target, so that the target can refute the suspicion immediately. */
  readonly suspicion?: MemberRow
}

export interface Ack {
  readonly type: 'ack'
  readonly seq: number
  readonly incarnation: number
  /** Included only if the two nodes' digest hashes differ. */
  readonly digest?: Digest
}

interface PingRequest {
  readonly type: 'ping-request'
  readonly seq: number
  readonly target: string
}

export interface RelayAck {
  readonly type: 'relay-ack'
  readonly seq: number
  readonly target: string
  /** False if the target did not respond to the relay in time. */
  readonly reached: boolean
  /** The incarnation from the target's ack, or 0 if the target did not respond. */
  readonly incarnation: number
}

export interface Delta {
  readonly type: 'delta'
  readonly members: readonly MemberRow[]
  readonly pieces: readonly Piece[]
  /** Requests missing data. Each row names an owner and the latest version that the sender has for that owner. */
  readonly wants: readonly DigestRow[]
  /** True if some data did not fit in this frame. */
  readonly more: boolean
}

/**
 * A pushed update. The receiver forwards the update to the members that lie between the receiver and `arcEnd` on the
 * ring.
 */
export interface Rumor {
  readonly type: 'rumor'
  readonly arcEnd: number
  /** Whether the receiver should forward the update. */
  readonly spread: boolean
  readonly hops: number
  readonly members: readonly MemberRow[]
  readonly pieces: readonly Piece[]
}

/** A best-effort broadcast that travels a limited number of hops. */
export interface LimitedEvent {
  readonly type: 'limited-event'
  readonly origin: string
  readonly id: string
  readonly name: string
  readonly ttl: number
  readonly hops: number
  readonly bytes: Uint8Array
}

/** A request to one member, which responds with a `Reply`. */
export interface Request {
  readonly type: 'request'
  readonly id: string
  readonly origin: string
  readonly name: string
  readonly bytes: Uint8Array
}

export interface Reply {
  readonly type: 'reply'
  readonly id: string
  readonly from: string
  /** False if there is no handler or the handler failed. In that case, `bytes` contains the reason as UTF-8. */
  readonly ok: boolean
  readonly bytes: Uint8Array
}

// --- protocol versions

/** The range of protocol versions that this build can read. Versions start at 1. */
export const OLDEST_VERSION = 1
export const NEWEST_VERSION = 1
/**
 * The version of every frame that this build sends. The previous release must be able to read it, so raise
 * `NEWEST_VERSION` in one release, this in the next, and `OLDEST_VERSION` in the one after that.
 */
export const SENT_VERSION = 1
const MAX_VERSION = 255

export interface VersionRange {
  readonly oldest: number
  readonly newest: number
}

export const SUPPORTED_VERSIONS: VersionRange = { oldest: OLDEST_VERSION, newest: NEWEST_VERSION }

export function isVersionRange({ oldest, newest }: VersionRange): boolean {
  return oldest >= 1 && oldest <= newest && newest <= MAX_VERSION
}

/** Returns the newest version that both sides support, or undefined if there is none. */
export function commonVersion(a: VersionRange, b: VersionRange): number | undefined {
  const version = Math.min(a.newest, b.newest)
  return version >= Math.max(a.oldest, b.oldest) ? version : undefined
}
