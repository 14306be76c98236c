import { assert } from '../../base/errors.ts'
import type { ByteReader } from './byte-reader.ts'
import { type ByteWriter, varintSize } from './byte-writer.ts'
import {
  HEADER_BYTES,
  MAX_ADDRESS_LENGTH,
  MAX_CLUSTER_LENGTH,
  MAX_DETAIL_BYTES,
  MAX_ENTRIES,
  MAX_HOPS,
  MAX_ID_LENGTH,
  MAX_KEY_BYTES,
  MAX_NAME_LENGTH,
  MAX_VALUE_BYTES,
} from './limits.ts'
import { isVersionRange, type JoinRejection, type Message, type MessageType } from './messages.ts'
import {
  readDigestRows,
  readMemberRow,
  readMemberRows,
  readPieces,
  writeDigestRows,
  writeMemberRow,
  writeMemberRows,
  writePieces,
} from './records.ts'

interface Body<M extends Message> {
  /** Returns the header flag's value. Defined only for message types that use the flag. */
  flag?(message: M): boolean
  write(writer: ByteWriter, message: M): void
  /** The result is valid only if the reader has not failed. */
  read(reader: ByteReader, flag: boolean): M
}

const REJECTIONS: readonly JoinRejection[] = [
  'other_cluster',
  'name_taken',
  'generation_behind',
  'no_common_version',
  'bad_address',
  'unknown_member',
]

const WHOLE_DIGEST = 0
const PARTIAL_DIGEST = 1

/**
 * The codec for each message type. A type's wire ID is its 1-based position in this object, so add new types at the
 * end. A new field goes at the end of its body, where older nodes ignore it, and must be optional.
 */
