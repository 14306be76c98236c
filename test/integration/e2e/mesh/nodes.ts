import { afterEach } from '@jest/globals'
import type { NodeEnvironment } from '#src/mesh/sdk/create-node.ts'
import { type GossipNode, type NodeOptions, createNode } from '#src/mesh/sdk/index.ts'

/** Creates real nodes on loopback ports and closes them after each test. */
export function nodes(): {
  start: (
    name: string,
    options?: Partial<NodeOptions>,
    overrides?: Partial<NodeEnvironment>,
  ) => Promise<GossipNode>
  mesh: (...names: string[]) => Promise<GossipNode[]>
} {
  const open: GossipNode[] = []
  afterEach(async () => {
    await Promise.all(open.splice(0).map((node) => node.close()))
  })
  const start = async (
    name: string,
    options: Partial<NodeOptions> = {},
    overrides?: Partial<NodeEnvironment>,
  ) => {
    const node = await createNode({ name, ...options }, overrides)
    open.push(node)
    return node
  }
  const mesh = async (...names: string[]) => {
    const all = await Promise.all(names.map((name) => start(name)))
    const [first, ...others] = all
    for (const node of others) await node.join([first?.address ?? ''])
    await Promise.all(all.map((node) => until(node, () => live(node) === all.length)))
    // Wait for the nodes to converge, so that no join traffic is still in flight.
    if (all.length > 1) await Promise.all(all.map(agreed))
    return all
  }
  return { start, mesh }
}

export function live(node: GossipNode): number {
  return node.members().filter(({ status }) => status === 'alive').length
}

/** Resolves when the predicate returns true. The predicate is checked after every event. */
export function until(node: GossipNode, predicate: () => boolean): Promise<void> {
  return new Promise((resolve) => {
    const check = () => {
      if (!predicate()) return
      off()
      resolve()
    }
    const off = node.onEvent(check)
    check()
  })
}

export function agreed(node: GossipNode): Promise<void> {
  return new Promise((resolve) => {
    const off = node.on('round', ({ mismatch }) => {
      if (mismatch) return
      off()
      resolve()
    })
  })
}

/** Returns the item at the index, or throws if there is none. */
export function nth<T>(items: readonly T[], index: number): T {
  const item = items[index]
  if (item === undefined) throw new Error(`there is no item ${index}`)
  return item
}

export function nextEvent(node: GossipNode, kind: Parameters<GossipNode['on']>[0]): Promise<unknown> {
  return new Promise((resolve) => {
    const off = node.on(kind, (event) => {
      off()
      resolve(event)
    })
  })
}
