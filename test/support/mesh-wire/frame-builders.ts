import { crc32c } from '#src/mesh/wire/crc32c.ts'
import { CHECKSUM_OFFSET, LENGTH_OFFSET } from '#src/mesh/wire/frame.ts'
import { HEADER_BYTES } from '#src/mesh/wire/limits.ts'

/** Repairs the length and checksum, so that the decoder goes on to parse the modified body. */
export function withValidHeader(frame: Uint8Array): Uint8Array {
  const view = new DataView(frame.buffer, frame.byteOffset, frame.length)
  const length = frame.length - HEADER_BYTES
  view.setUint8(LENGTH_OFFSET, length >>> 16)
  view.setUint16(LENGTH_OFFSET + 1, length & 0xffff)
  const head = crc32c(frame, 0, CHECKSUM_OFFSET)
  view.setUint32(CHECKSUM_OFFSET, crc32c(frame, HEADER_BYTES, frame.length, head))
  return frame
}

/** Wraps arbitrary body bytes in a valid frame header. */
export function buildFrame(code: number, flags: number, body: readonly number[]): Uint8Array {
  return withValidHeader(Uint8Array.of(0x47, 0x4d, 1, code, flags, 0, 0, 0, 0, 0, 0, 0, ...body))
}

export function changed(frame: Uint8Array, at: number, value: number): Uint8Array {
  const copy = frame.slice()
  copy[at] = value
  return copy
}
