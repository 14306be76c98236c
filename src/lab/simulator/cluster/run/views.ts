import type { MemberChange, MeshEvent } from '../../../../mesh/engine/port.ts'
import type { ClusterWorld } from '../cluster-world.ts'
import type { SimNode } from '../sim-node.ts'

/**
 * Limits the total number of member rows in the report. A node's member table is omitted if it would exceed the limit.
 */
const MAX_VIEW_ROWS = 10_000

/**
 * Returns each node's member table. For a large cluster, the result includes only as many tables as fit in
 * `MAX_VIEW_ROWS`.
 */
export function collectViews(live: readonly SimNode[]) {
  const views = []
  let remaining = MAX_VIEW_ROWS
  for (const { name: observer, engine } of live) {
    const members = engine
      .members()
      .map(({ name, address, status, generation, incarnation }) => ({
        name,
        address,
        status,
        generation,
        incarnation,
      }))
      .toSorted((a, b) => (a.name < b.name ? -1 : 1))
    remaining -= members.length
    if (remaining < 0) break
    views.push({ observer, members })
  }
  return { views, viewsLeftOut: live.length - views.length }
}

/** The accuracy of all live nodes' member tables at one point in time. */
export type AccuracySample = ReturnType<typeof measureAccuracy>

/**
 * Compares each live node's member table with the actual cluster, and counts three kinds of error:
 * - `missing`: a live node is unknown or considered dead.
 * - `suspected`: a live node is suspected.
 * - `lingering`: a dead node is considered alive.
 */
export function measureAccuracy(world: ClusterWorld, atMs: number) {
  const { live } = world
  const truth = new Map<string, SimNode>()
  for (const node of live) truth.set(node.name, node)
  const names = new Set(world.nodes.map(({ name }) => name))
  const sample = { atMs, liveNodes: live.length, missing: 0, suspected: 0, lingering: 0 }
  const states = new Set<string>()
  for (const observer of live) {
    const { low, high } = observer.engine.status().hash
    states.add(`${low} ${high}`)
    const unseen = new Set(truth.keys())
    unseen.delete(observer.name)
    for (const { name, generation, status } of observer.engine.members()) {
      if (name === observer.name) continue
      const isConsideredLive = status === 'alive' || status === 'suspect'
      const isLive = truth.get(name)?.generation === generation
      if (!isConsideredLive) continue
      if (!isLive) {
        if (!truth.has(name)) sample.lingering += 1
        continue
      }
      unseen.delete(name)
      if (status === 'suspect') sample.suspected += 1
    }
    sample.missing += unseen.size
  }
  const pairs = live.length * (names.size - 1)
  const wrong = sample.missing + sample.suspected + sample.lingering
  // `states` counts the distinct state hashes, so 1 means that all nodes agree.
  return { ...sample, accuracy: pairs === 0 ? 1 : (pairs - wrong) / pairs, states: states.size }
}

/** The membership events that a node can observe. */
type NoticedKind = 'join' | 'suspect' | 'refute' | 'dead' | 'left' | 'restart' | 'forgotten' | 'displaced'
/** The events that the simulation injects. The timeline lists `world` as their observer. */
type FaultKind = 'start' | 'kill' | 'leave' | 'pause' | 'resume' | 'partition' | 'cut' | 'slow' | 'heal'
export type TimelineKind = NoticedKind | FaultKind

export interface TimelineEvent {
  readonly atMs: number
  /** The name of a node, or `world`. */
  readonly observer: string
  readonly kind: TimelineKind
  readonly subject: string
  /** The subject's incarnation number, as known to the observer. */
  readonly incarnation?: number
}

const KINDS: Readonly<Partial<Record<MemberChange, TimelineKind>>> = {
  joined: 'join',
  suspected: 'suspect',
  refuted: 'refute',
  died: 'dead',
  left: 'left',
  restarted: 'restart',
  forgotten: 'forgotten',
}

/** Converts an engine event to a timeline event. Returns undefined for events that the timeline omits. */
export function timelineEvent(observer: string, event: MeshEvent, atMs: number): TimelineEvent | undefined {
  if (event.kind === 'displaced') return { atMs, observer, kind: 'displaced', subject: observer }
  if (event.kind !== 'member' || event.member.name === observer) return undefined
  const kind = KINDS[event.change]
  const { name, incarnation } = event.member
  return kind && { atMs, observer, kind, subject: name, incarnation }
}
