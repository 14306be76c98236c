import { describe, expect, it } from '@jest/globals'
import { seededStream } from '#src/base/rng.ts'
import { presetConfig } from '#src/mesh/engine/config.ts'
import { Engine } from '#src/mesh/engine/engine.ts'
import { hash32 } from '#src/mesh/wire/hash32.ts'
import { encodeFrame, FLAGS_OFFSET, TYPE_OFFSET, VERSION_OFFSET } from '#src/mesh/wire/frame.ts'
import type { MemberRow, Message } from '#src/mesh/wire/messages.ts'
import { changed, withValidHeader } from '#support/mesh-wire/frame-builders.ts'
import { sentMessages, ObservedMesh } from './observed-mesh.ts'

const MEMBERS = 4_000
const PEER: MemberRow = { name: 'peer', address: 'peer:1', generation: 1, incarnation: 0, status: 'alive' }

function engineWithMembers(members: readonly MemberRow[], frameBytes: number): Engine {
  const config = presetConfig('local', { frameBytes })
  const engine = new Engine(
    config,
    { name: 'self', address: 'self:1', generation: 1 },
    seededStream(1, 'e'),
    0,
  )
  const join = {
    type: 'join',
    cluster: 'gamemesh',
    row: PEER,
    oldestVersion: 1,
    newestVersion: 1,
    seedAddress: '',
  } as const
  take(engine, join)
  for (let start = 0; start < members.length; start += 100) {
    const some = members.slice(start, start + 100)
    take(engine, { type: 'delta', members: some, pieces: [], wants: [], more: false })
  }
  return engine
}

function take(engine: Engine, message: Message, nowMs = 0, from = 'peer:1') {
  return engine.step(nowMs, { kind: 'frame', from, bytes: encodeFrame(message, 1) })
}

function memberRows(count: number): MemberRow[] {
  return Array.from({ length: count }, (_, index) => ({
    ...PEER,
    name: `a-member-with-a-rather-long-name-${index}`,
    address: `${index}.${'long'.repeat(30)}.example.org:7946`,
  }))
}

