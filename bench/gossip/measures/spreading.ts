import { seededStream } from '../../../src/base/rng.ts'
import type { ClusterWorld } from '../../../src/lab/simulator/cluster/cluster-world.ts'
import { type Spread, spreadOf } from '../../../src/lab/simulator/cluster/run/watches.ts'
import { type ClusterKind, settledCluster } from './settled-cluster.ts'

/** How long the idle mesh is watched, to take its frames off the result. */
const IDLE_SAMPLE_MS = 10_000
const GAP_MS = 20
const LAST_CHANCE_MS = 30_000
const BYTES = new TextEncoder().encode('Hello, cluster!')

export interface BroadcastFigures {
  /** Until the last live node had it. */
  readonly ms: Spread
  /** (node, broadcast) pairs that never came, and that came twice. */
  readonly missed: number
  readonly doubled: number
  /** Beyond those of the idle mesh in the same time. */
  readonly framesPerNode: number
}

/** Broadcasts from one node after the other. */
export function broadcastReach(
  kind: ClusterKind,
  seed: number,
  broadcasts: number,
  gapMs = GAP_MS,
): BroadcastFigures {
  const world = settledCluster(kind, seed)
  const idlePerMs = idleFramesPerMs(world)
  const sentMs = new Map<string, number>()
  const lastMs = new Map<string, number>()
  const seen = new Set<string>()
  let doubled = 0
  world.onEvent((node, event) => {
    if (event.kind !== 'broadcast') return
    const at = `${event.name} ${node.name}`
    if (seen.has(at)) doubled++
    seen.add(at)
    lastMs.set(event.name, world.nowMs)
  })
  const beganMs = world.nowMs
  const framesBefore = world.frames()
  for (let index = 0; index < broadcasts; index++) {
    const name = `b${index}`
    sentMs.set(name, world.nowMs)
    world.node(index % kind.nodes).command({ kind: 'broadcast', id: name, name, bytes: BYTES })
    world.play(gapMs)
  }
  // The origin knows what it has sent.
  const expected = broadcasts * (kind.nodes - 1)
  world.playUntil(() => seen.size >= expected, LAST_CHANCE_MS, 100)
  const extraFrames = world.frames() - framesBefore - idlePerMs * (world.nowMs - beganMs)
  const samples = [...sentMs].map(([name, ms]) => (lastMs.get(name) ?? Number.POSITIVE_INFINITY) - ms)
  return {
    ms: spreadOf(samples),
    missed: expected - seen.size,
    doubled,
    framesPerNode: extraFrames / broadcasts / kind.nodes,
  }
}

const VALUE = new Uint8Array(32)
const UPDATE_LIMIT_MS = 10_000
/** So that a change meets the rounds of the others at any phase. */
const PAUSE_MS = 1500

export interface UpdateFigures {
  readonly ms: Spread
  /** Frames per node and update beyond those of the idle mesh in the same time. */
  readonly framesPerNode: number
}

/** How long one changed key takes to be at all nodes. */
export function updateTime(kind: ClusterKind, seed: number, updates: number): UpdateFigures {
  const world = settledCluster(kind, seed)
  const random = seededStream(seed, 'updates')
  const idlePerMs = idleFramesPerMs(world)
  const samples: number[] = []
  let extraFrames = 0
  for (let update = 0; update < updates; update++) {
    world.play(PAUSE_MS * random.next())
    const writer = world.node(Math.floor(random.next() * world.nodes.length))
    const key = `key-${update}`
    const lacking = new Set(world.live.filter((node) => node !== writer))
    const beganMs = world.nowMs
    const framesBefore = world.frames()
    const stop = world.onEvent((node, event) => {
      if (event.kind === 'entry' && event.entry.key === key && lacking.delete(node) && lacking.size === 0)
        samples.push(world.nowMs - beganMs)
    })
    writer.command({ kind: 'set', key, type: 0, bytes: VALUE })
    if (!world.playUntil(() => lacking.size === 0, UPDATE_LIMIT_MS, kind.config.timing.probeIntervalMs))
      throw new Error(`seed ${seed}: ${lacking.size} nodes lack ${key} after ${UPDATE_LIMIT_MS} ms`)
    stop()
    // Frames that the update caused may still be on their way, or the reconciliation of some.
    world.play(PAUSE_MS)
    extraFrames += world.frames() - framesBefore - idlePerMs * (world.nowMs - beganMs)
  }
  return { ms: spreadOf(samples), framesPerNode: extraFrames / updates / world.nodes.length }
}

function idleFramesPerMs(world: ClusterWorld): number {
  const before = world.frames()
  world.play(IDLE_SAMPLE_MS)
  return (world.frames() - before) / IDLE_SAMPLE_MS
}

const VALUE_BYTES = 32
const BULK_LIMIT_MS = 60_000
const STEP_MS = 10

export interface BulkFigures {
  readonly ms: number
  readonly megabytes: number
}

/** How long many keys of one writer take to be at all nodes, and what that sends in all, idle rounds included. */
export function bulkTime(kind: ClusterKind, seed: number, keys: number): BulkFigures {
  const world = settledCluster(kind, seed)
  const lacking = new Map(world.nodes.slice(1).map((node) => [node, keys]))
  const beganMs = world.nowMs
  const bytesBefore = world.bytes()
  let doneMs = Number.NaN
  world.onEvent((node, event) => {
    if (event.kind !== 'entry') return
    const left = (lacking.get(node) ?? 0) - 1
    if (left > 0) lacking.set(node, left)
    else lacking.delete(node)
    if (lacking.size === 0) doneMs = world.nowMs - beganMs
  })
  const writer = world.node(0)
  for (let key = 0; key < keys; key++) {
    const bytes = new Uint8Array(VALUE_BYTES).fill(key)
    writer.command({ kind: 'set', key: `key-${key}`, type: 0, bytes })
  }
  if (!world.playUntil(() => lacking.size === 0, BULK_LIMIT_MS, STEP_MS))
    throw new Error(`seed ${seed}: ${lacking.size} nodes lack keys after ${BULK_LIMIT_MS} ms`)
  return { ms: doneMs, megabytes: (world.bytes() - bytesBefore) / 1e6 }
}

/** What TCP and IPv4 add to a frame that travels alone. */
const TCP_IP_HEADER_BYTES = 40

export interface IdleFigures {
  /** Whole frames: our header, checksum and body. */
  readonly bytesPerSecondAndNode: number
  /** The same with a TCP/IP header for each frame. */
  readonly withTcpIp: number
  readonly framesPerSecondAndNode: number
}

/** What a mesh sends in which nothing happens. */
export function idleTraffic(kind: ClusterKind, seed: number, seconds: number): IdleFigures {
  const world = settledCluster(kind, seed)
  const [frames, bytes] = [world.frames(), world.bytes()]
  world.play(seconds * 1000)
  const per = (amount: number) => amount / seconds / kind.nodes
  const framesPerSecondAndNode = per(world.frames() - frames)
  const bytesPerSecondAndNode = per(world.bytes() - bytes)
  return {
    bytesPerSecondAndNode,
    framesPerSecondAndNode,
    withTcpIp: bytesPerSecondAndNode + framesPerSecondAndNode * TCP_IP_HEADER_BYTES,
  }
}