const BODIES: { readonly [T in MessageType]: Body<Extract<Message, { readonly type: T }>> } = {
  // Incompatible nodes still exchange `join` and `join-rejected`, so the existing fields of these two messages
  // must never change.
  join: {
    write(writer, { cluster, row, oldestVersion, newestVersion, seedAddress }) {
      const versions = { oldest: oldestVersion, newest: newestVersion }
      assert(isVersionRange(versions), 'a join must have a valid protocol version range')
      writer.lengthAndVisible(cluster, MAX_CLUSTER_LENGTH)
      writeMemberRow(writer, row)
      writer.byte(oldestVersion)
      writer.byte(newestVersion)
      writer.text(seedAddress, 0, MAX_ADDRESS_LENGTH)
    },
    read(reader) {
      const cluster = reader.lengthAndVisible(MAX_CLUSTER_LENGTH)
      const row = readMemberRow(reader)
      const oldestVersion = reader.byte()
      const newestVersion = reader.byte()
      if (!isVersionRange({ oldest: oldestVersion, newest: newestVersion })) reader.fail()
      const seedAddress = reader.text(0, MAX_ADDRESS_LENGTH)
      return { type: 'join', cluster, row, oldestVersion, newestVersion, seedAddress }
    },
  },
  'join-accepted': {
    write(writer, { row, version, seedAddress, members }) {
      writeMemberRow(writer, row)
      assert(version >= 1, 'the accepted protocol version must be at least 1')
      writer.byte(version)
      writer.text(seedAddress, 0, MAX_ADDRESS_LENGTH)
      writeMemberRows(writer, members)
    },
    read(reader) {
      const row = readMemberRow(reader)
      const version = reader.byte()
      if (version < 1) reader.fail()
      const seedAddress = reader.text(0, MAX_ADDRESS_LENGTH)
      return { type: 'join-accepted', row, version, seedAddress, members: readMemberRows(reader) }
    },
  },
  'join-rejected': {
    write(writer, { code, knownGeneration, detail, seedAddress }) {
      writer.byte(REJECTIONS.indexOf(code))
      writer.varint(knownGeneration)
      writer.text(detail, 0, MAX_DETAIL_BYTES)
      writer.text(seedAddress, 0, MAX_ADDRESS_LENGTH)
    },
    read(reader) {
      const code = REJECTIONS[reader.byte()]
      const knownGeneration = reader.varint()
      const detail = reader.text(0, MAX_DETAIL_BYTES)
      const seedAddress = reader.text(0, MAX_ADDRESS_LENGTH)
      if (code === undefined) reader.fail()
      return { type: 'join-rejected', code: code ?? 'other_cluster', knownGeneration, detail, seedAddress }
    },
  },
  ping: {
    flag: ({ suspicion }) => suspicion !== undefined,
    write(writer, { seq, targetHash, hash, suspicion }) {
      writer.varint(seq)
      writer.uint32(targetHash)
      writer.uint32(hash.high)
      writer.uint32(hash.low)
      if (suspicion) writeMemberRow(writer, suspicion)
    },
    read(reader, hasSuspicion) {
      const seq = reader.varint()
      const targetHash = reader.uint32()
      const high = reader.uint32()
      const low = reader.uint32()
      const hash = { low, high }
      if (!hasSuspicion) return { type: 'ping', seq, targetHash, hash }
      return { type: 'ping', seq, targetHash, hash, suspicion: readMemberRow(reader) }
    },
  },
  ack: {
    flag: ({ digest }) => digest !== undefined,
    write(writer, { seq, incarnation, digest }) {
      writer.varint(seq)
      writer.varint(incarnation)
      if (!digest) return
      writer.byte(digest.partial ? PARTIAL_DIGEST : WHOLE_DIGEST)
      writeDigestRows(writer, digest.rows)
    },
    read(reader, hasDigest) {
      const seq = reader.varint()
      const incarnation = reader.varint()
      if (!hasDigest) return { type: 'ack', seq, incarnation }
      const part = reader.byte()
      if (part > PARTIAL_DIGEST) reader.fail()
      const digest = { partial: part === PARTIAL_DIGEST, rows: readDigestRows(reader) }
      return { type: 'ack', seq, incarnation, digest }
    },
  },
  'ping-request': {
    write(writer, { seq, target }) {
      writer.varint(seq)
      writer.lengthAndVisible(target, MAX_NAME_LENGTH)
    },
    read(reader) {
      const seq = reader.varint()
      return { type: 'ping-request', seq, target: reader.lengthAndVisible(MAX_NAME_LENGTH) }
    },
  },
  'relay-ack': {
    flag: ({ reached }) => reached,
    write(writer, { seq, target, incarnation }) {
      writer.varint(seq)
      writer.lengthAndVisible(target, MAX_NAME_LENGTH)
      writer.varint(incarnation)
    },
    read(reader, reached) {
      const seq = reader.varint()
      const target = reader.lengthAndVisible(MAX_NAME_LENGTH)
      return { type: 'relay-ack', seq, target, reached, incarnation: reader.varint() }
    },
  },
  delta: {
    flag: ({ more }) => more,
    write(writer, { members, pieces, wants }) {
      writeMemberRows(writer, members)
      writePieces(writer, pieces)
      writeDigestRows(writer, wants)
    },
    read(reader, more) {
      const members = readMemberRows(reader)
      const pieces = readPieces(reader)
      return { type: 'delta', members, pieces, wants: readDigestRows(reader), more }
    },
  },
  rumor: {
    flag: ({ spread }) => spread,
    write(writer, { arcEnd, hops, members, pieces }) {
      assert(hops <= MAX_HOPS, 'a rumor must not exceed the hop limit')
      writer.uint32(arcEnd)
      writer.byte(hops)
      writeMemberRows(writer, members)
      writePieces(writer, pieces)
    },
    read(reader, spread) {
      const arcEnd = reader.uint32()
      const hops = reader.byte()
      const members = readMemberRows(reader)
      return { type: 'rumor', arcEnd, spread, hops, members, pieces: readPieces(reader) }
    },
  },
  'limited-event': {
    write(writer, { origin, id, name, ttl, hops, bytes }) {
      writer.lengthAndVisible(origin, MAX_NAME_LENGTH)
      writer.lengthAndVisible(id, MAX_ID_LENGTH)
      writer.text(name, 1, MAX_KEY_BYTES)
      writer.byte(ttl)
      writer.byte(hops)
      writer.block(bytes, MAX_VALUE_BYTES)
    },
    read(reader) {
      const origin = reader.lengthAndVisible(MAX_NAME_LENGTH)
      const id = reader.lengthAndVisible(MAX_ID_LENGTH)
      const name = reader.text(1, MAX_KEY_BYTES)
      const ttl = reader.byte()
      const hops = reader.byte()
      return { type: 'limited-event', origin, id, name, ttl, hops, bytes: reader.block(MAX_VALUE_BYTES) }
    },
  },
  request: {
    write(writer, { id, origin, name, bytes }) {
      writer.lengthAndVisible(id, MAX_ID_LENGTH)
      writer.lengthAndVisible(origin, MAX_NAME_LENGTH)
      writer.text(name, 1, MAX_KEY_BYTES)
      writer.block(bytes, MAX_VALUE_BYTES)
    },
    read(reader) {
      const id = reader.lengthAndVisible(MAX_ID_LENGTH)
      const origin = reader.lengthAndVisible(MAX_NAME_LENGTH)
      const name = reader.text(1, MAX_KEY_BYTES)
      return { type: 'request', id, origin, name, bytes: reader.block(MAX_VALUE_BYTES) }
    },
  },
  reply: {
    flag: ({ ok }) => ok,
    write(writer, { id, from, bytes }) {
      writer.lengthAndVisible(id, MAX_ID_LENGTH)
      writer.lengthAndVisible(from, MAX_NAME_LENGTH)
      writer.block(bytes, MAX_VALUE_BYTES)
    },
    read(reader, ok) {
      const id = reader.lengthAndVisible(MAX_ID_LENGTH)
      const from = reader.lengthAndVisible(MAX_NAME_LENGTH)
      return { type: 'reply', id, from, ok, bytes: reader.block(MAX_VALUE_BYTES) }
    },
  },
}

export const MESSAGE_TYPES = Object.keys(BODIES) as readonly MessageType[]

export function bodyCodec(type: MessageType): Body<Message> {
  return BODIES[type]
}

/** The maximum size of a delta frame without its rows and pieces: the header and the lengths of three lists. */
export const DELTA_OVERHEAD = HEADER_BYTES + 3 * varintSize(MAX_ENTRIES)
