import { sameBytes } from '../mesh/crdt/encoding.ts'
import { MvRegister } from '../mesh/crdt/mv-register.ts'
import type { ValueType } from '../mesh/shared/value-types.ts'
import { type BigIntJson, isBigIntObject, parseBigIntJson } from '../base/exact-json.ts'
import {
  compareStates,
  isScore,
  isTimestamp,
  laterState,
  playerCodec,
  playerIdError,
  type PlayerState,
  readMetadata,
  stateJsonFields,
} from '../backend/players/player.ts'

/** A player's JSON fields other than score, timestamp and metadata. */
export type ExtraFields = Readonly<Record<string, BigIntJson>>

export type Read<V> =
  | { readonly ok: true; readonly value: V }
  | { readonly ok: false; readonly detail: string }

/**
 * Defines how a player is stored and how concurrent writes are resolved. All nodes must use the same implementation.
 */
export interface PlayerForm<V> {
  readonly type: ValueType<V>
  /** Returns the write that clients see. */
  winner(value: V): PlayerState
  write(current: V | undefined, actor: string, state: PlayerState): V
  /** Whether `current` already includes `incoming`. */
  isKnown(current: V, incoming: V): boolean
  toJson(value: V): string
  fromJson(state: PlayerState, extra: ExtraFields): Read<V>
}

const PLAIN_TYPE_ID = 16
const CAUSAL_TYPE_ID = 17

/** Last writer wins, by timestamp. When two writes are concurrent, the earlier one is lost. */
export const lastWriterForm: PlayerForm<PlayerState> = {
  type: { id: PLAIN_TYPE_ID, name: 'player', ...playerCodec, merge: laterState },
  winner: (value) => value,
  write: (_current, _actor, state) => state,
  isKnown: (current, incoming) => compareStates(current, incoming) >= 0,
  toJson: (value) => `{${stateJsonFields(value)}}`,
  fromJson(value, extra) {
    const [unknown] = Object.keys(extra)
    if (unknown === undefined) return { ok: true, value }
    const hint = unknown === 'context' ? ' (the sender is running with --conflicts=siblings)' : ''
    return { ok: false, detail: `has an unknown field ${JSON.stringify(unknown)}${hint}` }
  },
}

type Causal = MvRegister<PlayerState>

/**
 * Orders writes by causality, using one vector clock per player. A write replaces all writes that the writing node has
 * seen. Concurrent writes are kept as siblings until a later write replaces them. The vector clock is sent in the
 * `context` field, which clients can ignore.
 */
export const siblingsForm: PlayerForm<Causal> = {
  type: {
    id: CAUSAL_TYPE_ID,
    name: 'player-siblings',
    encode: (value) => value.encode(),
    decode: decodeCausal,
    merge: (a, b) => a.merge(b),
  },
  winner: (value) => value.values.reduce(laterState),
  write: (current, actor, state) => (current ?? MvRegister.empty(playerCodec)).write(actor, state),
  isKnown: (current, incoming) => sameBytes(current.encode(), current.merge(incoming).encode()),
  toJson(value) {
    const [winner, ...others] = value.values.toSorted((a, b) => compareStates(b, a))
    const siblings = others.map((state) => `{${stateJsonFields(state)}}`).join(',')
    const more = others.length === 0 ? '' : `,"siblings":[${siblings}]`
    const context = Buffer.from(value.encode()).toString('base64')
    return `{${winner ? stateJsonFields(winner) : ''}${more},"context":"${context}"}`
  },
  fromJson(state, { context, ...others }) {
    // Ignore `siblings`, which exists only for clients. Nodes read the same data from `context`.
    const name = Object.keys(others).find((field) => field !== 'siblings')
    if (name !== undefined) return { ok: false, detail: `has an unknown field ${JSON.stringify(name)}` }
    if (typeof context !== 'string')
      return {
        ok: false,
        detail: 'has no "context" field; run every node with --conflicts=siblings',
      }
    const value = decodeCausal(fromBase64(context))
    if (!value || compareStates(siblingsForm.winner(value), state) !== 0)
      return {
        ok: false,
        detail: 'has a "context" that is invalid or does not match its score and timestamp',
      }
    return { ok: true, value }
  },
}

function decodeCausal(bytes: Uint8Array): Causal | undefined {
  const value = MvRegister.decode(playerCodec, bytes)
  return value && value.values.length > 0 ? value : undefined
}

