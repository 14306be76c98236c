import { MAX_KEY_BYTES } from '../wire/limits.ts'
import type { Codec } from './codecs.ts'
import { compareBytes, compareStrings, decodeWith, encodeWith, MAX_STATE_BYTES } from './encoding.ts'
import { compareStamps, readStamp, type Stamp, writeStamp } from './hlc.ts'

/** An immutable last-writer-wins register, ordered by hybrid logical timestamps. */
export class LwwRegister<T> {
  readonly stamp: Stamp
  readonly value: T
  readonly #codec: Codec<T>

  constructor(codec: Codec<T>, stamp: Stamp, value: T) {
    this.#codec = codec
    this.stamp = stamp
    this.value = value
  }

  static decode<T>(codec: Codec<T>, bytes: Uint8Array): LwwRegister<T> | undefined {
    return decodeWith(bytes, (reader) => {
      const stamp = readStamp(reader)
      const value = codec.decode(reader.block(MAX_STATE_BYTES))
      return value === undefined ? undefined : new LwwRegister(codec, stamp, value)
    })
  }

  write(stamp: Stamp, value: T): LwwRegister<T> {
    return this.merge(new LwwRegister(this.#codec, stamp, value))
  }

  /** If two values have the same stamp, their encoded bytes break the tie so that all nodes still agree. */
  merge(other: LwwRegister<T>): LwwRegister<T> {
    const order = compareStamps(this.stamp, other.stamp)
    if (order !== 0) return order > 0 ? this : other
    return compareBytes(this.#codec.encode(this.value), this.#codec.encode(other.value)) >= 0 ? this : other
  }

  encode(): Uint8Array {
    const value = this.#codec.encode(this.value)
    return encodeWith((writer) => {
      writeStamp(writer, this.stamp)
      writer.block(value, MAX_STATE_BYTES)
    })
  }
}

/** The smallest encoded map entry: three length prefixes, a one-character key and a stamp. */
const MIN_FIELD_BYTES = 14

/** An immutable map of last-writer-wins registers. Keys cannot be removed. */
export class LwwMap<T> {
  readonly #codec: Codec<T>
  readonly #registers: ReadonlyMap<string, LwwRegister<T>>

  constructor(codec: Codec<T>, registers: ReadonlyMap<string, LwwRegister<T>> = new Map()) {
    this.#codec = codec
    this.#registers = registers
  }

  static decode<T>(codec: Codec<T>, bytes: Uint8Array): LwwMap<T> | undefined {
    return decodeWith(bytes, (reader) => {
      const registers = new Map<string, LwwRegister<T>>()
      let previous = ''
      reader.list(MIN_FIELD_BYTES, () => {
        const key = reader.text(1, MAX_KEY_BYTES)
        const register = LwwRegister.decode(codec, reader.block(MAX_STATE_BYTES))
        if (register === undefined || key <= previous) reader.fail()
        else registers.set(key, register)
        previous = key
      })
      return new LwwMap(codec, registers)
    })
  }

  /** Returns the entries sorted by key. */
  get entries(): Array<readonly [key: string, register: LwwRegister<T>]> {
    return [...this.#registers].sort(([a], [b]) => compareStrings(a, b))
  }

  get(key: string): LwwRegister<T> | undefined {
    return this.#registers.get(key)
  }

  /** Has no effect if the key already has a value with a later stamp. */
  set(key: string, stamp: Stamp, value: T): LwwMap<T> {
    return this.#with([[key, new LwwRegister(this.#codec, stamp, value)]])
  }

  merge(other: LwwMap<T>): LwwMap<T> {
    return this.#with(other.#registers)
  }

  encode(): Uint8Array {
    return encodeWith((writer) => {
      writer.varint(this.#registers.size)
      for (const [key, register] of this.entries) {
        writer.text(key, 1, MAX_KEY_BYTES)
        writer.block(register.encode(), MAX_STATE_BYTES)
      }
    })
  }

  #with(registers: Iterable<readonly [string, LwwRegister<T>]>): LwwMap<T> {
    const merged = new Map(this.#registers)
    for (const [key, register] of registers) merged.set(key, merged.get(key)?.merge(register) ?? register)
    return new LwwMap(this.#codec, merged)
  }
}