describe("the engine's frame handling", () => {
  for (const frameBytes of [40_000, 65_536])
    it(`never exceeds the limit of ${frameBytes} bytes per frame, even with ${MEMBERS} members`, () => {
      const engine = engineWithMembers(memberRows(MEMBERS), frameBytes)
      expect(engine.liveCount()).toBe(MEMBERS + 2)
      const targetHash = hashOfSelf(engine)
      const eventsOf = new Set<string>()
      let largest = 0
      for (let round = 0; round < 12; round++) {
        const ping: Message = { type: 'ping', seq: round, targetHash, hash: { low: 1, high: 1 } }
        const effects = take(engine, ping, round + 1)
        for (const effect of effects)
          if (effect.kind === 'send') largest = Math.max(largest, effect.bytes.length)
        for (const { message } of sentMessages(effects)) {
          if (message.type !== 'ack') continue
          expect(message.digest?.partial).toBe(true)
          for (const { name } of message.digest?.rows ?? []) eventsOf.add(name)
        }
      }
      expect(largest).toBeLessThanOrEqual(frameBytes)
      expect(largest).toBeGreaterThan(frameBytes / 2)
      // Each partial digest continues where the previous one ended.
      expect(eventsOf.size).toBe(MEMBERS + 2)
    })

  it('keeps a join response within the size limit when addresses have the maximum length', () => {
    const self = { name: 's'.repeat(64), address: `${'a'.repeat(250)}:7946`, generation: 2 ** 52 }
    const engine = new Engine(presetConfig('local'), self, seededStream(1, 'e'), 0)
    const join = { type: 'join', cluster: 'gamemesh', oldestVersion: 1, newestVersion: 1 } as const
    take(engine, { ...join, row: PEER, seedAddress: '' })
    const rows = Array.from({ length: MEMBERS }, (_, index) => ({
      ...PEER,
      name: `n${index}`,
      address: `n${index}:7946`,
    }))
    for (let start = 0; start < MEMBERS; start += 1_000)
      take(engine, {
        type: 'delta',
        members: rows.slice(start, start + 1_000),
        pieces: [],
        wants: [],
        more: false,
      })
    const row = { ...PEER, name: 'late', address: 'late:1' }
    const [response] = sentMessages(
      take(engine, { ...join, row, seedAddress: 'x'.repeat(255) }, 1, row.address),
    )
    expect(response?.message).toMatchObject({ type: 'join-accepted', seedAddress: 'x'.repeat(255) })
  })

  it('[WIRE-5] reports a malformed frame and closes the link without changing any state', () => {
    const mesh = ObservedMesh.formed({ nodes: 2 })
    const node = mesh.node(0)
    const valid = encodeFrame({ type: 'ping', seq: 1, targetHash: 0, hash: { low: 0, high: 0 } }, 1)
    const broken = valid.slice()
    broken[broken.length - 1] = (broken.at(-1) ?? 0) ^ 1
    for (const bytes of [broken, valid.slice(0, 20), new Uint8Array(0), new Uint8Array(100)]) {
      const effects = node.engine.step(mesh.world.nowMs, { kind: 'frame', from: 'node-1:1', bytes })
      expect(effects).toMatchObject([
        { kind: 'event', event: { kind: 'fault', from: 'node-1:1' } },
        { kind: 'close', address: 'node-1:1' },
      ])
    }
    expect(mesh.hashes().size).toBe(1)
  })

  it.each([
    ['unknown_type', TYPE_OFFSET, 200],
    ['unknown_flags', FLAGS_OFFSET, 0b0010],
    ['unknown_version', VERSION_OFFSET, 200],
  ])('[UPG-33] reports a frame with an %s, and keeps the link', (reason, offset, value) => {
    const engine = engineWithMembers([], 65_536)
    const frame = encodeFrame({ type: 'ack', seq: 1, incarnation: 0 }, 1)
    const bytes = withValidHeader(changed(frame, offset, value))

    const effects = engine.step(0, { kind: 'frame', from: 'peer:1', bytes })
    expect(effects).toEqual([{ kind: 'event', event: { kind: 'ignored', from: 'peer:1', reason } }])
  })

  it('[UPG-33] handles a frame that has unknown fields at its end', () => {
    const engine = engineWithMembers([], 65_536)
    const ping: Message = { type: 'ping', seq: 7, targetHash: hashOfSelf(engine), hash: { low: 0, high: 0 } }
    const bytes = withValidHeader(Uint8Array.of(...encodeFrame(ping, 1), 1, 2, 3))

    const effects = engine.step(0, { kind: 'frame', from: 'peer:1', bytes })
    expect(sentMessages(effects)).toMatchObject([{ message: { type: 'ack', seq: 7 } }])
    expect(effects).toContainEqual({
      kind: 'event',
      event: { kind: 'ignored', from: 'peer:1', reason: 'unknown_fields' },
    })
  })

  it('ignores a frame from an unknown sender, and prompts the sender to join', () => {
    const engine = engineWithMembers([], 65_536)
    const row = { ...PEER, name: 'ghost', address: 'ghost:1' }
    const delta: Message = { type: 'delta', members: [row], pieces: [], wants: [], more: false }
    const effects = take(engine, delta, 1, 'stranger:1')
    expect(sentMessages(effects)).toMatchObject([{ to: 'stranger:1', message: { code: 'unknown_member' } }])
    expect(engine.members().map(({ name }) => name)).not.toContain('ghost')
  })

  it('does not forward a frame that has reached the hop limit, regardless of its TTL', () => {
    const engine = engineWithMembers(memberRows(10), 65_536)
    const event = { origin: 'peer', id: 'i', name: 'n', bytes: new Uint8Array(0) }
    const limited: Message = { type: 'limited-event', ...event, ttl: 255, hops: 255 }
    const effects = take(engine, limited, 1)
    expect(effects).toContainEqual(expect.objectContaining({ kind: 'event' }))
    expect(sentMessages(effects).filter(({ message }) => message.type === 'limited-event')).toEqual([])
    const rumor: Message = { type: 'rumor', arcEnd: 0, spread: true, hops: 255, members: [], pieces: [] }
    expect(sentMessages(take(engine, rumor, 2)).filter(({ message }) => message.type === 'rumor')).toEqual([])
  })
})

/** Returns the name hash that a ping must carry for this engine to respond. */
function hashOfSelf(engine: Engine): number {
  return hash32(engine.self.name)
}
