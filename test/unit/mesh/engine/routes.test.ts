import { describe, expect, it } from '@jest/globals'
import { seededStream } from '#src/base/rng.ts'
import type { SimNode } from '#src/lab/simulator/cluster/sim-node.ts'
import { presetConfig } from '#src/mesh/engine/config.ts'
import { Engine } from '#src/mesh/engine/engine.ts'
import { decodeFrame, encodeFrame } from '#src/mesh/wire/frame.ts'
import type { JoinRejection, MemberStatus, Message } from '#src/mesh/wire/messages.ts'
import { ObservedMesh, sentMessages } from './observed-mesh.ts'

const CONFIG = presetConfig('local')
const { healIntervalMs } = CONFIG.timing
const DEAD_MEMORY_MS = 10_000
const MINUTE_MS = 60_000
const SEED = 'node-0:1'

/** Every node except the seed has a route to the seed. */
function meshWithRoutes(nodes: number): ObservedMesh {
  const timing = { ...CONFIG.timing, deadMemoryMs: DEAD_MEMORY_MS }
  const mesh = ObservedMesh.formed({ nodes, config: { timing } })
  for (const node of mesh.world.nodes.slice(1)) node.command({ kind: 'set-routes', addresses: [SEED] })
  return mesh
}

function leave({ world }: ObservedMesh, node: SimNode): void {
  node.command({ kind: 'leave' })
  world.play(CONFIG.leaveMs)
}

function stopSeed(mesh: ObservedMesh): void {
  leave(mesh, mesh.node(0))
  mesh.node(0).kill()
}

/** Runs the mesh, and returns the frames that were sent in that time. */
function framesDuring({ world }: ObservedMesh, ms: number) {
  const frames: Array<{ readonly to: string; readonly type: string; readonly atMs: number }> = []
  world.onFrame = (_from, to, bytes) => {
    const decoded = decodeFrame(bytes)
    if (decoded.ok) frames.push({ to, type: decoded.message.type, atMs: world.nowMs })
  }
  world.play(ms)
  world.onFrame = undefined
  return frames
}

describe('a seed that restarts cleanly', () => {
  it.each([
    ['its peers list it as left', 2_000, ['left node-0', 'restarted node-0']],
    ['its peers have forgotten it', 2 * DEAD_MEMORY_MS, ['left node-0', 'forgotten node-0', 'joined node-0']],
  ])('[MESH-2100, MESH-13] rejoins without a route of its own when %s', (_when, downMs, changes) => {
    const mesh = meshWithRoutes(4)
    mesh.set(mesh.node(3), 'kept', 'yes')
    stopSeed(mesh)
    mesh.world.play(downMs)
    const seed = mesh.world.start('node-0')
    mesh.world.play(2 * healIntervalMs)

    expect(mesh.sizes()).toEqual(new Set([4]))
    expect(mesh.value(seed, 'node-3', 'kept')).toBe('yes')
    expect(mesh.changes(mesh.node(1))).toEqual(changes)
  })
})

describe('a process that starts at the address of a route, with the name of a running node', () => {
  it('[MESH-2104] causes one warning, and does not displace that node', () => {
    const mesh = meshWithRoutes(2)
    stopSeed(mesh)
    const running = mesh.node(1)
    mesh.world.start(running.name, SEED, { generation: running.generation + 1 })
    mesh.seen.length = 0
    mesh.world.play(5 * healIntervalMs)
    expect(mesh.seen.map(({ event }) => event)).toMatchObject([
      { kind: 'route-rejected', code: 'name_taken' },
    ])
  })
})

describe('a route', () => {
  it('[MESH-2101] is retried on time even if the routes are set frequently', () => {
    const mesh = meshWithRoutes(2)
    stopSeed(mesh)
    mesh.world.start('node-0')
    for (let step = 0; step < 4; step++) {
      mesh.node(1).command({ kind: 'set-routes', addresses: [SEED] })
      mesh.world.play(healIntervalMs / 2)
    }
    expect(mesh.sizes()).toEqual(new Set([2]))
  })

  it('[MESH-2101] is not retried while it is a live member, or if it is the node itself', () => {
    const mesh = meshWithRoutes(2)
    mesh.node(0).command({ kind: 'set-routes', addresses: [SEED] })
    expect(framesDuring(mesh, 10 * healIntervalMs).filter(({ type }) => type === 'join')).toEqual([])
  })

  it('[MESH-2101] costs one frame per healing interval, with jitter, and no events once it is gone for good', () => {
    const mesh = meshWithRoutes(2)
    stopSeed(mesh)
    mesh.world.play(2 * DEAD_MEMORY_MS)
    mesh.seen.length = 0

    const frames = framesDuring(mesh, MINUTE_MS)
    const pauses = frames.slice(1).map(({ atMs }, index) => atMs - (frames[index]?.atMs ?? 0))
    expect(new Set(frames.map(({ type, to }) => `${type} ${to}`))).toEqual(new Set([`join ${SEED}`]))
    expect(frames.length).toBeCloseTo(MINUTE_MS / healIntervalMs, -1)
    expect(Math.max(...pauses) - Math.min(...pauses)).toBeGreaterThan(healIntervalMs / 4)
    expect(mesh.seen).toEqual([])
  })

  it('[MESH-2102] is not retried by a node that has left', () => {
    const mesh = meshWithRoutes(2)
    stopSeed(mesh)
    mesh.node(1).command({ kind: 'join', addresses: ['silent:1'] })
    leave(mesh, mesh.node(1))
    mesh.world.start('node-0')
    expect(framesDuring(mesh, 10 * healIntervalMs)).toEqual([])
  })

  it('[MESH-2102] does not pull back a node that has left but still runs', () => {
    const mesh = meshWithRoutes(2)
    leave(mesh, mesh.node(0))
    const frames = framesDuring(mesh, 2 * DEAD_MEMORY_MS)
    expect(frames).toContainEqual(expect.objectContaining({ type: 'join', to: SEED }))
    expect(frames.filter(({ type }) => type === 'join-accepted')).toEqual([])
    expect(mesh.changes(mesh.node(1))).toEqual(['left node-0', 'forgotten node-0'])
  })
})

