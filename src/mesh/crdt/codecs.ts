import { isDeeperThan, parseWithEscapedKeys } from '../../base/exact-json.ts'
import { sameBytes } from './encoding.ts'

/** How a register encodes its value. Registers never merge two values. */
export interface Codec<T> {
  /** Equal values give equal bytes. */
  encode(value: T): Uint8Array
  /** Undefined if the bytes are not a value. */
  decode(bytes: Uint8Array): T | undefined
}

/**
 * A state-based CRDT (Shapiro, Preguiça, Baquero, Zawirski 2011): `merge` is commutative, associative and idempotent, so
 * replicas that have merged the same values are equal, whatever the order and number of deliveries.
 */
export interface Lattice<T> extends Codec<T> {
  merge(a: T, b: T): T
}

export type Json = null | boolean | number | string | readonly Json[] | { readonly [name: string]: Json }

const UTF8_ENCODER = new TextEncoder()
const UTF8_DECODER = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true })

export const bytesCodec: Codec<Uint8Array> = {
  encode: (value) => value,
  decode: (bytes) => bytes,
}

/** Readers walk values recursively, and a few thousand levels would overflow their stacks. */
const MAX_JSON_DEPTH = 128

/** Any JSON value. Objects keep the order of their fields, so equal bytes come from equal histories. */
export const jsonCodec: Codec<Json> = {
  encode(value) {
    const text: string | undefined = JSON.stringify(value)
    if (text === undefined) throw new TypeError(`JSON has no ${typeof value}`)
    if (isDeeperThan(value, MAX_JSON_DEPTH))
      throw new RangeError(`a JSON value can be nested at most ${MAX_JSON_DEPTH} levels deep`)
    return UTF8_ENCODER.encode(text)
  },
  decode(bytes) {
    try {
      const value = parseWithEscapedKeys(UTF8_DECODER.decode(bytes)) as Json
      // White space and escapes would give one value several encodings.
      return sameBytes(jsonCodec.encode(value), bytes) ? value : undefined
    } catch {
      return undefined
    }
  },
}
