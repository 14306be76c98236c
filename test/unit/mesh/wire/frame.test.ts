import { describe, expect, it } from '@jest/globals'
import {
  decodeFrame,
  encodeFrame,
  FLAGS_OFFSET,
  type FrameError,
  LENGTH_OFFSET,
  TYPE_OFFSET,
  VERSION_OFFSET,
} from '#src/mesh/wire/frame.ts'
import { MAX_FRAME_BYTES, MAX_VALUE_BYTES } from '#src/mesh/wire/limits.ts'
import type { Message } from '#src/mesh/wire/messages.ts'
import { changed, buildFrame, withValidHeader } from '#support/mesh-wire/frame-builders.ts'
import { readGoldenFrames } from '#support/mesh-wire/golden-frames.ts'

const ack: Message = { type: 'ack', seq: 1, incarnation: 0 }
const frame = encodeFrame(ack, 1)
const ACK = 5
const RELAY_ACK = 7
const DELTA = 8

function decodeError(bytes: Uint8Array): FrameError | undefined {
  const decoded = decodeFrame(bytes)
  return decoded.ok ? undefined : decoded.reason
}

describe('malformed frames', () => {
  it('[WIRE-5] are rejected with a reason', () => {
    expect(decodeError(changed(frame, 0, 0x48))).toBe('bad_magic')
    expect(decodeError(changed(frame, 1, 0x4e))).toBe('bad_magic')
    expect(decodeError(new Uint8Array(0))).toBe('truncated')
    expect(decodeError(Uint8Array.of(...frame, 0))).toBe('trailing_bytes')
    expect(decodeError(withValidHeader(changed(frame, VERSION_OFFSET, 2)))).toBe('unknown_version')
    expect(decodeError(withValidHeader(changed(frame, VERSION_OFFSET, 0)))).toBe('unknown_version')
    for (const code of [0, 13, 255]) {
      expect(decodeError(withValidHeader(changed(frame, TYPE_OFFSET, code)))).toBe('unknown_type')
    }
  })

  it('[WIRE-5] are rejected when truncated at any byte', () => {
    for (const golden of readGoldenFrames().values()) {
      const errors = Array.from(golden, (_, length) => decodeError(golden.subarray(0, length)))
      expect(new Set(errors)).toEqual(new Set(['truncated']))
    }
  })

  it('[WIRE-5] are rejected by their declared length before the body arrives', () => {
    const atLimit = changed(
      changed(changed(frame, LENGTH_OFFSET, 0), LENGTH_OFFSET + 1, 0xff),
      LENGTH_OFFSET + 2,
      0xf4,
    )
    expect(decodeError(atLimit)).toBe('truncated')
    expect(decodeError(changed(atLimit, LENGTH_OFFSET + 2, 0xf5))).toBe('too_long')
    expect(decodeError(changed(atLimit, LENGTH_OFFSET, 1).subarray(0, 8))).toBe('too_long')
  })

  it('[WIRE-5] are rejected if any single bit is flipped', () => {
    for (const golden of [frame, ...readGoldenFrames().values()]) {
      const bits = Array.from({ length: golden.length * 8 }, (_, bit) => bit)
      const accepted = bits.filter((bit) => {
        const at = Math.floor(bit / 8)
        return decodeFrame(changed(golden, at, (golden[at] ?? 0) ^ (1 << (bit % 8)))).ok
      })
      expect(accepted).toEqual([])
    }
  })
})

describe('unknown flags', () => {
  it('are rejected if they could change the meaning of the body', () => {
    for (const flag of [0b0010, 0b0100, 0b1000]) {
      expect(decodeError(withValidHeader(changed(frame, FLAGS_OFFSET, flag)))).toBe('unknown_flags')
    }
    const withoutAny = encodeFrame({ type: 'ping-request', seq: 1, target: 'a' }, 1)
    expect(decodeError(withValidHeader(changed(withoutAny, FLAGS_OFFSET, 1)))).toBe('unknown_flags')
  })

  it('are ignored if they are only hints', () => {
    for (const flag of [0x10, 0x20, 0x40, 0x80, 0xf0]) {
      expect(decodeFrame(withValidHeader(changed(frame, FLAGS_OFFSET, flag)))).toMatchObject({
        ok: true,
        message: ack,
      })
    }
  })
})

