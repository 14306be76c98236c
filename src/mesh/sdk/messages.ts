import { type Json, jsonCodec } from '../crdt/codecs.ts'
import { MAX_KEY_BYTES, MAX_VALUE_BYTES } from '../wire/limits.ts'

/** The body of a broadcast, query or response: raw bytes or any JSON value. */
export type Body = Uint8Array | Json

const UTF8_ENCODER = new TextEncoder()
const UTF8_DECODER = new TextDecoder()

/** A received message body, which can be read as bytes, text or JSON. */
export class Payload {
  readonly bytes: Uint8Array

  constructor(bytes: Uint8Array) {
    this.bytes = bytes
  }

  /** Undefined if the body is not valid JSON. */
  get json(): Json | undefined {
    return jsonCodec.decode(this.bytes)
  }

  get text(): string {
    return UTF8_DECODER.decode(this.bytes)
  }
}

export function encodeBody(body: Body | undefined, label: string): Uint8Array {
  if (body === undefined) return new Uint8Array()
  // Copy the bytes, because the caller may reuse its buffer before they are sent.
  const bytes = body instanceof Uint8Array ? Uint8Array.from(body) : jsonCodec.encode(body)
  if (bytes.length <= MAX_VALUE_BYTES) return bytes
  throw new RangeError(
    `${label} is ${bytes.length} bytes, which exceeds the limit of ${MAX_VALUE_BYTES} bytes`,
  )
}

/** Validates the name of a key, broadcast or query. */
export function checkName(name: string, label: string): void {
  const bytes = UTF8_ENCODER.encode(name).length
  if (bytes > 0 && bytes <= MAX_KEY_BYTES && name.isWellFormed()) return
  throw new RangeError(
    `a ${label} name must be 1 to ${MAX_KEY_BYTES} bytes of valid UTF-8, got ${bytes} bytes`,
  )
}
