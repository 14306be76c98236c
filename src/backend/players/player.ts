import {
  type BigIntJson,
  isBigIntObject,
  MAX_INTEGER_DIGITS,
  parseBigIntJson,
} from '../../base/exact-json.ts'
import type { Codec } from '../../mesh/crdt/codecs.ts'
import { compareText, decodeWith, encodeWith } from '../../mesh/crdt/encoding.ts'
import { MAX_NANOS, readNanos, writeNanos } from '../../mesh/crdt/hlc.ts'

/** The state that one write gives a player. Never changed in place. */
export interface PlayerState {
  /** A signed 64-bit integer. */
  readonly score: bigint
  /** Nanoseconds since 1970, from the writer's hybrid clock. */
  readonly timestamp: bigint
  /** The canonical text of a JSON object; see `readMetadata`. */
  readonly metadata?: string
}

/** What a write changes. */
export interface PlayerUpdate {
  readonly score: bigint
  /** The canonical text, or undefined to remove it. */
  readonly metadata: 'keep' | { readonly text: string | undefined }
}

export const MAX_SCORE = 2n ** 63n - 1n
export const MIN_SCORE = -(2n ** 63n)

export function isScore(score: bigint): boolean {
  return score >= MIN_SCORE && score <= MAX_SCORE
}

/** Whether a hybrid clock accepts the timestamp. */
export function isTimestamp(nanos: bigint): boolean {
  return nanos >= 0n && nanos < MAX_NANOS
}

/** Orders writes by timestamp, then by score, then by metadata, so that every node picks the same one. */
export function compareStates(a: PlayerState, b: PlayerState): number {
  if (a.timestamp !== b.timestamp) return a.timestamp < b.timestamp ? -1 : 1
  if (a.score !== b.score) return a.score < b.score ? -1 : 1
  return compareText(a.metadata ?? '', b.metadata ?? '')
}

/** The last writer wins. */
export function laterState(a: PlayerState, b: PlayerState): PlayerState {
  return compareStates(a, b) >= 0 ? a : b
}

/** The fields as JSON without braces, since some forms of a player have more fields. */
export function stateFields({ score, timestamp, metadata }: PlayerState): string {
  const more = metadata === undefined ? '' : `,"metadata":${metadata}`
  return `"score":${score},"timestamp":${timestamp}${more}`
}

const UTF8_BYTES_PER_UNIT = 3
const LOW_BITS = 0xffff_ffffn

export const playerCodec: Codec<PlayerState> = {
  encode: ({ score, timestamp, metadata }) =>
    encodeWith((writer) => {
      const unsigned = BigInt.asUintN(64, score)
      writeNanos(writer, timestamp)
      writer.uint32(Number(unsigned >> 32n))
      writer.uint32(Number(unsigned & LOW_BITS))
      writer.text(metadata ?? '', 0, MAX_METADATA_LENGTH * UTF8_BYTES_PER_UNIT)
    }),
  decode: (bytes) =>
    decodeWith(bytes, (reader) => {
      const timestamp = readNanos(reader)
      const high = BigInt(reader.uint32())
      const score = BigInt.asIntN(64, (high << 32n) | BigInt(reader.uint32()))
      const metadata = reader.text(0, MAX_METADATA_LENGTH * UTF8_BYTES_PER_UNIT)
      if (!isTimestamp(timestamp) || !isCanonical(metadata)) return undefined
      return { score, timestamp, ...(metadata !== '' && { metadata }) }
    }),
}

/** Other texts would break the JSON into which they are inserted. */
function isCanonical(text: string): boolean {
  if (text === '') return true
  const read = readMetadata(parseBigIntJson(text) ?? null)
  return read.ok && read.text === text
}

// --- ids

/** In UTF-8. An id with its prefix is a key of the mesh, which has at most 256 bytes. */
const MAX_PLAYER_ID_BYTES = 200

