import { integerBelow, type RandomStream, seededStream } from '../../../base/rng.ts'
import type { EngineConfig } from '../../../mesh/engine/config.ts'
import type { MeshEvent } from '../../../mesh/engine/port.ts'
import { Engine } from '../../../mesh/engine/engine.ts'
import { CHECKSUM_OFFSET, readUint32 } from '../../../mesh/wire/frame.ts'
import { type LinkQuality, Links } from '../world/links.ts'
import { Scheduler } from '../world/scheduler.ts'
import { Tally, type Trace } from '../world/trace.ts'
import { clockMs, drawClock, SimNode } from './sim-node.ts'

/** The fractions of frames that are duplicated or corrupted in transit. */
export interface FrameFaults {
  readonly duplicateShare: number
  readonly corruptShare: number
}

export const NO_FRAME_FAULTS: FrameFaults = { duplicateShare: 0, corruptShare: 0 }

export interface ClusterOptions {
  readonly seed: number
  readonly nodes: number
  readonly config: EngineConfig
  readonly links?: LinkQuality
  /** The run is aborted after this many frames, so that a message storm cannot run forever. */
  readonly maxFrames?: number
  readonly reportsDown?: boolean
  readonly driftShare?: number
}

export interface Start {
  /** Defaults to a generation higher than any used so far. */
  readonly generation?: number
  readonly config?: EngineConfig
}

/** A perfect network: no delay and no loss. */
export const NO_DELAY: LinkQuality = { fastestMs: 0, slowestMs: 0, lossShare: 0, heldUpShare: 0, heldUpMs: 0 }

/** The faults that affect individual frames. The report uses these names. */
export const FRAME_FAULTS = [
  'frame lost',
  'frame blocked',
  'frame delayed',
  'frame duplicated',
  'frame corrupted',
] as const

export type Listener = (node: SimNode, event: MeshEvent, nowMs: number) => void
/** Called whenever a frame is sent. `arrives` is true if at least one intact copy will be delivered. */
export type FrameListener = (from: SimNode, to: string, bytes: Uint8Array, arrives: boolean) => void

/** A mesh of real engines on virtual time and a virtual network. A seed determines the whole run. */
export class ClusterWorld {
  readonly scheduler = new Scheduler()
  readonly links: Links
  frameFaults = NO_FRAME_FAULTS
  readonly nodes: SimNode[] = []
  readonly injectedFaults = new Tally()
  trace: Trace | undefined
  onFrame: FrameListener | undefined
  onStart: ((node: SimNode) => void) | undefined
  readonly #byAddress = new Map<string, SimNode>()
  readonly #options: ClusterOptions
  readonly #listeners = new Set<Listener>()
  readonly #wireRandom: RandomStream
  /** The `name/generation` of every process that has started. */
  readonly #started = new Set<string>()
  #generation = 1
  #transmitCount = 0

  constructor(options: ClusterOptions) {
    this.#options = options
    this.links = new Links(seededStream(options.seed, 'links'), options.links ?? NO_DELAY)
    this.#wireRandom = seededStream(options.seed, 'wire')
    for (let index = 0; index < options.nodes; index++) this.start(`node-${index}`)
  }

  get nowMs(): number {
    return this.scheduler.nowMs
  }

  get live(): SimNode[] {
    return this.nodes.filter((node) => node.isAlive)
  }

  /** Returns a function that removes the listener. */
  onEvent(listener: Listener): () => void {
    this.#listeners.add(listener)
    return () => void this.#listeners.delete(listener)
  }

