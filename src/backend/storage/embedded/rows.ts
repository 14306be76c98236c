import { assert } from '../../../base/errors.ts'
import type { ListPosition } from '../../sessions/ports.ts'
import { type ActiveSession, type Session, SESSION_STATUSES } from '../../sessions/session.ts'

/**
 * Keys of the two ordered tables. A key is
 *
 *     length of the owner (2 bytes) | owner (UTF-8) | started_at (8 bytes, big endian) | session id (ASCII)
 *
 * where the owner is a user or a region. The length separates owners of which one is a prefix of another, so any text can
 * be an owner. Reading backwards from an owner's end gives its sessions newest first, equal times by descending id. The bare
 * owner is a key too, and sorts before the owner's list.
 */

const LENGTH_BYTES = 2
const TIME_BYTES = 8
const TWO_TO_32 = 2 ** 32

/** Added to the upper half of a time, so that times before 1970 sort too. */
const UPPER_ZERO = 2 ** 31

/** Above every list key: no time begins with this byte. */
const ABOVE_EVERY_TIME = 0xff

export function ownerKey(owner: string): Buffer {
  return keyWithRoom(owner, 0)
}

export function listKey(owner: string, { startedAtMs, sessionId }: ListPosition): Buffer {
  const room = TIME_BYTES + sessionId.length
  const key = keyWithRoom(owner, room)
  const at = key.length - room
  const upper = Math.floor(startedAtMs / TWO_TO_32)
  key.writeUInt32BE(UPPER_ZERO + upper, at)
  key.writeUInt32BE(startedAtMs - upper * TWO_TO_32, at + 4)
  key.write(sessionId, at + TIME_BYTES, 'latin1')
  return key
}

/** Where the owner's list ends, and where reading it newest first begins. */
export function endOfList(owner: string): Buffer {
  const key = keyWithRoom(owner, 1)
  key[key.length - 1] = ABOVE_EVERY_TIME
  return key
}

export function ownerIn(key: Buffer): string {
  return key.toString('utf8', LENGTH_BYTES, LENGTH_BYTES + key.readUInt16BE(0))
}

/** The position that `listKey` put into the key. */
export function positionIn(key: Buffer): ListPosition {
  const at = LENGTH_BYTES + key.readUInt16BE(0)
  return {
    startedAtMs: (key.readUInt32BE(at) - UPPER_ZERO) * TWO_TO_32 + key.readUInt32BE(at + 4),
    sessionId: key.toString('latin1', at + TIME_BYTES),
  }
}

function keyWithRoom(owner: string, room: number): Buffer {
  const ownerBytes = Buffer.byteLength(owner)
  const key = Buffer.allocUnsafe(LENGTH_BYTES + ownerBytes + room)
  key.writeUInt16BE(ownerBytes, 0)
  key.write(owner, LENGTH_BYTES)
  return key
}

/**
 * The values under these keys. A session in a list is
 *
 *     status (1 byte) | version (4) | epoch (4) | exited_at (8, 0 while active) | the other owner (UTF-8)
 *
 * where the other owner is the region in a user's list, and the user in a region's; owner, start and id are in the key.
 * A pointer is
 *
 *     started_at (8 bytes) | the user id or session id that completes the key of a session in a user's list (UTF-8)
 *
 * Numbers are big endian, times doubles.
 */

const VERSION_AT = 1
const EPOCH_AT = 5
const EXITED_AT = 9
const OTHER_OWNER_AT = 17

export function rowOfUserList(session: Session): Buffer {
  return row(session, session.region)
}

export function rowOfRegionList(session: ActiveSession): Buffer {
  return row(session, session.userId)
}

function row(session: Session, otherOwner: string): Buffer {
  const bytes = Buffer.allocUnsafe(OTHER_OWNER_AT + Buffer.byteLength(otherOwner))
  bytes.writeUInt8(SESSION_STATUSES.indexOf(session.status), 0)
  bytes.writeUInt32BE(session.version, VERSION_AT)
  bytes.writeUInt32BE(session.epoch, EPOCH_AT)
  bytes.writeDoubleBE(session.status === 'active' ? 0 : session.exitedAtMs, EXITED_AT)
  bytes.write(otherOwner, OTHER_OWNER_AT)
  return bytes
}

export function sessionOfUser(userId: string, position: ListPosition, bytes: Buffer): Session {
  return sessionIn(bytes, position, userId, bytes.toString('utf8', OTHER_OWNER_AT))
}

export function sessionOfRegion(region: string, position: ListPosition, bytes: Buffer): Session {
  return sessionIn(bytes, position, bytes.toString('utf8', OTHER_OWNER_AT), region)
}

function sessionIn(
  bytes: Buffer,
  { startedAtMs, sessionId }: ListPosition,
  userId: string,
  region: string,
): Session {
  const status = SESSION_STATUSES[bytes.readUInt8(0)]
  assert(status !== undefined, 'a stored session has a known status')
  const version = bytes.readUInt32BE(VERSION_AT)
  const epoch = bytes.readUInt32BE(EPOCH_AT)
  const facts = { sessionId, userId, region, startedAtMs, epoch, version }
  return status === 'active'
    ? { ...facts, status }
    : { ...facts, status, exitedAtMs: bytes.readDoubleBE(EXITED_AT) }
}

/** Leads to a session, together with the key that it stands under. */
interface Pointer {
  readonly startedAtMs: number
  /** The user in `sessions`, the session's id in a user's slot. */
  readonly name: string
}

const NAME_AT = 8

export function pointerBytes({ startedAtMs, name }: Pointer): Buffer {
  const bytes = Buffer.allocUnsafe(NAME_AT + Buffer.byteLength(name))
  bytes.writeDoubleBE(startedAtMs, 0)
  bytes.write(name, NAME_AT)
  return bytes
}

export function pointerIn(bytes: Buffer): Pointer {
  return { startedAtMs: bytes.readDoubleBE(0), name: bytes.toString('utf8', NAME_AT) }
}

const COUNT_BYTES = 8

export function countBytes(count: number): Buffer {
  const bytes = Buffer.allocUnsafe(COUNT_BYTES)
  bytes.writeDoubleBE(count, 0)
  return bytes
}

export function countIn(bytes: Buffer): number {
  return bytes.readDoubleBE(0)
}
