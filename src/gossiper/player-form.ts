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

/** Further fields of a player in JSON, besides those of a state. */
export type ExtraFields = Readonly<Record<string, BigIntJson>>

export type Read<V> =
  | { readonly ok: true; readonly value: V }
  | { readonly ok: false; readonly detail: string }

/** The representation of a player and its rule for concurrent writes. All nodes of a cluster use the same form. */
export interface PlayerForm<V> {
  readonly type: ValueType<V>
  /** The write that readers are shown. */
  winner(value: V): PlayerState
  write(current: V | undefined, actor: string, state: PlayerState): V
  /** Whether `current` already includes `incoming`. */
  isKnown(current: V, incoming: V): boolean
  toJson(value: V): string
  fromJson(state: PlayerState, extra: ExtraFields): Read<V>
}

const PLAIN_TYPE_ID = 16
const CAUSAL_TYPE_ID = 17

/** The last writer wins, by timestamp. One of two concurrent writes is lost. */
export const lastWriterForm: PlayerForm<PlayerState> = {
  type: { id: PLAIN_TYPE_ID, name: 'player', ...playerCodec, merge: laterState },
  winner: (value) => value,
  write: (_current, _actor, state) => state,
  isKnown: (current, incoming) => compareStates(current, incoming) >= 0,
  toJson: (value) => `{${stateJsonFields(value)}}`,
  fromJson(value, extra) {
    const [unknown] = Object.keys(extra)
    if (unknown === undefined) return { ok: true, value }
    const hint = unknown === 'context' ? ': it comes from a node with --conflicts=siblings' : ''
    return { ok: false, detail: `has the unknown field ${JSON.stringify(unknown)}${hint}` }
  },
}

type Causal = MvRegister<PlayerState>

/**
 * A vector clock per player orders writes by causality instead of by time. A write replaces what its writer had seen.
 * Concurrent writes are kept as siblings until a node that has seen them writes. The clock travels as `context`, which only
 * nodes read.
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
  isKnown: (current, incoming) => toBase64(current.encode()) === toBase64(current.merge(incoming).encode()),
  toJson(value) {
    const [winner, ...others] = value.values.toSorted((a, b) => compareStates(b, a))
    const siblings = others.map((state) => `{${stateJsonFields(state)}}`).join(',')
    const more = others.length === 0 ? '' : `,"siblings":[${siblings}]`
    return `{${winner ? stateJsonFields(winner) : ''}${more},"context":"${toBase64(value.encode())}"}`
  },
  fromJson(state, { context, ...others }) {
    // `siblings` is for readers; the context contains them.
    const name = Object.keys(others).find((field) => field !== 'siblings')
    if (name !== undefined) return { ok: false, detail: `has the unknown field ${JSON.stringify(name)}` }
    if (typeof context !== 'string')
      return {
        ok: false,
        detail: 'has no "context": this node runs with --conflicts=siblings, and so must its peers',
      }
    const value = decodeCausal(fromBase64(context))
    if (!value || compareStates(siblingsForm.winner(value), state) !== 0)
      return { ok: false, detail: 'has a "context" that does not belong to it' }
    return { ok: true, value }
  },
}

function decodeCausal(bytes: Uint8Array): Causal | undefined {
  const value = MvRegister.decode(playerCodec, bytes)
  return value && value.values.length > 0 ? value : undefined
}

function toBase64(bytes: Uint8Array): string {
  let text = ''
  for (const byte of bytes) text += String.fromCharCode(byte)
  return btoa(text)
}

/** Empty if the text is not base64. */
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
  /** `json`: the text is not JSON. */
  | { readonly ok: false; readonly code: 'json' | 'player'; readonly detail: string }

const MAX_QUOTED_ID_LENGTH = 40

/** Reads a map from player ids to players. One invalid player invalidates all. */
export function readState<V>(text: string, form: PlayerForm<V>): ReadState<V> {
  const map = parseBigIntJson(text)
  if (map === undefined) return { ok: false, code: 'json', detail: 'the body is not valid JSON' }
  if (!isBigIntObject(map))
    return { ok: false, code: 'player', detail: 'the body must be an object: player id -> player' }
  const players = new Map<string, V>()
  for (const [id, value] of Object.entries(map)) {
    const idError = playerIdError(id)
    const player = idError === undefined ? readPlayer(value, form) : { ok: false as const, detail: idError }
    if (!player.ok) {
      const quotedId = JSON.stringify(id.slice(0, MAX_QUOTED_ID_LENGTH))
      return { ok: false, code: 'player', detail: `player ${quotedId} ${player.detail}` }
    }
    players.set(id, player.value)
  }
  return { ok: true, players }
}

function readPlayer<V>(value: BigIntJson, form: PlayerForm<V>): Read<V> {
  if (!isBigIntObject(value)) return { ok: false, detail: 'must be an object with "score" and "timestamp"' }
  const { score, timestamp, metadata, ...extra } = value
  if (typeof score !== 'bigint' || !isScore(score))
    return { ok: false, detail: 'needs a "score" that is a 64-bit integer' }
  if (typeof timestamp !== 'bigint' || !isTimestamp(timestamp))
    return { ok: false, detail: 'needs a "timestamp" that is a number of nanoseconds, 0 to 2^63-2' }
  const state = toPlayerState(score, timestamp, metadata)
  return state.ok ? form.fromJson(state.value, extra) : state
}

function toPlayerState(
  score: bigint,
  timestamp: bigint,
  metadata: BigIntJson | undefined,
): Read<PlayerState> {
  if (metadata === undefined) return { ok: true, value: { score, timestamp } }
  const read = readMetadata(metadata)
  if (!read.ok) return { ok: false, detail: `has "metadata" that ${read.detail}` }
  return {
    ok: true,
    value: { score, timestamp, ...(read.text !== undefined && { metadata: read.text }) },
  }
}
