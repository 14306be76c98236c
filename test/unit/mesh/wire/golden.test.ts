import { describe, expect, it } from '@jest/globals'
import { MESSAGE_TYPES } from '#src/mesh/wire/bodies.ts'
import { decodeFrame, encodeFrame } from '#src/mesh/wire/frame.ts'
import { readGoldenFrames } from '#support/mesh-wire/golden-frames.ts'
import { GOLDEN_MESSAGES } from './golden-messages.ts'

const frames = readGoldenFrames()

describe('the golden frames', () => {
  it('each match one message and cover every message type', () => {
    expect([...frames.keys()].toSorted()).toEqual(Object.keys(GOLDEN_MESSAGES).toSorted())
    const types = new Set(Object.values(GOLDEN_MESSAGES).map(({ type }) => type))
    expect(MESSAGE_TYPES.filter((type) => !types.has(type))).toEqual([])
  })

  for (const [name, message] of Object.entries(GOLDEN_MESSAGES)) {
    it(`[WIRE-2] ${name} encodes to and decodes from the recorded bytes`, () => {
      const frame = frames.get(name) ?? new Uint8Array(0)
      expect(Buffer.from(encodeFrame(message, 1)).toString('hex')).toBe(Buffer.from(frame).toString('hex'))
      expect(decodeFrame(frame)).toEqual({ ok: true, version: 1, message })
    })
  }

  it('use at most 30 bytes per ping and 20 bytes per ack in an idle mesh', () => {
    expect(frames.get('ping')?.length).toBeLessThanOrEqual(30)
    expect(frames.get('ack')?.length).toBeLessThanOrEqual(20)
  })
})
