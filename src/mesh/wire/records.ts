import { assert } from '../../base/errors.ts'
import { type ByteReader, NO_BYTES } from './byte-reader.ts'
import { type ByteWriter, varintSize } from './byte-writer.ts'
import {
  MAX_ADDRESS_LENGTH,
  MAX_DIGEST_ROWS,
  MAX_ENTRIES,
  MAX_KEY_BYTES,
  MAX_MEMBER_ROWS,
  MAX_NAME_LENGTH,
  MAX_PIECES,
  MAX_VALUE_BYTES,
  MAX_VALUE_TYPE,
  MIN_DIGEST_ROW_BYTES,
  MIN_ENTRY_BYTES,
  MIN_MEMBER_ROW_BYTES,
  MIN_PIECE_BYTES,
} from './limits.ts'
import type { DigestRow, Entry, EntryKind, MemberRow, MemberStatus, Piece } from './messages.ts'
import { utf8Length } from './strings.ts'

/**
 * The records that messages carry: member rows, digest rows, and pieces with their entries. Each has a size function, so that
 * a sender can fill a frame to the byte without encoding anything twice.
 */

// --- member rows and digest rows; one byte holds the status (2 bits) and the length of the name less one (6 bits)

const STATUSES: readonly MemberStatus[] = ['alive', 'suspect', 'dead', 'left']
const LENGTH_BITS = 6
const LENGTH_MASK = 0x3f

function writeStatusAndName(writer: ByteWriter, status: MemberStatus, name: string): void {
  writer.byte((STATUSES.indexOf(status) << LENGTH_BITS) | (name.length - 1))
  writer.visible(name, MAX_NAME_LENGTH)
}

function readName(reader: ByteReader, head: number): string {
  return reader.visible((head & LENGTH_MASK) + 1)
}

function decodeStatus(head: number): MemberStatus {
  return STATUSES[head >>> LENGTH_BITS] ?? 'alive'
}

export function memberRowSize({ name, address, generation, incarnation }: MemberRow): number {
  const stringBytes = 1 + name.length + varintSize(address.length) + address.length
  return stringBytes + varintSize(generation) + varintSize(incarnation)
}

export function writeMemberRow(writer: ByteWriter, row: MemberRow): void {
  writeStatusAndName(writer, row.status, row.name)
  writer.lengthAndVisible(row.address, MAX_ADDRESS_LENGTH)
  writer.varint(row.generation)
  writer.varint(row.incarnation)
}

export function readMemberRow(reader: ByteReader): MemberRow {
  const head = reader.byte()
  const name = readName(reader, head)
  const address = reader.lengthAndVisible(MAX_ADDRESS_LENGTH)
  const generation = reader.varint()
  const incarnation = reader.varint()
  return { name, address, generation, incarnation, status: decodeStatus(head) }
}

export function writeMemberRows(writer: ByteWriter, rows: readonly MemberRow[]): void {
  writer.varint(rows.length)
  for (const row of rows) writeMemberRow(writer, row)
}

export function readMemberRows(reader: ByteReader): MemberRow[] {
  return reader.list(MAX_MEMBER_ROWS, MIN_MEMBER_ROW_BYTES, readMemberRow)
}

export function digestRowSize({ name, generation, incarnation, max, collected }: DigestRow): number {
  const numberBytes =
    varintSize(generation) + varintSize(incarnation) + varintSize(max) + varintSize(collected)
  return 1 + name.length + numberBytes
}

export function writeDigestRows(writer: ByteWriter, rows: readonly DigestRow[]): void {
  writer.varint(rows.length)
  for (const row of rows) {
    writeStatusAndName(writer, row.status, row.name)
    writer.varint(row.generation)
    writer.varint(row.incarnation)
    writer.varint(row.max)
    writer.varint(row.collected)
  }
}

export function readDigestRows(reader: ByteReader): DigestRow[] {
  return reader.list(MAX_DIGEST_ROWS, MIN_DIGEST_ROW_BYTES, readDigestRow)
}

function readDigestRow(reader: ByteReader): DigestRow {
  const head = reader.byte()
  const name = readName(reader, head)
  const generation = reader.varint()
  const incarnation = reader.varint()
  const max = reader.varint()
  const collected = reader.varint()
  return { name, generation, incarnation, status: decodeStatus(head), max, collected }
}

// --- pieces

/**
 * Owner, generation, `from`, `collected`, entries, and the distance from the last entry to `to`. Every piece that decodes
 * therefore satisfies `from <= versions ascending <= to`.
 */
