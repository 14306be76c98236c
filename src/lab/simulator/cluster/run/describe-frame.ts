import { decodeFrame } from '../../../../mesh/wire/frame.ts'
import { readableValue } from '../../../../mesh/sdk/node-event.ts'
import { BUILT_IN_TYPES } from '../../../../mesh/shared/value-types.ts'
import { decodeContribution } from '../../../../mesh/shared/cell.ts'
import type { DigestRow, Entry, MemberRow, Message, Piece } from '../../../../mesh/wire/messages.ts'

/** A decoded frame, for display in traces. */
export interface FrameDescription {
  /** The message type in SWIM terms. `frame` is the engine's more specific type. */
  readonly type: 'ping' | 'ack' | 'update' | 'broadcast'
  readonly frame: string
  /** Membership updates in the frame. */
  readonly updates: ReadonlyArray<{
    readonly node: string
    readonly state: string
    readonly incarnation: number
  }>
  /** Values by owner and key. A deleted value is null. */
  readonly payload: Readonly<Record<string, unknown>>
  /** A short description of the remaining fields. */
  readonly summary: string
}

type Row = Pick<MemberRow | DigestRow, 'name' | 'status' | 'incarnation'>

const SHOWN_NAMES = 4
const decoder = new TextDecoder()

export function describeFrame(bytes: Uint8Array): FrameDescription {
  const decoded = decodeFrame(bytes)
  if (!decoded.ok)
    return { type: 'update', frame: 'unreadable', updates: [], payload: {}, summary: decoded.reason }
  const { message } = decoded
  return {
    type: frameType(message),
    frame: message.type,
    updates: extractUpdates(message).map(({ name, status, incarnation }) => ({
      node: name,
      state: status,
      incarnation,
    })),
    payload: extractPayload(message),
    summary: summarize(message),
  }
}

function frameType(message: Message): FrameDescription['type'] {
  switch (message.type) {
    case 'ping':
    case 'ping-request':
      return 'ping'
    case 'ack':
    case 'relay-ack':
      return 'ack'
    case 'limited-event':
      return 'broadcast'
    case 'rumor':
      return hasEvents(message.pieces) ? 'broadcast' : 'update'
    default:
      return 'update'
  }
}

/**
 * Returns the membership updates in a message. A ping can carry one update, to notify a suspected target of the
 * suspicion.
 */
function extractUpdates(message: Message): readonly Row[] {
  switch (message.type) {
    case 'ping':
      return message.suspicion ? [message.suspicion] : []
    case 'ack':
      return message.digest?.rows ?? []
    case 'rumor':
    case 'delta':
      return message.members
    case 'join':
      return [message.row]
    case 'join-accepted':
      return [message.row, ...message.members]
    default:
      return []
  }
}

/**
 * Returns a message's entries, grouped by owner and key. For a hop-limited broadcast, returns the payload under the
 * event name.
 */
function extractPayload(message: Message): Readonly<Record<string, unknown>> {
  if (message.type === 'limited-event') return { [message.name]: decoder.decode(message.bytes) }
  if (message.type !== 'rumor' && message.type !== 'delta') return {}
  return Object.fromEntries(
    message.pieces.flatMap(({ owner, entries }) =>
      entries.map((entry) => [`${owner}/${entry.key}`, decodeValue(entry)]),
    ),
  )
}

function decodeValue({ kind, type, bytes }: Entry): unknown {
  if (kind === 'tombstone') return null
  const valueType = BUILT_IN_TYPES.find(({ id }) => id === type)
  if (!valueType) return decoder.decode(bytes)
  return readableValue(decodeContribution(valueType, bytes)?.content?.value) ?? null
}

function summarize(message: Message): string {
  switch (message.type) {
    case 'ping':
      return `seq ${message.seq}${message.suspicion ? `, target is marked ${message.suspicion.status}` : ''}`
    case 'ack':
      return `seq ${message.seq}, ${message.digest ? `digest of ${message.digest.rows.length}` : 'in sync'}`
    case 'ping-request':
      return `seq ${message.seq}, probe ${message.target}`
    case 'relay-ack':
      return `seq ${message.seq}, ${message.target} ${message.reached ? 'responded' : 'did not respond'}`
    case 'rumor':
      return `${inside(message.members, message.pieces)}, hop ${message.hops}`
    case 'delta':
      return `${inside(message.members, message.pieces)}, requests ${names(message.wants)}`
    case 'join':
      return `as ${message.row.name}`
    case 'join-accepted':
      return `by ${message.row.name}, with ${message.members.length} members`
    case 'join-rejected':
      return message.code
    case 'limited-event':
      return `${message.name} from ${message.origin}, ttl ${message.ttl}`
    default:
      return message.id
  }
}

function inside(members: readonly MemberRow[], pieces: readonly Piece[]): string {
  const entries = pieces.flatMap((piece) => piece.entries.map(({ key }) => `${piece.owner}/${key}`))
  return `members ${names(members)}, entries ${listed(entries)}`
}

function names(rows: ReadonlyArray<{ readonly name: string }>): string {
  return listed(rows.map(({ name }) => name))
}

function listed(all: readonly string[]): string {
  const shown = all.slice(0, SHOWN_NAMES).join(' ') || 'none'
  return all.length > SHOWN_NAMES ? `${shown} and ${all.length - SHOWN_NAMES} more` : shown
}

function hasEvents(pieces: readonly Piece[]): boolean {
  return pieces.some(({ entries }) => entries.some(({ kind }) => kind === 'event'))
}
