import { assert } from '../../base/errors.ts'
import { type ByteReader, NO_BYTES } from './byte-reader.ts'
import { type ByteWriter, varintSize } from './byte-writer.ts'
import {
  MAX_ADDRESS_LENGTH,
  MAX_ENTRIES,
  MAX_KEY_BYTES,
  MAX_NAME_LENGTH,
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
 * Encodes the records inside messages: member rows, digest rows and pieces. Each record type has a size function, so a
 * sender can check what fits in a frame before encoding it.
 */

// --- Member and digest rows. The first byte packs the status (2 bits) and the name length minus one (6 bits).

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
  return reader.list(MIN_MEMBER_ROW_BYTES, readMemberRow)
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
  return reader.list(MIN_DIGEST_ROW_BYTES, readDigestRow)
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

/** Versions are delta-encoded, so every decoded piece has ascending versions between `from` and `to`. */
export function writePieces(writer: ByteWriter, pieces: readonly Piece[]): void {
  writer.varint(pieces.length)
  for (const piece of pieces) writePiece(writer, piece)
}

export function readPieces(reader: ByteReader): Piece[] {
  return reader.list(MIN_PIECE_BYTES, readPiece)
}

/** Returns an upper bound on a piece's encoded size, excluding its entries. Pass the highest possible `to`. */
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
    assert(entry.version > last, 'the entries in a piece must have ascending versions')
    writeEntry(writer, entry, last)
    last = entry.version
  }
  assert(to >= last, 'a piece must end at or after its last entry')
  writer.varint(to - last)
}

function readPiece(reader: ByteReader): Piece {
  const owner = reader.lengthAndVisible(MAX_NAME_LENGTH)
  const generation = reader.varint()
  const from = reader.varint()
  const collected = reader.varint()
  let last = from
  const entries = reader.list(MIN_ENTRY_BYTES, () => {
    const entry = readEntry(reader, last)
    last = entry.version
    return entry
  })
  const to = last + reader.varint()
  // `to` is the highest version in the piece, so this check covers every entry.
  if (to > Number.MAX_SAFE_INTEGER) reader.fail()
  return { owner, generation, from, to, collected, entries }
}

// --- Entries. Layout: version delta minus one, a byte with the kind and type, the key, and the value.

const KINDS: readonly EntryKind[] = ['value', 'tombstone', 'event']
const KIND_BITS = 2
const KIND_MASK = 0b11
/** Type IDs of 63 and above do not fit in the byte that holds the kind and type. They follow that byte as a varint. */
const TYPE_FOLLOWS = 63

/** `previous` is the version of the preceding entry, or the piece's `from` for the first entry. */
export function entrySize(entry: Entry, previous: number): number {
  return varintSize(entry.version - previous - 1) + entryBodySize(entry)
}

/** Returns an entry's encoded size, excluding the version. */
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
    assert(type <= MAX_VALUE_TYPE, 'a value type ID must not exceed the limit')
    writer.varint(type)
  }
  writer.text(key, 1, MAX_KEY_BYTES)
  if (kind !== 'tombstone') writer.block(bytes, MAX_VALUE_BYTES)
  else assert(bytes.length === 0, 'a tombstone must have an empty value')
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

/**
 * Reads a type ID from a varint. IDs that would have fit in the preceding byte are rejected, so that each entry has
 * exactly one encoding.
 */
function readLongType(reader: ByteReader): number {
  const type = reader.varint()
  if (type < TYPE_FOLLOWS || type > MAX_VALUE_TYPE) reader.fail()
  return type
}
