import { seededStream } from '../../../src/base/rng.ts'
import type { ClusterWorld } from '../../../src/lab/simulator/cluster/cluster-world.ts'
import { type Spread, summarizeSpread } from '../../../src/lab/simulator/cluster/run/watches.ts'
import { type ClusterSetup, settledCluster } from './settled-cluster.ts'

/** How long idle traffic is sampled, so that it can be subtracted from the result. */
const IDLE_SAMPLE_MS = 10_000
const GAP_MS = 20
const DELIVERY_TIMEOUT_MS = 30_000
const BYTES = new TextEncoder().encode('Hello, cluster!')

export interface BroadcastResult {
  /** The time until the last live node received a broadcast. */
  readonly ms: Spread
  /** The number of deliveries that never happened. */
  readonly missed: number
  readonly duplicates: number
  /** Excludes idle traffic. */
  readonly framesPerNode: number
}

/** Sends broadcasts from each node in turn. */
export function broadcastReach(
  kind: ClusterSetup,
  seed: number,
  broadcasts: number,
  gapMs = GAP_MS,
): BroadcastResult {
  const world = settledCluster(kind, seed)
  const idlePerMs = idleFramesPerMs(world)
  const sentMs = new Map<string, number>()
  const lastMs = new Map<string, number>()
  const seen = new Set<string>()
  let duplicates = 0
  world.onEvent((node, event) => {
    if (event.kind !== 'broadcast') return
    const at = `${event.name} ${node.name}`
    if (seen.has(at)) duplicates++
    seen.add(at)
    lastMs.set(event.name, world.nowMs)
  })
  const startMs = world.nowMs
  const framesBefore = world.frames()
  for (let index = 0; index < broadcasts; index++) {
    const name = `b${index}`
    sentMs.set(name, world.nowMs)
    world.node(index % kind.nodes).command({ kind: 'broadcast', id: name, name, bytes: BYTES })
    world.play(gapMs)
  }
  // The sender does not receive its own broadcast.
  const expected = broadcasts * (kind.nodes - 1)
  world.playUntil(() => seen.size >= expected, DELIVERY_TIMEOUT_MS, 100)
  const extraFrames = world.frames() - framesBefore - idlePerMs * (world.nowMs - startMs)
  const samples = [...sentMs].map(([name, ms]) => (lastMs.get(name) ?? Number.POSITIVE_INFINITY) - ms)
  return {
    ms: summarizeSpread(samples),
    missed: expected - seen.size,
    duplicates,
    framesPerNode: extraFrames / broadcasts / kind.nodes,
  }
}

const VALUE = new Uint8Array(32)
const UPDATE_TIMEOUT_MS = 10_000
/** The pause between updates varies, so that they fall at different points in a gossip round. */
const PAUSE_MS = 1500

export interface UpdateResult {
  readonly ms: Spread
  /** Frames per node for each update, excluding idle traffic. */
  readonly framesPerNode: number
}

/** Measures the time until one changed key reaches all nodes. */
export function updateTime(kind: ClusterSetup, seed: number, updates: number): UpdateResult {
  const world = settledCluster(kind, seed)
  const random = seededStream(seed, 'updates')
  const idlePerMs = idleFramesPerMs(world)
  const samples: number[] = []
  let extraFrames = 0
  for (let update = 0; update < updates; update++) {
    world.play(PAUSE_MS * random.next())
    const writer = world.node(Math.floor(random.next() * world.nodes.length))
    const key = `key-${update}`
    const pending = new Set(world.live.filter((node) => node !== writer))
    const startMs = world.nowMs
    const framesBefore = world.frames()
    const stop = world.onEvent((node, event) => {
      if (event.kind === 'entry' && event.entry.key === key && pending.delete(node) && pending.size === 0)
        samples.push(world.nowMs - startMs)
    })
    writer.command({ kind: 'set', key, type: 0, bytes: VALUE })
    if (!world.playUntil(() => pending.size === 0, UPDATE_TIMEOUT_MS, kind.config.timing.probeIntervalMs))
      throw new Error(`seed ${seed}: ${pending.size} nodes lack ${key} after ${UPDATE_TIMEOUT_MS} ms`)
    stop()
    // Frames that the update caused may still be in flight.
    world.play(PAUSE_MS)
    extraFrames += world.frames() - framesBefore - idlePerMs * (world.nowMs - startMs)
  }
  return { ms: summarizeSpread(samples), framesPerNode: extraFrames / updates / world.nodes.length }
}

function idleFramesPerMs(world: ClusterWorld): number {
  const before = world.frames()
  world.play(IDLE_SAMPLE_MS)
  return (world.frames() - before) / IDLE_SAMPLE_MS
}

const VALUE_BYTES = 32
const BULK_TIMEOUT_MS = 60_000
const STEP_MS = 10

export interface BulkResult {
  readonly ms: number
  readonly megabytes: number
}

/** Measures the time and the total traffic needed for many keys from one writer to reach all nodes. */
export function bulkTime(kind: ClusterSetup, seed: number, keys: number): BulkResult {
  const world = settledCluster(kind, seed)
  const pending = new Map(world.nodes.slice(1).map((node) => [node, keys]))
  const startMs = world.nowMs
  const bytesBefore = world.bytes()
  let doneMs = Number.NaN
  world.onEvent((node, event) => {
    if (event.kind !== 'entry') return
    const left = (pending.get(node) ?? 0) - 1
    if (left > 0) pending.set(node, left)
    else pending.delete(node)
    if (pending.size === 0) doneMs = world.nowMs - startMs
  })
  const writer = world.node(0)
  for (let key = 0; key < keys; key++) {
    const bytes = new Uint8Array(VALUE_BYTES).fill(key)
    writer.command({ kind: 'set', key: `key-${key}`, type: 0, bytes })
  }
  if (!world.playUntil(() => pending.size === 0, BULK_TIMEOUT_MS, STEP_MS))
    throw new Error(`seed ${seed}: ${pending.size} nodes lack keys after ${BULK_TIMEOUT_MS} ms`)
  return { ms: doneMs, megabytes: (world.bytes() - bytesBefore) / 1e6 }
}

/** The TCP and IPv4 overhead of a frame that is sent in its own packet. */
const TCP_IP_HEADER_BYTES = 40

export interface IdleResult {
  /** Includes each frame's header, checksum and body. */
  readonly bytesPerSecondAndNode: number
  /** Also includes a TCP/IP header for each frame. */
  readonly withTcpIp: number
  readonly framesPerSecondAndNode: number
}

/** Measures the traffic of an idle mesh. */
export function idleTraffic(kind: ClusterSetup, seed: number, seconds: number): IdleResult {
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