describe('a route that is a DNS name', () => {
  const ROUTE = 'seed.example:1'
  const seedRow = (status: MemberStatus) =>
    ({ name: 'seed', address: '10.0.0.1:1', generation: 1, incarnation: 0, status }) as const
  const accepted: Message = {
    type: 'join-accepted',
    row: seedRow('alive'),
    version: 1,
    seedAddress: ROUTE,
    members: [],
  }

  const rejected = (code: JoinRejection, seedAddress = ROUTE): Message => ({
    type: 'join-rejected',
    code,
    knownGeneration: 2,
    detail: '',
    seedAddress,
  })

  function nodeWithRoute() {
    const self = { name: 'node', address: 'node:1', generation: 1 }
    const engine = new Engine(CONFIG, self, seededStream(1, 'node'), 0)
    let nowMs = 0
    engine.step(nowMs, { kind: 'set-routes', addresses: [ROUTE] })
    /** Delivers a message from the seed, and returns the kinds of the resulting events. */
    const receive = (message: Message) =>
      engine
        .step(nowMs, { kind: 'frame', from: '10.0.0.1:1', bytes: encodeFrame(message, 1) })
        .flatMap((effect) => (effect.kind === 'event' ? effect.event.kind : []))
    /** Runs for a few healing intervals, and returns the addresses that got a join. */
    const retried = () => {
      const addresses = new Set<string>()
      for (const untilMs = nowMs + 3 * healIntervalMs; nowMs < untilMs;) {
        nowMs = engine.nextWakeMs()
        for (const { to, message } of sentMessages(engine.step(nowMs, { kind: 'wake' }))) {
          if (message.type === 'join') addresses.add(to)
          if (message.type === 'ping') receive({ type: 'ack', seq: message.seq, incarnation: 0 })
        }
      }
      return [...addresses]
    }
    return { engine, receive, retried }
  }

  it('[MESH-2101] is retried only while the member behind it is not live', () => {
    const { receive, retried } = nodeWithRoute()
    expect(retried()).toEqual([ROUTE])
    receive(accepted)
    expect(retried()).toEqual([])
    receive({ type: 'delta', members: [seedRow('left')], pieces: [], wants: [], more: false })
    expect(retried()).toEqual([ROUTE])
  })

  it('[MESH-2101] reports a repeated rejection once, and is still retried', () => {
    const { receive, retried } = nodeWithRoute()
    const rejection = rejected('no_common_version')
    expect([receive(rejection), receive(rejection)]).toEqual([['route-rejected'], []])
    expect(retried()).toEqual([ROUTE])
  })

  it('[MESH-2104] only warns of a rejection, and does so again if the reason changes', () => {
    const { receive } = nodeWithRoute()
    for (const code of ['name_taken', 'generation_behind', 'other_cluster', 'bad_address'] as const)
      expect(receive(rejected(code))).toEqual(['route-rejected'])
  })

  it('[MESH-2101] reports the same rejection again if it has accepted the node in between', () => {
    const { receive } = nodeWithRoute()
    receive(rejected('other_cluster'))
    receive(accepted)
    expect(receive(rejected('other_cluster'))).toEqual(['route-rejected'])
  })

  it('[MESH-2101] fails a new join with a rejection that it has already reported', () => {
    const { engine, receive } = nodeWithRoute()
    receive(rejected('other_cluster'))
    engine.step(0, { kind: 'join', addresses: [ROUTE] })
    expect(receive(rejected('other_cluster'))).toEqual(['join-rejected'])
  })

  it('[MESH-2104] still displaces the node by rejecting a rejoin', () => {
    const { engine, receive } = nodeWithRoute()
    const bytes = encodeFrame(rejected('unknown_member', ''), 1)
    const [rejoin] = sentMessages(engine.step(0, { kind: 'frame', from: ROUTE, bytes }))
    if (rejoin?.message.type !== 'join') throw new Error('the node did not rejoin')
    expect(rejoin.to).toBe(ROUTE)
    expect(receive(rejected('name_taken', rejoin.message.seedAddress))).toEqual(['displaced'])
  })

  it('[MESH-2101] still leads to its member after the routes are set again', () => {
    const { engine, receive, retried } = nodeWithRoute()
    receive(accepted)
    engine.step(0, { kind: 'set-routes', addresses: [ROUTE, 'other:1'] })
    expect(retried()).toEqual(['other:1'])
  })

  it('[MESH-2101] does not become a route again by accepting the node after it was removed', () => {
    const { engine, receive, retried } = nodeWithRoute()
    engine.step(0, { kind: 'set-routes', addresses: ['other:1'] })
    receive(accepted)
    receive({ type: 'delta', members: [seedRow('left')], pieces: [], wants: [], more: false })
    expect(retried()).toEqual(['other:1'])
  })

  it('does not cancel a pending join when it accepts the node again', () => {
    const { engine, receive, retried } = nodeWithRoute()
    engine.step(0, { kind: 'join', addresses: ['other:1'] })
    receive({ ...accepted, members: [{ ...seedRow('alive'), name: 'other', address: 'other:1' }] })
    expect(retried()).toEqual(['other:1'])
  })
})