describe('the message decoder', () => {
  const bad = (code: number, body: readonly number[], flags = 0) => decodeError(buildFrame(code, flags, body))

  it('[WIRE-5] rejects a body that is too short for its type', () => {
    expect(bad(ACK, [1, 0])).toBeUndefined()
    expect(bad(ACK, [1])).toBe('bad_body')
    expect(bad(ACK, [])).toBe('bad_body')
    expect(bad(ACK, [1, 0], 1)).toBe('bad_body')
    expect(bad(ACK, [1, 0, 0], 1)).toBe('bad_body')
    expect(bad(ACK, [1, 0, 2, 0], 1)).toBe('bad_body')
    expect(bad(ACK, [1, 0, 1, 0], 1)).toBeUndefined()
  })

  it('[WIRE-5] rejects a number that uses more bytes than necessary', () => {
    expect(bad(ACK, [0x81, 0x00, 0])).toBe('bad_body')
    expect(bad(ACK, [0x80, 0x01, 0])).toBeUndefined()
    expect(bad(ACK, [...Array<number>(7).fill(0xff), 0x0f, 0])).toBeUndefined()
    expect(bad(ACK, [...Array<number>(7).fill(0xff), 0x10, 0])).toBe('bad_body')
    expect(bad(ACK, [...Array<number>(8).fill(0xff), 0x01, 0])).toBe('bad_body')
  })

  it('[WIRE-5] rejects a name that is empty, too long or not printable ASCII', () => {
    const relayAck = (...name: readonly number[]) => bad(RELAY_ACK, [1, name.length, ...name, 0])
    expect(relayAck(0x61)).toBeUndefined()
    expect(relayAck(...Array<number>(64).fill(0x61))).toBeUndefined()
    expect(relayAck(...Array<number>(65).fill(0x61))).toBe('bad_body')
    for (const name of [[], [0x20], [0x7f], [0x61, 0x0a], [0xc3, 0xa9]])
      expect(relayAck(...name)).toBe('bad_body')
  })

  /** One piece (owner "a", generation 1, from 0, collected 0) with one entry of version 1. */
  const entry = (...rest: readonly number[]) => bad(DELTA, [0, 1, 1, 0x61, 1, 0, 0, 1, 0, ...rest, 0, 0])

  it('[WIRE-5] rejects a key that is empty or not valid UTF-8', () => {
    expect(entry(0, 2, 0xc3, 0xa9, 0)).toBeUndefined()
    expect(entry(0, 3, 0xef, 0xbb, 0xbf, 0)).toBeUndefined()
    for (const key of [[0xc3], [0xff], [0xc0, 0x80], [0xed, 0xa0, 0x80], [0xf5, 0x80, 0x80, 0x80], []]) {
      expect(entry(0, key.length, ...key, 0)).toBe('bad_body')
    }
  })

  it('[WIRE-5] rejects an entry with an unknown kind or a non-canonical type ID', () => {
    expect(entry(0b1, 1, 0x61)).toBeUndefined()
    expect(entry(0b11, 1, 0x61)).toBe('bad_body')
    expect(entry(0b11, 1, 0x61, 0)).toBe('bad_body')
    expect(entry(63 << 2, 63, 1, 0x61, 0)).toBeUndefined()
    expect(entry(63 << 2, 62, 1, 0x61, 0)).toBe('bad_body')
    expect(entry(63 << 2, 0xff, 0xff, 0x03, 1, 0x61, 0)).toBeUndefined()
    expect(entry(63 << 2, 0x80, 0x80, 0x04, 1, 0x61, 0)).toBe('bad_body')
  })

  it('[WIRE-5] rejects a version above 2^53 - 1', () => {
    const most = [...Array<number>(7).fill(0xff), 0x0f]
    const piece = (...rest: readonly number[]) => bad(DELTA, [0, 1, 1, 0x61, 1, ...most, 0, ...rest, 0])
    expect(piece(0, 0)).toBeUndefined()
    expect(piece(0, 1)).toBe('bad_body')
    expect(piece(1, 0, 0, 1, 0x61, 0, 0)).toBe('bad_body')
  })

  it('[WIRE-5] fails early if a body declares more items than it can contain', () => {
    expect(bad(DELTA, [0xff, 0xff, 0x03, 0, 0])).toBe('bad_body')
    expect(bad(DELTA, [0, 0xff, 0xff, 0xff, 0xff, 0x0f, 0])).toBe('bad_body')
    expect(bad(DELTA, [0, 0, 1, 0, 0x61, 1, 0, 0])).toBe('bad_body')
    expect(bad(DELTA, [0, 0, 1, 0, 0x61, 1, 0, 0, 0])).toBeUndefined()
  })
})

describe('a frame', () => {
  const reply = (length: number): Message => ({
    type: 'reply',
    id: 'i',
    from: 'a',
    ok: true,
    bytes: new Uint8Array(length),
  })

  it('[WIRE-5] carries a value of the maximum size, but nothing larger', () => {
    expect(decodeFrame(encodeFrame(reply(MAX_VALUE_BYTES), 1))).toMatchObject({ ok: true })
    expect(() => encodeFrame(reply(MAX_VALUE_BYTES + 1), 1)).toThrow('length limit')
    const length = [0x81, 0x80, 0x02]
    const tooLarge = buildFrame(12, 1, [1, 0x69, 1, 0x61, ...length, ...new Uint8Array(MAX_VALUE_BYTES + 1)])
    expect(decodeError(tooLarge)).toBe('bad_body')
  })

  it('[WIRE-5] can be filled to exactly the maximum size', () => {
    const delta = (last: number): Message => {
      const entries = [MAX_VALUE_BYTES, last].map((length, index) => ({
        key: 'k',
        version: index + 1,
        kind: 'value' as const,
        type: 0,
        bytes: new Uint8Array(length),
      }))
      const piece = { owner: 'a', generation: 1, from: 0, to: 2, collected: 0, entries }
      return { type: 'delta', members: [], pieces: [piece], wants: [], more: false }
    }
    const rest = MAX_FRAME_BYTES - encodeFrame(delta(20_000), 1).length
    const largest = encodeFrame(delta(20_000 + rest), 1)
    expect(largest.length).toBe(MAX_FRAME_BYTES)
    expect(decodeFrame(largest)).toEqual({ ok: true, version: 1, message: delta(20_000 + rest) })
    expect(() => encodeFrame(delta(20_000 + rest + 1), 1)).toThrow('must not exceed 65536 bytes')
    expect(encodeFrame(ack, 1)).toEqual(frame)
  })
})