/** Returns an empty array if the input is not valid base64. */
function fromBase64(text: string): Uint8Array {
  try {
    return Uint8Array.from(atob(text), (character) => character.charCodeAt(0))
  } catch {
    return new Uint8Array()
  }
}

// --- JSON

export type ReadState<V> =
  | { readonly ok: true; readonly players: ReadonlyMap<string, V> }
  /** The code is `json` if the input is not valid JSON. */
  | { readonly ok: false; readonly code: 'json' | 'player'; readonly detail: string }

const MAX_QUOTED_ID_LENGTH = 200

/** Names a player in an error. `problem` completes the sentence. */
export function describePlayer(id: string, problem: string): string {
  return `player ${JSON.stringify(id.slice(0, MAX_QUOTED_ID_LENGTH))} ${problem}`
}

/**
 * A state is parsed in parts of about this length, because parsed JSON can use 200 times as much memory as its source.
 */
const PART_LENGTH = 16 * 1024
/** Many times the length of any valid player. */
const MAX_PART_LENGTH = 256 * 1024
const NOT_A_MAP = 'the body must be a JSON object that maps player IDs to players'

/** Parses a JSON map of players by ID. An invalid player is passed to `onInvalid`, and is an error without it. */
export function readState<V>(
  text: string,
  form: PlayerForm<V>,
  onInvalid?: (detail: string) => void,
): ReadState<V> {
  const players = new Map<string, V>()
  const parts = splitObject(text.trimEnd())
  for (const part of parts) {
    if (part.length > MAX_PART_LENGTH)
      return {
        ok: false,
        code: 'player',
        detail: `${NOT_A_MAP}, each shorter than ${MAX_PART_LENGTH - PART_LENGTH} characters`,
      }
    const map = parseBigIntJson(part)
    // An empty part comes from a stray comma.
    if (map === undefined || (parts.length > 1 && Object.keys(map ?? {}).length === 0))
      return { ok: false, code: 'json', detail: 'the body is not valid JSON' }
    if (!isBigIntObject(map)) return { ok: false, code: 'player', detail: NOT_A_MAP }
    for (const [id, value] of Object.entries(map)) {
      const idError = playerIdError(id)
      const player = idError === undefined ? readPlayer(value, form) : { ok: false as const, detail: idError }
      if (player.ok) players.set(id, player.value)
      else if (onInvalid) onInvalid(describePlayer(id, player.detail))
      else return { ok: false, code: 'player', detail: describePlayer(id, player.detail) }
    }
  }
  return { ok: true, players }
}

/** Splits a long JSON object into smaller objects, between its members. If the input is invalid, so is a part. */
function splitObject(json: string): string[] {
  const parts: string[] = []
  let start = 0
  let depth = 0
  let isInString = false
  const sliceTo = (end: number) => (start === 0 ? '' : '{') + json.slice(start, end)
  for (let index = 0; index < json.length; index++) {
    const character = json[index]
    if (character === '"') isInString = !isInString
    else if (isInString) index += character === '\\' ? 1 : 0
    else if (character === '{' || character === '[') depth += 1
    else if (character === '}' || character === ']') depth -= 1
    else if (character === ',' && depth === 1 && index - start >= PART_LENGTH) {
      parts.push(`${sliceTo(index)}}`)
      start = index + 1
    }
  }
  return [...parts, sliceTo(json.length)]
}

function readPlayer<V>(value: BigIntJson, form: PlayerForm<V>): Read<V> {
  if (!isBigIntObject(value)) return { ok: false, detail: 'must be an object with "score" and "timestamp"' }
  const { score, timestamp, metadata, ...extra } = value
  if (typeof score !== 'bigint' || !isScore(score))
    return { ok: false, detail: 'must have a "score" that is a 64-bit integer' }
  if (typeof timestamp !== 'bigint' || !isTimestamp(timestamp))
    return { ok: false, detail: 'must have a "timestamp" in nanoseconds, from 0 to 2^63-2' }
  if (metadata === undefined) return form.fromJson({ score, timestamp }, extra)
  const read = readMetadata(metadata)
  if (!read.ok) return { ok: false, detail: `has "metadata" that ${read.detail}` }
  return form.fromJson({ score, timestamp, ...(read.text !== undefined && { metadata: read.text }) }, extra)
}