  /** Starts a process. Kills any process that is already running at the address. */
  start(name: string, address = `${name}:1`, { generation, config }: Start = {}): SimNode {
    const { seed, driftShare = 0 } = this.#options
    this.#byAddress.get(address)?.kill()
    const clock = drawClock(seed, address, driftShare)
    const fresh = generation ?? this.#generation
    this.#generation = Math.max(this.#generation, fresh + 1)
    this.#started.add(`${name}/${fresh}`)
    const engine = new Engine(
      config ?? this.#options.config,
      { name, address, generation: fresh },
      seededStream(seed, `${name}/${fresh}`),
      clockMs(clock, this.nowMs),
    )
    const node = new SimNode(name, address, fresh, engine, {
      scheduler: this.scheduler,
      clock,
      send: (from, to, bytes) => this.#transmit(from, to, bytes),
      onEvent: (from, event) => {
        this.trace?.add(from.name, event.kind)
        for (const listener of this.#listeners) listener(from, event, this.nowMs)
      },
    })
    const index = this.nodes.findIndex((other) => other.address === address)
    if (index >= 0) this.nodes[index] = node
    else this.nodes.push(node)
    this.#byAddress.set(address, node)
    this.onStart?.(node)
    return node
  }

  /** Returns the highest unused generation below the process's own, which a fault can restart the node with. */
  findStaleGeneration({ name, generation }: SimNode): number | undefined {
    for (let stale = generation - 1; stale > 0; stale--)
      if (!this.#started.has(`${name}/${stale}`)) return stale
    return undefined
  }

  node(index: number): SimNode {
    const node = this.nodes[index]
    if (!node) throw new Error(`node ${index} does not exist`)
    return node
  }

  /** Returns the most recent process at the address, whether it is alive or dead. */
  at(address: string): SimNode | undefined {
    return this.#byAddress.get(address)
  }

  /**
   * Joins all nodes to the mesh within `withinMs`, using the first node as the seed. Then runs for another `settleMs`.
   */
  form(withinMs: number, settleMs: number): void {
    this.joinAll(withinMs)
    this.play(withinMs + settleMs)
  }

  /** Schedules every node to join through the first node, at a random time within `withinMs`. */
  joinAll(withinMs: number): void {
    const random = seededStream(this.#options.seed, 'form')
    const [seed, ...others] = this.nodes
    if (!seed) return
    for (const node of others) {
      this.scheduler.after(random.next() * withinMs, () =>
        node.command({ kind: 'join', addresses: [seed.address] }),
      )
    }
  }

  play(ms: number): void {
    this.scheduler.playUntil(this.nowMs + ms)
  }

  /** Runs until `done` returns true, polling every `stepMs`. Returns false if `limitMs` elapses first. */
  playUntil(done: () => boolean, limitMs: number, stepMs: number): boolean {
    const endMs = this.nowMs + limitMs
    while (!done()) {
      if (this.nowMs >= endMs) return false
      this.play(stepMs)
    }
    return true
  }

  frames(): number {
    return this.nodes.reduce((sum, node) => sum + node.framesSent, 0)
  }

  bytes(): number {
    return this.nodes.reduce((sum, node) => sum + node.bytesSent, 0)
  }

  #arrive(from: SimNode, to: string, bytes: Uint8Array): void {
    const target = this.#byAddress.get(to)
    if (target?.isAlive) target.receive(from.address, bytes)
    else if (this.#options.reportsDown) from.unreachable(to)
  }

  #transmit(from: SimNode, to: string, bytes: Uint8Array): void {
    this.trace?.add(from.name, `${to} ${readUint32(bytes, CHECKSUM_OFFSET)}`)
    if (++this.#transmitCount > (this.#options.maxFrames ?? Number.POSITIVE_INFINITY))
      throw new Error(
        `seed ${this.#options.seed}: exceeded ${this.#options.maxFrames} frames after ${this.nowMs} ms`,
      )
    const copies = drawCopies(bytes, this.frameFaults, this.#wireRandom)
    if (copies.length > 1) this.injectedFaults.add('frame duplicated')
    let arrives = false
    for (const copy of copies) {
      if (copy !== bytes) this.injectedFaults.add('frame corrupted')
      const travelMs = this.links.travelMs(from.address, to)
      if (travelMs === undefined) {
        this.injectedFaults.add(this.links.isBlocked(from.address, to) ? 'frame blocked' : 'frame lost')
        continue
      }
      if (travelMs > this.links.quality.slowestMs) this.injectedFaults.add('frame delayed')
      arrives ||= copy === bytes
      this.scheduler.after(travelMs, () => this.#arrive(from, to, copy))
    }
    this.onFrame?.(from, to, bytes, arrives)
  }
}

/** Duplicates and corrupts frames in transit. */
function drawCopies(bytes: Uint8Array, faults: FrameFaults, random: RandomStream): Uint8Array[] {
  const { duplicateShare, corruptShare } = faults
  if (duplicateShare === 0 && corruptShare === 0) return [bytes]
  const count = random.next() < duplicateShare ? 2 : 1
  return Array.from({ length: count }, () => (random.next() < corruptShare ? corrupt(bytes, random) : bytes))
}

/** Returns a truncated copy, or a copy with a few random bytes changed. */
function corrupt(bytes: Uint8Array, random: RandomStream): Uint8Array {
  if (random.next() < 1 / 4) return bytes.slice(0, integerBelow(random, bytes.length))
  const wrong = bytes.slice()
  const changes = 1 + integerBelow(random, 4)
  for (let change = 0; change < changes; change++) {
    const at = integerBelow(random, wrong.length)
    wrong[at] = (wrong[at] ?? 0) ^ (1 + integerBelow(random, 255))
  }
  return wrong
}
