import { describe, expect, it } from '@jest/globals'
import { decodeFrame, encodeFrame, VERSION_OFFSET } from '#src/mesh/wire/frame.ts'
import {
  commonVersion,
  type Join,
  type JoinRejected,
  type Message,
  NEWEST_VERSION,
  OLDEST_VERSION,
  SUPPORTED_VERSIONS,
} from '#src/mesh/wire/messages.ts'
import { changed, withValidHeader } from '#support/mesh-wire/frame-builders.ts'

const row = { name: 'a', address: 'a:1', generation: 1, incarnation: 0, status: 'alive' } as const
const rejected: JoinRejected = {
  type: 'join-rejected',
  code: 'no_common_version',
  knownGeneration: 0,
  detail: 'this node speaks 2 to 3',
  seedAddress: 'seed:1',
}
const ack: Message = { type: 'ack', seq: 1, incarnation: 0 }

function createJoin(oldestVersion: number, newestVersion: number): Join {
  return { type: 'join', cluster: 'c', row, oldestVersion, newestVersion, seedAddress: 'seed:1' }
}

describe('the protocol version', () => {
  it('[WIRE-2] must be supported by both nodes', () => {
    expect(commonVersion({ oldest: 1, newest: 2 }, { oldest: 2, newest: 3 })).toBe(2)
    expect(commonVersion({ oldest: 2, newest: 3 }, { oldest: 1, newest: 2 })).toBe(2)
    expect(commonVersion({ oldest: 1, newest: 3 }, { oldest: 2, newest: 2 })).toBe(2)
    expect(commonVersion({ oldest: 1, newest: 255 }, { oldest: 1, newest: 255 })).toBe(255)
    expect(commonVersion(SUPPORTED_VERSIONS, { oldest: 1, newest: 2 })).toBe(1)
    expect(commonVersion(SUPPORTED_VERSIONS, { oldest: 2, newest: 3 })).toBeUndefined()
    expect(commonVersion({ oldest: 3, newest: 4 }, { oldest: 1, newest: 2 })).toBeUndefined()
  })

  it('[WIRE-2] is ignored for join requests and rejections', () => {
    for (const supported of [SUPPORTED_VERSIONS, { oldest: 2, newest: 3 }]) {
      for (const version of [1, 2, 3, 255]) {
        for (const message of [createJoin(1, 2), createJoin(2, 3), rejected]) {
          expect(decodeFrame(encodeFrame(message, version), supported)).toEqual({
            ok: true,
            version,
            message,
          })
        }
      }
    }
  })

  it('[WIRE-2] is never zero', () => {
    for (const message of [createJoin(1, 1), ack]) {
      const frame = withValidHeader(changed(encodeFrame(message, 1), VERSION_OFFSET, 0))
      expect(decodeFrame(frame)).toEqual({ ok: false, reason: 'unknown_version' })
      expect(() => encodeFrame(message, 0)).toThrow('protocol version')
    }
    const ofZero: Message = { type: 'join-accepted', row, version: 0, seedAddress: '', members: [] }
    expect(() => encodeFrame(ofZero, 1)).toThrow('protocol version')
  })

  it('[WIRE-2] must be supported by the receiver for frames other than join requests and rejections', () => {
    const unknown = { ok: false, reason: 'unknown_version' }
    expect(decodeFrame(encodeFrame(ack, NEWEST_VERSION + 1))).toEqual(unknown)
    expect(decodeFrame(encodeFrame(ack, 1), { oldest: 2, newest: 3 })).toEqual(unknown)
    expect(decodeFrame(encodeFrame(ack, 2), { oldest: 1, newest: 2 })).toMatchObject({ ok: true, version: 2 })
    expect(decodeFrame(encodeFrame(ack, OLDEST_VERSION))).toMatchObject({ ok: true, version: 1 })
  })

  it('[WIRE-2] is 2 when one node supports 1 to 2 and the other supports 2 to 3', () => {
    const [older, newer] = [
      { oldest: 1, newest: 2 },
      { oldest: 2, newest: 3 },
    ]
    for (const [joiner, seed] of [
      [older, newer],
      [newer, older],
    ] as const) {
      const join = decodeFrame(encodeFrame(createJoin(joiner.oldest, joiner.newest), joiner.newest), seed)
      if (!join.ok || join.message.type !== 'join') throw new Error('the join was not understood')
      const { oldestVersion: oldest, newestVersion: newest } = join.message
      const version = commonVersion(seed, { oldest, newest })
      expect(version).toBe(2)
      const accepted: Message = {
        type: 'join-accepted',
        row,
        version: version ?? 0,
        seedAddress: '',
        members: [],
      }
      expect(decodeFrame(encodeFrame(accepted, version ?? 0), joiner)).toEqual({
        ok: true,
        version: 2,
        message: accepted,
      })
    }
  })
})
