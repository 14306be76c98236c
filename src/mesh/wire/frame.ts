import { assert } from '../../base/errors.ts'
import { bodyCodec, MESSAGE_TYPES } from './bodies.ts'
import { ByteReader } from './byte-reader.ts'
import { ByteWriter } from './byte-writer.ts'
import { crc32c } from './crc32c.ts'
import { HEADER_BYTES, MAX_BODY_BYTES, MAX_FRAME_BYTES } from './limits.ts'
import {
  isVersionRange,
  type Message,
  type MessageType,
  SUPPORTED_VERSIONS,
  type VersionRange,
} from './messages.ts'

/**
 * A frame is a 12-byte header followed by one message. The header layout is the same in every protocol version. Numbers
 * are big-endian.
 *
 * | Bytes | Field |
 * |---|---|
 * | 0-1 | Magic "GM" |
 * | 2 | Protocol version |
 * | 3 | Message type |
 * | 4 | Flags |
 * | 5-7 | Body length |
 * | 8-11 | CRC-32C of bytes 0-7 and the body |
 */
const MAGIC = 0x474d
export const VERSION_OFFSET = 2
export const TYPE_OFFSET = 3
export const FLAGS_OFFSET = 4
export const LENGTH_OFFSET = 5
export const CHECKSUM_OFFSET = 8

/** The only flag currently defined. Its meaning depends on the message type (see `bodies.ts`). */
const FLAG = 0b0001
/**
 * The four low flag bits are critical, because they can change the meaning of the body. A frame with an unknown
 * critical flag is ignored. The four high bits are hints that older nodes can safely ignore.
 */
export const CRITICAL_FLAGS = 0b1111

/** Why an intact frame, presumably from a newer node, cannot be read. Such a frame does not close the connection. */
export type UnknownFrame = 'unknown_version' | 'unknown_type' | 'unknown_flags'

/** Why a frame was rejected. */
export type FrameError =
  | UnknownFrame
  | 'bad_magic'
  /** The length in the header exceeds the maximum frame size. */
  | 'too_long'
  | 'truncated'
  /** The frame is longer than its header declares. */
  | 'trailing_bytes'
  | 'bad_checksum'
  /** The body is too short for its type, or a field is out of range. */
  | 'bad_body'

export function isUnknownFrame(reason: FrameError): reason is UnknownFrame {
  return reason === 'unknown_version' || reason === 'unknown_type' || reason === 'unknown_flags'
}

export type Decoded =
  | {
      readonly ok: true
      readonly message: Message
      readonly version: number
      /** Present if the body continues after the fields that this build knows. */
      readonly hasUnknownFields?: true
    }
  | { readonly ok: false; readonly reason: FrameError }

/** Encoding is synchronous, so all engines in the process can share one writer. */
const WRITER = new ByteWriter(MAX_FRAME_BYTES)

/**
 * Throws if the message exceeds a limit. Callers must first validate the message with the helpers in `strings.ts` and
 * `records.ts`.
 */
export function encodeFrame(message: Message, version: number): Uint8Array {
  assert(isVersionRange({ oldest: version, newest: version }), 'a frame must have a valid protocol version')
  const body = bodyCodec(message.type)
  WRITER.reset(HEADER_BYTES)
  body.write(WRITER, message)
  const frame = WRITER.copy()
  const length = frame.length - HEADER_BYTES
  frame[0] = MAGIC >>> 8
  frame[1] = MAGIC & 0xff
  frame[VERSION_OFFSET] = version
  frame[TYPE_OFFSET] = MESSAGE_TYPES.indexOf(message.type) + 1
  frame[FLAGS_OFFSET] = body.flag?.(message) ? FLAG : 0
  frame[LENGTH_OFFSET] = length >>> 16
  frame[LENGTH_OFFSET + 1] = length >>> 8
  frame[LENGTH_OFFSET + 2] = length
  writeUint32(frame, CHECKSUM_OFFSET, checksum(frame))
  return frame
}

/**
 * Decodes exactly one frame. The result does not share memory with `bytes`. `join` and `join-rejected` messages are
 * accepted in any protocol version. Other messages must use a supported version.
 */
export function decodeFrame(bytes: Uint8Array, supported: VersionRange = SUPPORTED_VERSIONS): Decoded {
  // Convert to a plain `Uint8Array`, because `Buffer.slice` does not copy.
  const plain = new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length)
  const error = validateFrame(plain)
  if (error) return { ok: false, reason: error }
  const version = plain[VERSION_OFFSET] ?? 0
  const flags = plain[FLAGS_OFFSET] ?? 0
  const type = messageType(plain)
  if (!isSupported(type, version, supported)) return { ok: false, reason: 'unknown_version' }
  if (type === undefined) return { ok: false, reason: 'unknown_type' }
  const body = bodyCodec(type)
  const knownFlags = body.flag ? FLAG : 0
  if ((flags & CRITICAL_FLAGS & ~knownFlags) !== 0) return { ok: false, reason: 'unknown_flags' }
  const reader = new ByteReader(plain, HEADER_BYTES)
  const message = body.read(reader, (flags & FLAG) !== 0)
  if (reader.failed) return { ok: false, reason: 'bad_body' }
  return reader.remaining > 0
    ? { ok: true, message, version, hasUnknownFields: true }
    : { ok: true, message, version }
}

export function messageType(frame: Uint8Array): MessageType | undefined {
  return MESSAGE_TYPES[(frame[TYPE_OFFSET] ?? 0) - 1]
}

function isSupported(
  type: MessageType | undefined,
  version: number,
  { oldest, newest }: VersionRange,
): boolean {
  if (type === 'join' || type === 'join-rejected') return version >= 1
  return version >= oldest && version <= newest
}

function validateFrame(bytes: Uint8Array): FrameError | undefined {
  const length = frameLength(bytes, 0, bytes.length)
  if (typeof length === 'string') return length
  if (length === undefined || bytes.length < length) return 'truncated'
  if (bytes.length > length) return 'trailing_bytes'
  return checksum(bytes) === readUint32(bytes, CHECKSUM_OFFSET) ? undefined : 'bad_checksum'
}

/** Returns the length of the frame at `start`, or undefined if its length field has not arrived yet. */
export function frameLength(bytes: Uint8Array, start: number, end: number): number | FrameError | undefined {
  const available = end - start
  if (available > 0 && bytes[start] !== MAGIC >>> 8) return 'bad_magic'
  if (available > 1 && bytes[start + 1] !== (MAGIC & 0xff)) return 'bad_magic'
  if (available < CHECKSUM_OFFSET) return undefined
  let length = 0
  for (let at = start + LENGTH_OFFSET; at < start + CHECKSUM_OFFSET; at++)
    length = (length << 8) | (bytes[at] ?? 0)
  return length > MAX_BODY_BYTES ? 'too_long' : HEADER_BYTES + length
}

function checksum(frame: Uint8Array): number {
  return crc32c(frame, HEADER_BYTES, frame.length, crc32c(frame, 0, CHECKSUM_OFFSET))
}

function writeUint32(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value >>> 24
  bytes[at + 1] = value >>> 16
  bytes[at + 2] = value >>> 8
  bytes[at + 3] = value
}

export function readUint32(bytes: Uint8Array, at: number): number {
  let value = 0
  for (let index = at; index < at + 4; index++) value = ((value << 8) | (bytes[index] ?? 0)) >>> 0
  return value
}
