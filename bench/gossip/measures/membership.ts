import { seededStream } from '../../../src/base/rng.ts'
import { ClusterWorld } from '../../../src/lab/simulator/cluster/cluster-world.ts'
import type { SimNode } from '../../../src/lab/simulator/cluster/sim-node.ts'
import { type Spread, spreadOf } from '../../../src/lab/simulator/cluster/run/watches.ts'
import { type ClusterKind, settledCluster } from './settled-cluster.ts'

const JOIN_LIMIT_MS = 60_000
const STEP_MS = 10

/** How long it takes until everyone sees everyone when all ask one seed node to join at the same moment. */
export function joinTime(kind: ClusterKind, seed: number): number {
  const world = new ClusterWorld({ seed, ...kind })
  world.play(1000)
  const beganMs = world.nowMs
  const [first, ...others] = world.nodes
  if (!first) return 0
  for (const node of others) node.command({ kind: 'join', addresses: [first.address] })
  const complete = () => world.nodes.every((node) => node.engine.liveCount() === kind.nodes)
  if (!world.playUntil(complete, JOIN_LIMIT_MS, STEP_MS))
    throw new Error(`seed ${seed}: not complete after ${JOIN_LIMIT_MS} ms`)
  return world.nowMs - beganMs
}

const DEATH_LIMIT_MS = 120_000
const PAUSE_MS = 2000
const BACK_MS = 30_000

/** How long the death of a node takes to be known to the last of the others. It is started again between two deaths. */
export function deathTime(kind: ClusterKind, seed: number, deaths: number): Spread {
  const world = settledCluster(kind, seed)
  const random = seededStream(seed, 'deaths')
  const samples: number[] = []
  for (let death = 0; death < deaths; death++) {
    world.play(PAUSE_MS * random.next())
    const index = Math.floor(random.next() * world.nodes.length)
    const victim = world.node(index)
    victim.kill()
    const beganMs = world.nowMs
    const unaware = new Set<SimNode>(world.live)
    const stop = world.onEvent((node, event) => {
      if (
        event.kind === 'member' &&
        event.change === 'died' &&
        event.member.name === victim.name &&
        unaware.delete(node) &&
        unaware.size === 0
      )
        samples.push(world.nowMs - beganMs)
    })
    if (!world.playUntil(() => unaware.size === 0, DEATH_LIMIT_MS, 100))
      throw new Error(
        `seed ${seed}: ${unaware.size} nodes do not know of the death of ${victim.name} after ${DEATH_LIMIT_MS} ms`,
      )
    stop()
    const back = world.start(victim.name, victim.address)
    const helper = world.node(index === 0 ? 1 : 0)
    back.command({ kind: 'join', addresses: [helper.address] })
    world.play(BACK_MS)
  }
  return spreadOf(samples)
}

/** How often, anywhere, a node was declared dead while nothing but the network was bad. */
export function falseDeaths(kind: ClusterKind, seed: number, seconds: number): number {
  const world = settledCluster(kind, seed)
  let deaths = 0
  world.onEvent((_node, event) => {
    if (event.kind === 'member' && event.change === 'died') deaths++
  })
  world.play(seconds * 1000)
  return deaths
}

export interface Stalls {
  /** Frozen: the process stands still. Mute: it runs, but reads and writes no frame. */
  readonly kind: 'frozen' | 'mute'
  readonly members: number
  readonly stalledMs: number
  readonly openMs: number
  readonly totalMs: number
}

/** How often, anywhere, a healthy member was declared dead while some others were stalled again and again. */
export function healthyDeclaredDead(kind: ClusterKind, seed: number, stalls: Stalls): number {
  const world = settledCluster(kind, seed)
  const slow = world.nodes.slice(-stalls.members)
  const healthy = new Set(world.nodes.slice(0, -stalls.members).map(({ name }) => name))
  let deaths = 0
  world.onEvent((_node, event) => {
    if (event.kind === 'member' && event.change === 'died' && healthy.has(event.member.name)) deaths++
  })
  const endMs = world.nowMs + stalls.totalMs
  while (world.nowMs < endMs) {
    for (const node of slow) {
      if (stalls.kind === 'mute') node.mute()
      else node.stall()
    }
    world.play(stalls.stalledMs)
    for (const node of slow) node.goOn()
    world.play(stalls.openMs)
  }
  return deaths
}
