import { describe, expect, it } from '@jest/globals'
import { seededStream } from '#src/base/rng.ts'
import { presetConfig } from '#src/mesh/engine/config.ts'
import { Engine } from '#src/mesh/engine/engine.ts'
import { encodeFrame } from '#src/mesh/wire/frame.ts'
import type { MemberRow } from '#src/mesh/wire/messages.ts'
import { sentMessages, ObservedMesh } from './observed-mesh.ts'

const CONFIG = presetConfig('local')

function engine(name: string, generation = 1): Engine {
  return new Engine(CONFIG, { name, address: `${name}:1`, generation }, seededStream(1, name), 0)
}

const STRANGER: MemberRow = {
  name: 'stranger',
  address: 'stranger:1',
  generation: 1,
  incarnation: 0,
  status: 'alive',
}

function join(row: MemberRow, cluster = 'gamemesh', oldestVersion = 1, newestVersion = 1): Uint8Array {
  return encodeFrame({ type: 'join', cluster, row, oldestVersion, newestVersion, seedAddress: 'seed:1' }, 1)
}

/** Returns the address of every join request that the node sends before `untilMs`, including retries. */
function joinsSent(node: Engine, untilMs: number): string[] {
  const contacted: string[] = []
  for (let nowMs = node.nextWakeMs(); nowMs <= untilMs; nowMs = node.nextWakeMs()) {
    const sent = sentMessages(node.step(nowMs, { kind: 'wake' }))
    contacted.push(...sent.filter(({ message }) => message.type === 'join').map(({ to }) => to))
  }
  return contacted
}

