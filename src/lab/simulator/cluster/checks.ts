import type { MeshEvent } from '../../../mesh/engine/port.ts'
import type { Violation } from '../world/trace.ts'
import type { SimNode } from './sim-node.ts'

/** Whether all nodes know the same, and it is right. Cheap, since a hash covers every live member and its keys. */
export function isSettled(live: readonly SimNode[]): boolean {
  const [first] = live
  if (!first) return true
  const { low, high } = first.engine.status().hash
  const hashesMatch = live.every(({ engine }) => {
    const hash = engine.status().hash
    return hash.low === low && hash.high === high && engine.liveCount() === live.length
  })
  return hashesMatch && memberViolations(first, live).length === 0
}

/** Nodes that do not see exactly the live members, or that differ in what they know. */
export function unsettledMembers(live: readonly SimNode[]): Violation[] {
  const hashes = new Set(live.map(({ engine }) => `${engine.status().hash.low} ${engine.status().hash.high}`))
  const violations = hashes.size > 1 ? [{ rule: 'all hashes are equal', detail: `${hashes.size}` }] : []
  return [...violations, ...live.flatMap((node) => memberViolations(node, live))]
}

function memberViolations({ name, engine }: SimNode, live: readonly SimNode[]): Violation[] {
  const rule = 'everyone sees who is alive'
  const seen = engine
    .members()
    .filter(({ status }) => status === 'alive' || status === 'suspect')
    .map((row) => `${row.name}/${row.generation}/${row.status}`)
    .sort()
    .join(' ')
  const expected = live
    .map((node) => `${node.name}/${node.generation}/alive`)
    .sort()
    .join(' ')
  return seen === expected ? [] : [{ rule, detail: `${name} sees ${seen}, alive are ${expected}` }]
}

interface Known {
  /** Members that were met, and when the first exchange after that ended. */
  readonly met: Set<string>
  readonly connectedMs: Map<string, number>
}

/** When each process had its first exchange with each member. From then on it must receive everything from it. */
export class Connections {
  readonly #known = new Map<SimNode, Known>()

  see(node: SimNode, event: MeshEvent, nowMs: number): void {
    if (event.kind === 'member' && event.change === 'joined') this.#of(node).met.add(event.member.name)
    if (event.kind !== 'round') return
    const { met, connectedMs } = this.#of(node)
    if (met.size === 0) return
    for (const name of met) if (!connectedMs.has(name)) connectedMs.set(name, nowMs)
    met.clear()
  }

  sinceMs(node: SimNode, to: string): number | undefined {
    return this.#known.get(node)?.connectedMs.get(to)
  }

  #of(node: SimNode): Known {
    const known = this.#known.get(node) ?? { met: new Set(), connectedMs: new Map() }
    this.#known.set(node, known)
    return known
  }
}
