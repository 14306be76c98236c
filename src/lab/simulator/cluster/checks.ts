import type { MeshEvent } from '../../../mesh/engine/port.ts'
import type { Violation } from '../world/trace.ts'
import type { SimNode } from './sim-node.ts'

/** The invariants that the mesh must maintain under random faults. */
export type MeshRule =
  | 'all hashes are equal'
  | 'every node sees exactly the live members'
  | "every node has each owner's keys"
  | 'values never regress'
  | 'queues stay within their limits'
  | 'valid frames are decoded'
  | 'no member is displaced'
  | 'no member is rejected'
  | 'a rejection of an earlier generation is ignored'
  | 'no broadcast is lost'
  | 'no broadcast is delivered twice'
  | 'every delivered broadcast was sent'

/**
 * Whether all nodes have converged on the correct state. The check is cheap, because one hash covers all members and
 * keys.
 */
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

/**
 * Returns violations if the nodes' state hashes differ, or if a node's member list differs from the set of live nodes.
 */
export function unsettledMembers(live: readonly SimNode[]): Violation<MeshRule>[] {
  const hashes = new Set(live.map(({ engine }) => `${engine.status().hash.low} ${engine.status().hash.high}`))
  const violations: Violation<MeshRule>[] =
    hashes.size > 1 ? [{ rule: 'all hashes are equal', detail: `${hashes.size}` }] : []
  return [...violations, ...live.flatMap((node) => memberViolations(node, live))]
}

function memberViolations({ name, engine }: SimNode, live: readonly SimNode[]): Violation<MeshRule>[] {
  const rule = 'every node sees exactly the live members'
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
  return seen === expected ? [] : [{ rule, detail: `${name} sees ${seen}, expected ${expected}` }]
}

interface Known {
  /** The members discovered during the current gossip round. They are added to `connectedMs` when the round ends. */
  readonly met: Set<string>
  readonly connectedMs: Map<string, number>
}

/**
 * Tracks when each process first synchronized with each member. After that time, the process must receive every
 * broadcast that the member sends.
 */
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
