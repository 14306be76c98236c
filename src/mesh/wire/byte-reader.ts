import { MAX_VARINT_BYTES } from './byte-writer.ts'
import { isVisibleCode } from './strings.ts'

/** The maximum value of a varint's eighth byte, which holds the last 4 of the 53 bits. */
const MAX_LAST_BYTE = 0x0f
/** For strings up to this length, a loop decodes faster than `TextDecoder`. */
const SHORT_STRING_BYTES = 20
/** `ignoreBOM` keeps a leading byte order mark instead of stripping it. */
const UTF8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true })
export const NO_BYTES = new Uint8Array(0)

/**
 * Reads values written by `ByteWriter`. Never throws: after the first error, `failed` is true and every read returns an
 * empty value. Returned values do not share memory with the input.
 */
export class ByteReader {
  readonly #bytes: Uint8Array
  readonly #end: number
  #position: number
  #failed = false

  /** Requires a plain `Uint8Array`, because `Buffer.slice` does not copy. */
  constructor(bytes: Uint8Array, position = 0) {
    this.#bytes = bytes
    this.#position = position
    this.#end = bytes.length
  }

  get failed(): boolean {
    return this.#failed
  }

  get remaining(): number {
    return this.#end - this.#position
  }

  fail(): void {
    this.#failed = true
    this.#position = this.#end
  }

  byte(): number {
    return this.#take(1) ? this.#at(this.#position - 1) : 0
  }

  uint32(): number {
    if (!this.#take(4)) return 0
    const start = this.#position - 4
    const high = (this.#at(start) << 24) | (this.#at(start + 1) << 16)
    return (high | (this.#at(start + 2) << 8) | this.#at(start + 3)) >>> 0
  }

  varint(): number {
    const first = this.byte()
    return first < 0x80 ? first : this.#longVarint(first & 0x7f)
  }

  /**
   * Reads a count-prefixed list. Fails early if that many items cannot fit in the remaining bytes. This check keeps
   * a small frame from triggering a large allocation.
   */
  list<T>(minItemBytes: number, read: (reader: ByteReader) => T): T[] {
    const count = this.varint()
    const items: T[] = []
    if (count * minItemBytes > this.remaining) this.fail()
    for (let index = 0; index < count && !this.#failed; index++) items.push(read(this))
    return items
  }

  /** Reads a length-prefixed byte array. */
  block(maxBytes: number): Uint8Array {
    const length = this.#bounded(0, maxBytes)
    if (length === 0 || !this.#take(length)) return NO_BYTES
    return this.#bytes.slice(this.#position - length, this.#position)
  }

  /** Reads a length-prefixed UTF-8 string. */
  text(minBytes: number, maxBytes: number): string {
    const length = this.#bounded(minBytes, maxBytes)
    if (!this.#take(length)) return ''
    const start = this.#position - length
    return (length <= SHORT_STRING_BYTES ? this.#shortAscii(start) : undefined) ?? this.#utf8(start)
  }

  /** Reads a length-prefixed string of printable ASCII. */
  lengthAndVisible(maxLength: number): string {
    return this.visible(this.#bounded(1, maxLength))
  }

  visible(length: number): string {
    if (!this.#take(length)) return ''
    const start = this.#position - length
    for (let index = start; index < this.#position; index++) {
      if (!isVisibleCode(this.#at(index))) {
        this.fail()
        return ''
      }
    }
    return (length <= SHORT_STRING_BYTES ? this.#shortAscii(start) : undefined) ?? this.#utf8(start)
  }

  #longVarint(low: number): number {
    let value = low
    let factor = 2 ** 7
    for (let index = 1; index < MAX_VARINT_BYTES; index++) {
      const byte = this.byte()
      value += (byte & 0x7f) * factor
      if (byte < 0x80) {
        // A final byte of zero means that the encoding is non-canonical or the input is truncated.
        if (byte === 0 || (index === MAX_VARINT_BYTES - 1 && byte > MAX_LAST_BYTE)) break
        return value
      }
      factor *= 2 ** 7
    }
    this.fail()
    return 0
  }

  #bounded(min: number, max: number): number {
    const value = this.varint()
    if (value >= min && value <= max) return value
    this.fail()
    return 0
  }

  #shortAscii(start: number): string | undefined {
    const codes: number[] = []
    for (let index = start; index < this.#position; index++) {
      const code = this.#at(index)
      if (code > 0x7f) return undefined
      codes.push(code)
    }
    return String.fromCharCode.apply(null, codes)
  }

  #utf8(start: number): string {
    try {
      return UTF8.decode(this.#bytes.subarray(start, this.#position))
    } catch {
      this.fail()
      return ''
    }
  }

  #take(count: number): boolean {
    if (count <= this.#end - this.#position) {
      this.#position += count
      return true
    }
    this.fail()
    return false
  }

  #at(index: number): number {
    return this.#bytes[index] ?? 0
  }
}