describe('joining', () => {
  it('[MESH-1] lets a new node and all members discover each other through a single member', () => {
    const mesh = ObservedMesh.formed({ nodes: 8 })
    const newcomer = mesh.world.start('newcomer')
    newcomer.command({ kind: 'join', addresses: [mesh.node(3).address] })
    mesh.world.play(1_000)
    expect(mesh.eventsOf('join-accepted', newcomer)).toEqual([
      { kind: 'join-accepted', address: 'node-3:1', by: 'node-3' },
    ])
    expect(mesh.sizes()).toEqual(new Set([9]))
    expect(mesh.changes(mesh.node(0))).toEqual(['joined newcomer'])
  })

  it('[MESH-2] fails with a reason for a node from another cluster', () => {
    const [response] = sentMessages(
      engine('seed').step(0, { kind: 'frame', from: 'stranger:1', bytes: join(STRANGER, 'elsewhere') }),
    )
    expect(response).toMatchObject({ to: 'stranger:1', message: { code: 'other_cluster' } })
  })

  it('[MESH-2] fails without a common protocol version, and the error lists both version ranges', () => {
    const [response] = sentMessages(
      engine('seed').step(0, { kind: 'frame', from: 'stranger:1', bytes: join(STRANGER, 'gamemesh', 7, 9) }),
    )
    expect(response?.message).toMatchObject({
      code: 'no_common_version',
      detail: expect.stringMatching(/versions 1 to 1, .* 7 to 9/),
    })
  })

  it('[MESH-2] fails if a live member has the same name, and that member is not affected', () => {
    const mesh = ObservedMesh.formed({ nodes: 4 })
    const rival = mesh.world.start('node-2', 'rival:1')
    rival.command({ kind: 'join', addresses: ['node-0:1'] })
    mesh.world.play(3_000)
    expect(mesh.eventsOf('join-rejected', rival)).toMatchObject([{ code: 'name_taken' }])
    expect(mesh.eventsOf('displaced')).toEqual([])
    expect(mesh.node(0).engine.members()).toContainEqual(expect.objectContaining({ address: 'node-2:1' }))
  })

  it('[MESH-15] succeeds with a higher generation, even from another address, if the member with that name does not respond', () => {
    const mesh = ObservedMesh.formed({ nodes: 4 })
    mesh.node(2).kill()
    const successor = mesh.world.start('node-2', 'heir:1')
    successor.command({ kind: 'join', addresses: ['node-0:1'] })
    mesh.world.play(2_000)
    expect(mesh.eventsOf('join-accepted', successor)).toHaveLength(1)
    for (const { engine: at } of mesh.world.live)
      expect(at.members()).toContainEqual(
        expect.objectContaining({ name: 'node-2', address: 'heir:1', status: 'alive' }),
      )
  })

  it('fails with an outdated generation, and the rejection includes the known generation', () => {
    const mesh = ObservedMesh.formed({ nodes: 3 })
    const known = mesh.node(2).generation
    mesh.node(2).kill()
    const behind = mesh.world.start('node-2', 'node-2:1', { generation: known - 1 })
    behind.command({ kind: 'join', addresses: ['node-0:1'] })
    mesh.world.play(1_000)
    expect(mesh.eventsOf('join-rejected', behind)).toMatchObject([
      { code: 'generation_behind', knownGeneration: known },
    ])
  })

  it('[MESH-1] needs only one of two seeds, and retries an unreachable seed with backoff', () => {
    const mesh = new ObservedMesh({ nodes: 2 })
    const newcomer = mesh.node(1)
    const attemptsMs: number[] = []
    newcomer.command({ kind: 'join', addresses: ['nobody:1', 'node-0:1'] })
    mesh.world.play(1_000)
    expect(mesh.sizes()).toEqual(new Set([2]))
    mesh.world.onFrame = (_from, to) => {
      if (to === 'nobody:1') attemptsMs.push(mesh.world.nowMs)
    }
    mesh.world.play(60_000)
    const pauses = attemptsMs.slice(1).map((ms, index) => ms - (attemptsMs[index] ?? 0))
    expect(pauses.every((pause, index) => pause >= (pauses[index - 1] ?? 0) - 100)).toBe(true)
    expect(pauses.at(-1)).toBeCloseTo(10_000, -3)
  })

  it('[MESH-1] succeeds automatically when the seed starts later', () => {
    const mesh = new ObservedMesh({ nodes: 1 })
    mesh.node(0).command({ kind: 'join', addresses: ['late:1'] })
    mesh.world.play(5_000)
    expect(mesh.eventsOf('join-accepted')).toEqual([])
    mesh.world.start('late')
    mesh.world.play(10_000)
    expect(mesh.eventsOf('join-accepted')).toHaveLength(1)
    expect(mesh.sizes()).toEqual(new Set([2]))
  })

  it('[MESH-1] succeeds through a leaving seed only after the seed restarts', () => {
    const mesh = new ObservedMesh({ nodes: 2 })
    const seed = mesh.node(0)
    seed.command({ kind: 'leave' })
    mesh.node(1).command({ kind: 'join', addresses: [seed.address] })
    mesh.world.play(300)
    seed.kill()
    expect(mesh.eventsOf('join-accepted')).toEqual([])
    mesh.world.start('node-0')
    mesh.world.play(10_000)
    expect(mesh.eventsOf('join-accepted')).toHaveLength(1)
    expect(mesh.sizes()).toEqual(new Set([2]))
  })

  it('ignores a rejection meant for an earlier generation', () => {
    const node = engine('node', 5)
    node.step(0, { kind: 'join', addresses: ['seed:1'] })
    const detail = 'started with a higher generation before'
    const rejected = {
      type: 'join-rejected',
      code: 'generation_behind',
      detail,
      seedAddress: 'seed:1',
    } as const
    const late = encodeFrame({ ...rejected, knownGeneration: 5 }, 1)
    expect(
      node.step(1, { kind: 'frame', from: 'seed:1', bytes: late }).filter(({ kind }) => kind === 'event'),
    ).toEqual([])
    const real = encodeFrame({ ...rejected, knownGeneration: 6 }, 1)
    expect(node.step(2, { kind: 'frame', from: 'seed:1', bytes: real })).toContainEqual(
      expect.objectContaining({ event: expect.objectContaining({ kind: 'join-rejected' }) }),
    )
  })

  it('[MESH-1] lets a seed that restarts with no state rediscover the mesh from its former peers', () => {
    const mesh = ObservedMesh.formed({ nodes: 6 })
    mesh.set(mesh.node(3), 'kept', 'yes')
    mesh.world.play(500)
    const seed = mesh.world.start('node-0', 'node-0:1')
    mesh.world.play(5_000)
    expect(seed.engine.liveCount()).toBe(6)
    expect(mesh.value(seed, 'node-3', 'kept')).toBe('yes')
    expect(mesh.hashes().size).toBe(1)
  })

  it('[MESH-1] keeps the mesh connected when both seeds restart at the same time', () => {
    const mesh = ObservedMesh.formed({ nodes: 6 })
    const seeds = ['node-0', 'node-1'].map((name) => mesh.world.start(name))
    for (const seed of seeds) seed.command({ kind: 'join', addresses: ['node-0:1', 'node-1:1'] })
    mesh.world.play(10_000)
    expect(mesh.sizes()).toEqual(new Set([6]))
    expect(mesh.hashes().size).toBe(1)
  })

  it('does not resume after a node has left', () => {
    const node = engine('node')
    node.step(0, { kind: 'leave' })
    const unknown = {
      type: 'join-rejected',
      code: 'unknown_member',
      knownGeneration: 0,
      detail: '',
      seedAddress: '',
    } as const
    const effects = node.step(1, { kind: 'frame', from: 'peer:1', bytes: encodeFrame(unknown, 1) })
    expect(sentMessages(effects)).toEqual([])
    expect(sentMessages(node.step(2, { kind: 'join', addresses: ['peer:1'] }))).toEqual([])
  })

  it('works if the seed advertises a different address than the one dialed', () => {
    const node = engine('node', 6)
    node.step(0, { kind: 'join', addresses: ['seed.example:1'] })
    const row = { ...STRANGER, name: 'seed', address: '10.0.0.1:1' }
    const accepted = {
      type: 'join-accepted',
      row,
      version: 1,
      seedAddress: 'seed.example:1',
      members: [],
    } as const
    const effects = node.step(1, { kind: 'frame', from: row.address, bytes: encodeFrame(accepted, 1) })
    expect(effects).toContainEqual({
      kind: 'event',
      event: { kind: 'join-accepted', address: 'seed.example:1', by: 'seed' },
    })
    expect(joinsSent(node, 60_000)).toEqual([])
  })

  it('stops contacting seeds after `stop-joining`', () => {
    const node = engine('node', 6)
    node.step(0, { kind: 'join', addresses: ['a:1', 'b:1'] })
    node.step(1, { kind: 'stop-joining', addresses: ['a:1'] })
    expect(new Set(joinsSent(node, 60_000))).toEqual(new Set(['b:1']))
  })
})
