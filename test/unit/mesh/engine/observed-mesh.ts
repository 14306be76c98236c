import { type EngineConfig, presetConfig } from '#src/mesh/engine/config.ts'
import type { Effect, MeshEvent } from '#src/mesh/engine/port.ts'
import { decodeFrame } from '#src/mesh/wire/frame.ts'
import type { Message } from '#src/mesh/wire/messages.ts'
import { ClusterWorld } from '#src/lab/simulator/cluster/cluster-world.ts'
import type { SimNode } from '#src/lab/simulator/cluster/sim-node.ts'
import type { LinkQuality } from '#src/lab/simulator/world/links.ts'

export interface MeshKind {
  readonly nodes: number
  readonly seed?: number
  readonly config?: Partial<EngineConfig>
  readonly links?: LinkQuality
}

export const FORM_MS = 3_000

type EventOf<Kind extends MeshEvent['kind']> = Extract<MeshEvent, { readonly kind: Kind }>

/** Runs a mesh of engines on virtual time and records the events that they emit. */
export class ObservedMesh {
  readonly world: ClusterWorld
  readonly seen: Array<{ readonly node: SimNode; readonly event: MeshEvent; readonly atMs: number }> = []

  constructor({ nodes, seed = 1, config, links }: MeshKind) {
    this.world = new ClusterWorld({
      seed,
      nodes,
      config: presetConfig('local', config),
      ...(links && { links }),
    })
    this.world.onEvent((node, event, atMs) => this.seen.push({ node, event, atMs }))
  }

  static formed(kind: MeshKind): ObservedMesh {
    const mesh = new ObservedMesh(kind)
    mesh.world.form(100, FORM_MS)
    mesh.seen.length = 0
    return mesh
  }

  node(index: number): SimNode {
    return this.world.node(index)
  }

  /** Blocks all frames between the two groups. */
  split(one: readonly SimNode[], other: readonly SimNode[]): void {
    for (const a of one)
      for (const b of other) {
        this.world.links.block(a.address, b.address)
        this.world.links.block(b.address, a.address)
      }
  }

  heal(one: readonly SimNode[], other: readonly SimNode[]): void {
    for (const a of one)
      for (const b of other) {
        this.world.links.unblock(a.address, b.address)
        this.world.links.unblock(b.address, a.address)
      }
  }

  /** Returns the recorded events of one kind, optionally for a single node. */
  eventsOf<Kind extends MeshEvent['kind']>(kind: Kind, node?: SimNode): Array<EventOf<Kind>> {
    return this.seen.flatMap(({ node: at, event }) =>
      (node === undefined || at === node) && isOf(event, kind) ? [event] : [],
    )
  }

  /** Returns the membership changes that a node saw, as `change name`, in order and without duplicates. */
  changes(node: SimNode): string[] {
    return [...new Set(this.eventsOf('member', node).map(({ change, member }) => `${change} ${member.name}`))]
  }

  hashes(): Set<string> {
    return new Set(this.world.live.map(({ engine }) => formatHash(engine.status().hash)))
  }

  /** Returns the distinct member counts that the live nodes report. The set has one item if they agree. */
  sizes(): Set<number> {
    return new Set(this.world.live.map(({ engine }) => engine.liveCount()))
  }

  value(node: SimNode, owner: string, key: string): string | undefined {
    const entry = node.engine.get(owner, key)
    return entry && new TextDecoder().decode(entry.bytes)
  }

  set(node: SimNode, key: string, value: string): void {
    node.command({ kind: 'set', key, type: 0, bytes: toBytes(value) })
  }
}

export function toBytes(text: string): Uint8Array {
  return new TextEncoder().encode(text)
}

export function formatHash({ low, high }: { readonly low: number; readonly high: number }): string {
  return `${high} ${low}`
}

/** Returns the messages in a list of effects, with their recipients. */
export function sentMessages(
  effects: readonly Effect[],
): Array<{ readonly to: string; readonly message: Message }> {
  return effects.flatMap((effect) => {
    if (effect.kind !== 'send') return []
    const decoded = decodeFrame(effect.bytes)
    return decoded.ok ? [{ to: effect.to, message: decoded.message }] : []
  })
}

function isOf<Kind extends MeshEvent['kind']>(event: MeshEvent, kind: Kind): event is EventOf<Kind> {
  return event.kind === kind
}
