import { integerBelow } from '#src/base/rng.ts'
import type { NodeProgram } from '#src/lab/maelstrom/node/node-port.ts'
import { type NetworkOptions, VirtualNetwork } from './virtual-network.ts'

export interface HealingRun extends NetworkOptions {
  readonly rate: number
  readonly beforeMs: number
  readonly cutMs: number
  readonly cut: (network: VirtualNetwork) => void
  /** The load either stops when the partition starts or continues until after it heals. */
  readonly load?: 'goes on' | 'one value in the cut'
}

const STEP_MS = 20
const LIMIT_MS = 10_000

/** Returns how long after healing it takes for every node to have all previously accepted values. */
export function healingMs(program: NodeProgram, run: HealingRun): number {
  const network = new VirtualNetwork(program, run)
  const accepted: number[] = []
  const publish = (node: string) => {
    const message = accepted.length
    accepted.push(message)
    network.request(node, { type: 'broadcast', message })
  }
  let isLoaded = true
  const operate = () => {
    if (!isLoaded) return
    publish(network.names[integerBelow(network.random, network.names.length)] ?? '')
    network.after(network.random.next() * (2000 / run.rate), operate)
  }
  operate()
  network.runFor(run.beforeMs)
  run.cut(network)
  if (run.load === 'one value in the cut') {
    isLoaded = false
    network.runFor(run.cutMs / 2)
    publish(network.names[0] ?? '')
    network.runFor(run.cutMs / 2)
  } else {
    network.runFor(run.cutMs)
  }
  network.heal()
  const expected = [...accepted]
  for (let afterMs = 0; afterMs <= LIMIT_MS; afterMs += STEP_MS) {
    if (network.names.every((node) => hasAll(network, node, expected))) return afterMs
    network.runFor(STEP_MS)
  }
  return Infinity
}

function hasAll(network: VirtualNetwork, node: string, expected: readonly number[]): boolean {
  const seen = new Set(network.call(node, { type: 'read' })['messages'] as number[])
  return expected.every((value) => seen.has(value))
}

export const CUTS = {
  'one node': (network: VirtualNetwork) => network.isolate(network.names[0] ?? ''),
  halves: (network: VirtualNetwork) =>
    network.partition(
      network.names.filter((_, index) => index % 2 === 0),
      network.names.filter((_, index) => index % 2 === 1),
    ),
  'two blocks': (network: VirtualNetwork) => {
    const middle = network.names.length >> 1
    network.partition(network.names.slice(0, middle), network.names.slice(middle))
  },
  /** Each node can reach a different majority. */
  'majorities ring': (network: VirtualNetwork) => {
    const { names } = network
    const reach = Math.ceil((names.length - 1) / 4)
    names.forEach((name, position) => {
      const apart = names.filter((_, other) => {
        const gap = Math.abs(position - other)
        return Math.min(gap, names.length - gap) > reach
      })
      network.partition([name], apart)
    })
  },
} as const
