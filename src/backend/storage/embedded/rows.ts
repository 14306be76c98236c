import { assert } from '../../../base/errors.ts'
import type { ListPosition } from '../../sessions/ports.ts'
import type { Session } from '../../sessions/session.ts'

/**
 * Keys in the `users` and `regions` tables have this layout:
 *
 *     owner length (2 bytes) | owner (UTF-8) | started_at (8 bytes, big endian) | session ID (16 bytes)
 *
 * The owner is a user ID or a region name. The length prefix keeps the keys of owners such as "eu" and
 * "eu-west" separate. A reverse scan returns an owner's sessions newest first, with ties in descending ID
 * order. A key that contains only the owner sorts before the owner's list.
 */

const LENGTH_BYTES = 2
const TIME_BYTES = 8
const ID_BYTES = 16
const TWO_TO_32 = 2 ** 32

/** An offset added to the high 32 bits of a timestamp, so that times before 1970 also sort correctly. */
const TIME_BIAS = 2 ** 31

/**
 * No timestamp starts with this byte. Appending it to the owner gives a key that sorts after the owner's whole list.
 */
const END_OF_LIST_BYTE = 0xff

/** Returns the 16 bytes of a session ID, which sort in the same order as the string. */
export function idKey(sessionId: string): Buffer {
  return Buffer.from(sessionId.replaceAll('-', ''), 'hex')
}

/** Does not validate the ID, so that a damaged key cannot end a scan. */
export function decodeId(key: Buffer, offset = 0): string {
  return key.toString('hex', offset, offset + ID_BYTES).replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-')
}

export function ownerKey(owner: string): Buffer {
  return allocateKey(owner, 0)
}

export function listKey(owner: string, { startedAtMs, sessionId }: ListPosition): Buffer {
  const suffixBytes = TIME_BYTES + ID_BYTES
  const key = allocateKey(owner, suffixBytes)
  const offset = key.length - suffixBytes
  const upper = Math.floor(startedAtMs / TWO_TO_32)
  key.writeUInt32BE(TIME_BIAS + upper, offset)
  key.writeUInt32BE(startedAtMs - upper * TWO_TO_32, offset + 4)
  key.set(idKey(sessionId), offset + TIME_BYTES)
  return key
}

/** Returns a key just past the end of the owner's list. A reverse scan starts at this key. */
export function listEndKey(owner: string): Buffer {
  const key = allocateKey(owner, 1)
  key[key.length - 1] = END_OF_LIST_BYTE
  return key
}

export function decodeOwner(key: Buffer): string {
  return key.toString('utf8', LENGTH_BYTES, LENGTH_BYTES + key.readUInt16BE(0))
}

/** Decodes the position from a key built by `listKey`. */
export function decodePosition(key: Buffer): ListPosition {
  const offset = LENGTH_BYTES + key.readUInt16BE(0)
  return {
    startedAtMs: (key.readUInt32BE(offset) - TIME_BIAS) * TWO_TO_32 + key.readUInt32BE(offset + 4),
    sessionId: decodeId(key, offset + TIME_BYTES),
  }
}

function allocateKey(owner: string, suffixBytes: number): Buffer {
  const ownerBytes = Buffer.byteLength(owner)
  const key = Buffer.allocUnsafe(LENGTH_BYTES + ownerBytes + suffixBytes)
  key.writeUInt16BE(ownerBytes, 0)
  key.write(owner, LENGTH_BYTES)
  return key
}

/** The session field that a list is keyed by. */
export type OwnerField = 'userId' | 'region'

/** A session's row in a list is JSON. The row holds every field that is not in the key. */
export function encodeSession(session: Session, ownerField: OwnerField): Buffer {
  const row = { ...session, [ownerField]: undefined, startedAtMs: undefined, sessionId: undefined }
  return Buffer.from(JSON.stringify(row))
}

export function decodeSession(
  row: Buffer,
  ownerField: OwnerField,
  owner: string,
  { startedAtMs, sessionId }: ListPosition,
): Session {
  const session: Session = { sessionId, startedAtMs, [ownerField]: owner, ...JSON.parse(row.toString()) }
  // A newer version can have another way to end a session.
  assert(
    session.status === 'active' || 'exitedAtMs' in session,
    'a stored session must be active or have ended',
  )
  return session
}

/**
 * Locates a session in a user's list. A lookup needs both the user ID and the session ID: the pointer holds
 * one ID, and the pointer's key holds the other. A pointer has this layout:
 *
 *     started_at (8 bytes, a big-endian double) | user ID or session ID (UTF-8)
 */
interface Pointer {
  readonly startedAtMs: number
  /** A user ID if the pointer is in the `sessions` table, or a session ID if it is in the `users` table. */
  readonly name: string
}

const NAME_OFFSET = 8

export function encodePointer({ startedAtMs, name }: Pointer): Buffer {
  const bytes = Buffer.allocUnsafe(NAME_OFFSET + Buffer.byteLength(name))
  bytes.writeDoubleBE(startedAtMs, 0)
  bytes.write(name, NAME_OFFSET)
  return bytes
}

export function decodePointer(bytes: Buffer): Pointer {
  return { startedAtMs: bytes.readDoubleBE(0), name: bytes.toString('utf8', NAME_OFFSET) }
}

const COUNT_BYTES = 8

export function encodeCount(count: number): Buffer {
  const bytes = Buffer.allocUnsafe(COUNT_BYTES)
  bytes.writeDoubleBE(count, 0)
  return bytes
}

export function decodeCount(bytes: Buffer): number {
  return bytes.readDoubleBE(0)
}
