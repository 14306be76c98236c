import { describe, expect, it } from '@jest/globals'
import { seededStream } from '#src/base/rng.ts'
import { HybridClock, msToNanos } from '#src/mesh/crdt/hlc.ts'
import { createNode } from '#src/mesh/sdk/create-node.ts'
import type { GossipNode } from '#src/mesh/sdk/gossip-node.ts'
import { MemoryHub } from '#src/mesh/transport/memory.ts'
import { DEFAULT_STATE_OPTIONS } from '#src/mesh/state/options.ts'
import { PlayerBoard } from '#src/gossiper/player-board.ts'
import { type PlayerForm, lastWriterForm, siblingsForm } from '#src/gossiper/player-form.ts'
import { Scheduler } from '#src/lab/simulator/world/scheduler.ts'
import { keep, NOON } from '#support/backend/score-samples.ts'

const NOON_MS = 1_700_000_000_000
const TOO_FAR_MS = 120_000
const SETTLE_MS = 5_000
const DEAD_MS = 20_000

interface Gossiper<V> {
  readonly node: GossipNode
  readonly board: PlayerBoard<V>
  readonly update: (id: string, score: bigint) => void
  readonly skipped: readonly string[]
  readonly mergedAges: readonly bigint[]
  /** While `isCut` is true, this node's outgoing frames are dropped. */
  readonly link: { isCut: boolean }
}

/** Creates gossipers that are connected by a mesh and run on virtual time. */
function createMesh<V>(defaultForm: PlayerForm<V>, maxBytes = DEFAULT_STATE_OPTIONS.limits.maxBytes) {
  const state = { ...DEFAULT_STATE_OPTIONS, limits: { ...DEFAULT_STATE_OPTIONS.limits, maxBytes } }
  const scheduler = new Scheduler()
  const hub = new MemoryHub((run) => void scheduler.after(1, run))
  const timers = {
    monotonicNowMs: () => scheduler.nowMs,
    arm: (ms: number, fire: () => void) => scheduler.after(ms, fire),
  }
  const play = (ms: number) => scheduler.runUntil(scheduler.nowMs + ms)
  const add = async (name: string, skewMs = 0, form = defaultForm): Promise<Gossiper<V>> => {
    const wallMs = () => NOON_MS + scheduler.nowMs + skewMs
    const wallNanos = () => msToNanos(wallMs())
    const clock = new HybridClock(msToNanos(60_000))
    const skipped: string[] = []
    const onSkipped = (why: string) => skipped.push(why)
    const board = new PlayerBoard({ actor: `${name}:${wallMs()}`, form, clock, onSkipped })
    const link = { isCut: false }
    const transport = hub.transport(`${name}:1`)
    const send = transport.send.bind(transport)
    transport.send = (to, frame, priority) => void (link.isCut || send(to, frame, priority))
    const environment = { transport, timers, wallMs, clock, random: seededStream(7, name) }
    const node = await createNode({ name, types: [form.type], engine: { state } }, environment)
    const mergedAges: bigint[] = []
    board.connect(node, wallNanos, (age) => mergedAges.push(age))
    node.join(['a:1'], { keepTrying: true }).catch(() => {})
    const update = (id: string, score: bigint) => void board.update(id, keep(score), wallNanos())
    return { node, board, update, link, skipped, mergedAges }
  }
  return { add, play }
}

/** Returns the owners that have at least one entry, according to this node. */
function writersAt({ node }: Gossiper<unknown>): Set<string> {
  const writers = new Set<string>()
  node.on('delta', ({ owner, isDeletion }) => void (isDeletion ? writers.delete(owner) : writers.add(owner)))
  return writers
}

