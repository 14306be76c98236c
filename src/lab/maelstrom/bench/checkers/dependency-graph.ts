export type EdgeKind = 'ww' | 'wr' | 'rw' | 'realtime'

interface Edge {
  readonly to: number
  readonly kind: EdgeKind
}

/**
 * A directed graph of numbered operations. An edge means that one operation must precede another. The edge's kind is
 * the type of dependency.
 */
export class DependencyGraph {
  readonly #edges: Edge[][]

  constructor(size: number) {
    this.#edges = Array.from({ length: size }, () => [])
  }

  /** The number of edges, excluding `realtime` edges. */
  get dataEdgeCount(): number {
    return this.#edges.flat().filter(({ kind }) => kind !== 'realtime').length
  }

  add(from: number, to: number, kind: EdgeKind): void {
    const edges = this.#edges[from]
    if (!edges || from === to || edges.some((edge) => edge.to === to && edge.kind === kind)) return
    edges.push({ to, kind })
  }

  #edgesOf(from: number, kinds: readonly EdgeKind[]): readonly Edge[] {
    return (this.#edges[from] ?? []).filter(({ kind }) => kinds.includes(kind))
  }

  /**
   * Returns the strongly connected components that contain a matching cycle. A matching cycle starts with an edge of
   * type `kind` and continues along edges whose types are in `closing`. The components are computed from the edge types
   * in `all`.
   */
  cyclesThrough(kind: EdgeKind, closing: readonly EdgeKind[], all = closing): number[][] {
    return this.cycles(all).filter((group) => {
      const members = new Set(group)
      return group.some((from) =>
        this.#edgesOf(from, [kind]).some(
          ({ to }) => members.has(to) && this.#reaches(to, from, closing, members),
        ),
      )
    })
  }

  #reaches(from: number, to: number, kinds: readonly EdgeKind[], group: ReadonlySet<number>): boolean {
    const seen = new Set([from])
    // Iterating over a set also visits the elements that are added in the meantime.
    for (const at of seen) {
      if (at === to) return true
      for (const edge of this.#edgesOf(at, kinds)) if (group.has(edge.to)) seen.add(edge.to)
    }
    return false
  }

  /**
   * Returns the strongly connected components that have more than one node. Uses an iterative version of Tarjan's
   * algorithm.
   */
  cycles(kinds: readonly EdgeKind[]): number[][] {
    const size = this.#edges.length
    const index = new Int32Array(size).fill(-1)
    const low = new Int32Array(size)
    const onStack = new Uint8Array(size)
    const stack: number[] = []
    const groups: number[][] = []
    let next = 0
    const enter = (node: number) => {
      index[node] = next
      low[node] = next
      next += 1
      stack.push(node)
      onStack[node] = 1
      return { node, edges: this.#edgesOf(node, kinds), at: 0 }
    }
    const leave = (node: number) => {
      if (low[node] !== index[node]) return
      const group = stack.splice(stack.lastIndexOf(node))
      for (const member of group) onStack[member] = 0
      if (group.length > 1) groups.push(group.toSorted((a, b) => a - b))
    }
    for (let root = 0; root < size; root++) {
      if (index[root] !== -1) continue
      const path = [enter(root)]
      for (let frame = path.at(-1); frame; frame = path.at(-1)) {
        const edge = frame.edges[frame.at]
        frame.at += 1
        const { node } = frame
        if (!edge) {
          path.pop()
          leave(node)
          const parent = path.at(-1)
          if (parent) low[parent.node] = Math.min(low[parent.node] ?? 0, low[node] ?? 0)
        } else if (index[edge.to] === -1) path.push(enter(edge.to))
        else if (onStack[edge.to] === 1) low[node] = Math.min(low[node] ?? 0, index[edge.to] ?? 0)
      }
    }
    return groups
  }
}