// oxlint-disable-next-line no-control-regex -- control characters are what is looked for
const CONTROL = /[\u0000-\u001f\u007f-\u009f]/

/** Why an id is invalid, as a phrase after its name; undefined if it is valid. */
export function playerIdFault(id: string): string | undefined {
  if (id === '') return 'must not be empty'
  if (!id.isWellFormed() || CONTROL.test(id)) return 'must be text without control characters'
  return utf8Length(id) > MAX_PLAYER_ID_BYTES ? `has at most ${MAX_PLAYER_ID_BYTES} bytes` : undefined
}

function utf8Length(text: string): number {
  let bytes = 0
  for (const character of text) {
    const code = character.codePointAt(0) ?? 0
    bytes += code < 0x80 ? 1 : code < 0x800 ? 2 : code < 0x1_0000 ? 3 : 4
  }
  return bytes
}

// --- metadata

/** UTF-16 units of the canonical text. */
export const MAX_METADATA_LENGTH = 4096
export const MAX_METADATA_DEPTH = 8

export type ReadMetadata =
  | { readonly ok: true; readonly text: string | undefined }
  | { readonly ok: false; readonly detail: string }

/**
 * Reads the application's data about a player, a JSON object. Its canonical text has sorted names and no white space, so
 * equal metadata are equal texts on every node. An empty object counts as no metadata.
 */
export function readMetadata(value: BigIntJson): ReadMetadata {
  if (!isBigIntObject(value)) return { ok: false, detail: 'must be a JSON object' }
  const text = canonical(value, 0)
  if (text === undefined) {
    return {
      ok: false,
      detail: `must be at most ${MAX_METADATA_DEPTH} levels deep, with finite numbers, integers of at most ${MAX_INTEGER_DIGITS} digits, and no lone surrogates`,
    }
  }
  if (text.length > MAX_METADATA_LENGTH) {
    return { ok: false, detail: `has ${text.length} characters; at most ${MAX_METADATA_LENGTH} are kept` }
  }
  return { ok: true, text: text === '{}' ? undefined : text }
}

function canonical(value: BigIntJson, depth: number): string | undefined {
  if (typeof value === 'bigint') return String(value)
  if (typeof value === 'number') return Number.isFinite(value) ? JSON.stringify(value) : undefined
  if (typeof value === 'string') return value.isWellFormed() ? JSON.stringify(value) : undefined
  if (value === null || typeof value === 'boolean') return String(value)
  if (depth >= MAX_METADATA_DEPTH) return undefined
  if (!isBigIntObject(value)) {
    const items = value.map((item) => canonical(item, depth + 1))
    return items.includes(undefined) ? undefined : `[${items.join(',')}]`
  }
  const fields = Object.keys(value)
    .sort(compareText)
    .map((name) => {
      const text = canonical(value[name] ?? null, depth + 1)
      return text === undefined || !name.isWellFormed() ? undefined : `${JSON.stringify(name)}:${text}`
    })
  return fields.includes(undefined) ? undefined : `{${fields.join(',')}}`
}

// --- ranking

export interface Ranked {
  /** From 1. Equal scores share a rank, and the following ranks are skipped. */
  readonly rank: number
  readonly id: string
  readonly state: PlayerState
}

/** The best `limit` players by score. Of equal scores the earlier one comes first. */
export function leaderboard(players: Iterable<readonly [string, PlayerState]>, limit: number): Ranked[] {
  const best = [...players].sort(([idA, a], [idB, b]) => {
    if (a.score !== b.score) return a.score > b.score ? -1 : 1
    if (a.timestamp !== b.timestamp) return a.timestamp < b.timestamp ? -1 : 1
    return compareText(idA, idB)
  })
  const ranked: Ranked[] = []
  for (const [index, [id, state]] of best.slice(0, limit).entries()) {
    const before = ranked.at(-1)
    const rank = before?.state.score === state.score ? before.rank : index + 1
    ranked.push({ rank, id, state })
  }
  return ranked
}