describe('player boards on a mesh', () => {
  it('show writes from any node, and the last writer wins', async () => {
    const { add, play } = createMesh(lastWriterForm)
    const [a, b] = [await add('a'), await add('b')]
    a.update('x', 1n)
    await play(SETTLE_MS)
    expect(b.board.state('x')?.score).toBe(1n)
    b.update('x', 2n)
    b.update('y', 3n)
    await play(SETTLE_MS)
    expect(a.board.text()).toBe(b.board.text())
    expect(a.board.state('x')?.score).toBe(2n)
  })

  it("[GSP-2851] count a peer's update as a merge, but not their own", async () => {
    const { add, play } = createMesh(lastWriterForm)
    const [a, b] = [await add('a'), await add('b')]
    a.update('x', 1n)
    await play(SETTLE_MS)
    expect([a.mergedAges.length, b.mergedAges.length]).toEqual([0, 1])
  })

  it('[GSP-2] ignore a player with an invalid ID, which would make the whole state unreadable', async () => {
    const { add, play } = createMesh(lastWriterForm)
    const [a, b] = [await add('a'), await add('b')]
    for (const id of ['', 'line\nbreak', 'x'])
      a.node.update(`player/${id}`, lastWriterForm.type, () => ({ score: 1n, timestamp: 1n }))
    await play(SETTLE_MS)
    expect([...b.board.ids()]).toEqual(['x'])
    expect(b.skipped).toEqual([expect.stringContaining('""'), expect.stringContaining('"line\\nbreak"')])
  })

  it('[GSP-2841] reject an update that a full node cannot replicate', async () => {
    const { add, play } = createMesh(lastWriterForm, 300)
    const [a, b] = [await add('a'), await add('b')]
    const outcomes = ['x', 'y', 'z', 'x'].map((id) => a.board.update(id, keep(1n), NOON))
    expect(outcomes).toMatchObject([{ ok: true }, { ok: true }, { ok: false, code: 'full' }, { ok: true }])
    await play(SETTLE_MS)
    expect([...a.board.ids()]).toEqual(['x', 'y'])
    expect(b.board.text()).toBe(a.board.text())
  })

  it('[GSP-2841] replicate a saved player that did not fit, once there is room', async () => {
    const { add, play } = createMesh(lastWriterForm, 400)
    const [a, b] = [await add('a'), await add('b')]
    const saved = (metadata: object) => ({ score: 1, timestamp: 1, metadata })
    a.board.restore(JSON.stringify({ x: saved({ bio: 'x'.repeat(200) }), y: saved({}) }), NOON)
    await play(SETTLE_MS)
    expect([[...b.board.ids()], a.skipped]).toEqual([['x'], [expect.stringContaining('"y"')]])

    b.update('x', 2n)
    await play(SETTLE_MS)
    expect(b.board.state('y')?.score).toBe(1n)
  })

  it('[GSP-2841] reject an update after the node has left', async () => {
    const { add } = createMesh(lastWriterForm)
    const { node, board } = await add('a')
    void node.leave()
    expect(board.update('x', keep(1n), NOON)).toMatchObject({ ok: false, code: 'closed' })
    expect(board.size).toBe(0)
  })

  it('[GSP-18] skip and name a player that they cannot decode', async () => {
    const { add, play } = createMesh(lastWriterForm)
    const otherEncoding = {
      ...lastWriterForm.type,
      decode: () => ({ score: 1n, timestamp: 1n }),
      encode: () => Uint8Array.of(1),
    }
    const [a, b] = [await add('a'), await add('b', 0, { ...lastWriterForm, type: otherEncoding })]
    b.update('x', 1n)
    await play(SETTLE_MS)
    expect([a.board.size, a.skipped]).toEqual([0, [expect.stringContaining('"x"')]])
  })

  it('[GSP-18] stay readable after two writes that each claim to replace the other', async () => {
    const { add, play } = createMesh(siblingsForm)
    const [a, b] = [await add('a'), await add('b')]
    const state = { score: 1n, timestamp: 1n }
    const forge = ({ node }: Gossiper<unknown>, first: string, second: string) =>
      node.update('player/x', siblingsForm.type, () =>
        siblingsForm.write(siblingsForm.write(undefined, first, state), second, state),
      )
    forge(a, 'p', 'q')
    forge(b, 'q', 'p')
    await play(SETTLE_MS)
    expect(JSON.parse(a.board.text()).x.score).toBe(1)
    a.update('x', 2n)
    await play(SETTLE_MS)
    expect(a.board.state('x')?.score).toBe(2n)
  })

  it('share existing writes with a joining node, and converge on one entry owned by the last writer', async () => {
    const { add, play } = createMesh(lastWriterForm)
    const a = await add('a')
    const writers = writersAt(a)
    a.update('x', 1n)
    await play(SETTLE_MS)
    const b = await add('b')
    await play(SETTLE_MS)
    expect(b.board.state('x')?.score).toBe(1n)
    expect([...writers]).toEqual(['a'])
    b.update('x', 2n)
    await play(SETTLE_MS)
    expect([...writers]).toEqual(['b'])
  })

  it("keep a dead node's players and share them with new nodes", async () => {
    const { add, play } = createMesh(lastWriterForm)
    const [a, b] = [await add('a'), await add('b')]
    b.update('x', 1n)
    await play(SETTLE_MS)
    b.link.isCut = true
    await play(DEAD_MS)
    expect(a.node.stats().members.dead).toBe(1)
    const c = await add('c')
    await play(SETTLE_MS)
    expect(c.board.state('x')?.score).toBe(1n)
  })

  it('accept writes again from a node that was falsely declared dead', async () => {
    const { add, play } = createMesh(lastWriterForm)
    const [a, b] = [await add('a'), await add('b')]
    b.update('x', 1n)
    await play(SETTLE_MS)
    b.link.isCut = true
    await play(DEAD_MS)
    b.update('x', 2n)
    await play(SETTLE_MS)
    expect(a.board.state('x')?.score).toBe(1n)
    b.link.isCut = false
    await play(DEAD_MS)
    expect(a.board.state('x')?.score).toBe(2n)
  })

  it('defer writes with future timestamps until the local clock catches up', async () => {
    const { add, play } = createMesh(lastWriterForm)
    const [a, b] = [await add('a'), await add('b', TOO_FAR_MS)]
    b.update('x', 1n)
    await play(SETTLE_MS)
    expect(a.board.state('x')).toBeUndefined()
    expect(a.node.stats().early).toBe(1)
    a.update('x', 2n)
    await play(SETTLE_MS)
    expect(a.board.state('x')?.score).toBe(2n)
    expect(b.board.state('x')?.score).toBe(1n)
    await play(TOO_FAR_MS)
    expect(a.board.text()).toBe(b.board.text())
    expect(a.board.state('x')?.score).toBe(1n)
  })

  it('timestamp a write after all earlier writes, even if the local clock is behind', async () => {
    const { add, play } = createMesh(lastWriterForm)
    const [a, b] = [await add('a'), await add('b', 30_000)]
    b.update('x', 1n)
    await play(SETTLE_MS)
    a.update('x', 2n)
    await play(SETTLE_MS)
    expect(b.board.state('x')?.score).toBe(2n)
    expect(a.board.text()).toBe(b.board.text())
  })

  it('[PLY-7] keep concurrent writes as siblings until a later write replaces both', async () => {
    const { add, play } = createMesh(siblingsForm)
    const [a, b] = [await add('a'), await add('b')]
    await play(SETTLE_MS)
    a.update('x', 1n)
    b.update('x', 2n)
    await play(SETTLE_MS)
    expect(a.board.text()).toBe(b.board.text())
    expect(JSON.parse(a.board.text()).x.siblings).toHaveLength(1)
    a.update('x', 3n)
    await play(SETTLE_MS)
    expect(JSON.parse(b.board.text()).x).toMatchObject({ score: 3 })
    expect(JSON.parse(b.board.text()).x).not.toHaveProperty('siblings')
  })
})