export function writePieces(writer: ByteWriter, pieces: readonly Piece[]): void {
  writer.varint(pieces.length)
  for (const piece of pieces) writePiece(writer, piece)
}

export function readPieces(reader: ByteReader): Piece[] {
  return reader.list(MAX_PIECES, MIN_PIECE_BYTES, readPiece)
}

/** Upper bound for the bytes of a piece without its entries, whose number is not known yet. `to` is the highest possible. */
export function pieceOverhead({ owner, generation, from, to, collected }: Omit<Piece, 'entries'>): number {
  const numberBytes = varintSize(generation) + varintSize(from) + varintSize(collected)
  return 1 + owner.length + numberBytes + varintSize(MAX_ENTRIES) + varintSize(to - from)
}

function writePiece(writer: ByteWriter, { owner, generation, from, to, collected, entries }: Piece): void {
  writer.lengthAndVisible(owner, MAX_NAME_LENGTH)
  writer.varint(generation)
  writer.varint(from)
  writer.varint(collected)
  writer.varint(entries.length)
  let last = from
  for (const entry of entries) {
    assert(entry.version > last, 'the entries of a piece ascend from its start')
    writeEntry(writer, entry, last)
    last = entry.version
  }
  assert(to >= last, 'a piece reaches to its last entry at least')
  writer.varint(to - last)
}

function readPiece(reader: ByteReader): Piece {
  const owner = reader.lengthAndVisible(MAX_NAME_LENGTH)
  const generation = reader.varint()
  const from = reader.varint()
  const collected = reader.varint()
  let last = from
  const entries = reader.list(MAX_ENTRIES, MIN_ENTRY_BYTES, () => {
    const entry = readEntry(reader, last)
    last = entry.version
    return entry
  })
  const to = last + reader.varint()
  // `to` is the highest version of the piece, so this check covers all of them.
  if (to > Number.MAX_SAFE_INTEGER) reader.fail()
  return { owner, generation, from, to, collected, entries }
}

// --- entries: version as the distance from the previous one (less one), kind and type in one byte, key, value

const KINDS: readonly EntryKind[] = ['value', 'tombstone', 'event']
const KIND_BITS = 2
const KIND_MASK = 0b11
/** Types from here on do not fit the byte and follow as a varint. */
const TYPE_FOLLOWS = 63

/** `previous` is the version of the previous entry of the piece, or the piece's `from`. */
export function entrySize(entry: Entry, previous: number): number {
  return varintSize(entry.version - previous - 1) + entryBodySize(entry)
}

/** The size without the version, which does not depend on the piece. */
function entryBodySize({ key, kind, type, bytes }: Entry): number {
  const keyBytes = utf8Length(key)
  const head = type < TYPE_FOLLOWS ? 1 : 1 + varintSize(type)
  const value = kind === 'tombstone' ? 0 : varintSize(bytes.length) + bytes.length
  return head + varintSize(keyBytes) + keyBytes + value
}

function writeEntry(writer: ByteWriter, { key, version, kind, type, bytes }: Entry, previous: number): void {
  writer.varint(version - previous - 1)
  writer.byte((Math.min(type, TYPE_FOLLOWS) << KIND_BITS) | KINDS.indexOf(kind))
  if (type >= TYPE_FOLLOWS) {
    assert(type <= MAX_VALUE_TYPE, 'a value type is within its limit')
    writer.varint(type)
  }
  writer.text(key, 1, MAX_KEY_BYTES)
  if (kind !== 'tombstone') writer.block(bytes, MAX_VALUE_BYTES)
  else assert(bytes.length === 0, 'a tombstone has no bytes')
}

function readEntry(reader: ByteReader, previous: number): Entry {
  const version = previous + 1 + reader.varint()
  const head = reader.byte()
  const kind = KINDS[head & KIND_MASK]
  const type = head >>> KIND_BITS === TYPE_FOLLOWS ? readLongType(reader) : head >>> KIND_BITS
  const key = reader.text(1, MAX_KEY_BYTES)
  const bytes = kind === 'tombstone' ? NO_BYTES : reader.block(MAX_VALUE_BYTES)
  if (kind === undefined) reader.fail()
  return { key, version, kind: kind ?? 'value', type, bytes }
}

/** Each type has one encoding: a type that fits the byte is refused here. */
function readLongType(reader: ByteReader): number {
  const type = reader.varint()
  if (type < TYPE_FOLLOWS || type > MAX_VALUE_TYPE) reader.fail()
  return type
}
