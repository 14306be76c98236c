import type { Counter } from 'prom-client'
import { nanosToMs } from '../mesh/crdt/hlc.ts'
import type { GossipNode } from '../mesh/sdk/gossip-node.ts'
import type { MemberEventKind, MemberInfo } from '../mesh/sdk/node-event.ts'
import { lwwJson } from '../mesh/shared/value-types.ts'
import { createRegistry } from '../platform/metrics-registry.ts'

/** Only the peers with the highest phi are reported, to bound the number of label values. */
export const MAX_PHI_PEERS = 64
/** Deaths that are remembered, to detect false ones. */
const MAX_REMEMBERED_DEATHS = 4_096

const BUCKETS_SECONDS = [0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10]

/** An older value was not on its way all the time: this node joined late or was cut off. */
const MAX_CONVERGENCE_MS = 60_000

type MeasuredNode = Pick<GossipNode, 'name' | 'members' | 'phi' | 'stats' | 'get' | 'onEvent'>

type Registry = ReturnType<typeof createRegistry>
export type MeshMetrics = Pick<Registry, 'text'>

/** Creates the Prometheus metrics of a mesh node. Events are counted as they happen, states are read at each scrape. */
export function createMeshMetrics(node: MeasuredNode): MeshMetrics {
  const registry = createRegistry('gossip_', { node: node.name })
  const { counter, histogram } = registry
  const rounds = counter('rounds_total', 'Exchanges with a peer that are over.')
  const mismatches = counter(
    'digest_mismatches_total',
    'Exchanges that found the two nodes to know different things.',
  )
  const roundTrips = histogram(
    'round_trip_seconds',
    'Smoothed round trip to the peer of each exchange.',
    BUCKETS_SECONDS,
  )
  const deltas = counter('deltas_total', 'Changes of keys that have been applied.')
  const broadcasts = counter('broadcasts_received_total', 'Broadcasts of other nodes that have arrived.')
  const convergence = histogram(
    'convergence_seconds',
    "Age of what arrived, by its writer's clock against this one.",
    BUCKETS_SECONDS,
  )
  const overloads = counter('overloads_total', 'Times that a bound was reached, once per episode.', 'what')
  const stalls = counter('stalls_total', 'Times that this process stood still.')
  const faults = counter('faults_total', 'Frames that could not be read, and links that broke the rules.')
  const countMember = memberCounters(counter)
  node.onEvent((event) => {
    if ('member' in event) return event.member.isSelf ? undefined : countMember(event.kind, event.member)
    switch (event.kind) {
      case 'round':
        rounds.inc()
        if (event.mismatch) mismatches.inc()
        if (event.roundTripMs > 0) roundTrips.observe(event.roundTripMs / 1000)
        return
      case 'delta':
        return event.owner === node.name ? undefined : deltas.inc()
      case 'change': {
        const ageMs = valueAgeMs(node, event.key)
        return ageMs === undefined ? undefined : convergence.observe(ageMs / 1000)
      }
      case 'broadcast':
        return broadcasts.inc()
      case 'overload':
        return event.begins ? overloads.inc({ what: event.what }) : undefined
      case 'stalled':
        return stalls.inc()
      case 'fault':
        return faults.inc()
      default:
    }
  })
  registerScrapeMetrics(registry, node)
  return registry
}

/** The age of a value of another node, if its type holds the time of its write. */
function valueAgeMs(node: MeasuredNode, key: string): number | undefined {
  const stamp = node.get(key, lwwJson)?.stamp
  if (!stamp || stamp.node === node.name) return undefined
  const ageMs = Date.now() - nanosToMs(stamp.nanos)
  // Negative when this clock is behind the writer's.
  return ageMs < MAX_CONVERGENCE_MS ? Math.max(0, ageMs) : undefined
}

/** A death was false if the member comes back with the same generation. */
function memberCounters(counter: Registry['counter']): (kind: MemberEventKind, member: MemberInfo) => void {
  const countersByKind: Readonly<Partial<Record<MemberEventKind, Counter>>> = {
    join: counter('joins_total', 'Members that were seen to come.'),
    leave: counter('leaves_total', 'Members that have said that they leave.'),
    suspect: counter('suspicions_total', 'Members that became suspicious.'),
    alive: counter(
      'refutations_total',
      'Members that were suspicious or dead and have shown that they live.',
    ),
    dead: counter('deaths_total', 'Members that were declared dead.'),
    flapping: counter('flaps_total', 'Members that were suspicious again and again.'),
    restart: counter('restarts_total', 'Members that have restarted.'),
  }
  const falseDeaths = counter('false_deaths_total', 'Of the dead, those that had been alive all along.')
  const dead = new Map<string, number>()
  return (kind, { name, generation }) => {
    countersByKind[kind]?.inc()
    if (kind === 'dead') {
      if (dead.size < MAX_REMEMBERED_DEATHS) dead.set(name, generation)
    } else if (kind !== 'suspect' && kind !== 'flapping') {
      if (kind === 'alive' && dead.get(name) === generation) falseDeaths.inc()
      dead.delete(name)
    }
  }
}

function registerScrapeMetrics({ gauge, gauges, counters }: Registry, node: MeasuredNode): void {
  const transport = () => node.stats().transport
  const engine = () => node.stats().engine
  counters('messages_total', 'Frames of the mesh.', 'direction', () => [
    ['in', transport().framesIn],
    ['out', transport().framesOut],
  ])
  counters('bytes_total', 'Bytes on the links, hellos included.', 'direction', () => [
    ['in', transport().bytesIn],
    ['out', transport().bytesOut],
  ])
  counters('dropped_frames_total', 'Frames that were not carried.', 'reason', () =>
    Object.entries(transport().dropped),
  )
  counters('refused_links_total', 'Links that were not taken, or closed for a fault.', 'reason', () =>
    Object.entries(transport().refused),
  )
  gauges('members', 'Members in each state, this node included.', 'state', () => {
    const { suspect: suspicious, ...others } = node.stats().members
    return Object.entries({ ...others, suspicious })
  })
  gauges('phi', `How improbable the silence of a peer is; of the ${MAX_PHI_PEERS} highest.`, 'peer', () =>
    highestPhi(node),
  )
  gauge('links', 'Open links.', () => transport().links)
  gauge('queued_frames', 'Frames that wait for a link.', () => transport().queuedFrames)
  gauge(
    'waiting_writes',
    'Keys that wait to be changed.',
    () => engine().waitingWrites + node.stats().unwritten,
  )
  gauge('entries', 'Entries of all members held here.', () => engine().entries)
  gauge('entry_bytes', 'Their size.', () => engine().bytes)
  gauge(
    'updates_per_second',
    'Changes per second that the mesh takes from this node at present.',
    () => engine().updatesPerSecond,
  )
  gauge('local_health', 'How far this node doubts itself; 0 is well.', () => engine().localHealth)
}

function highestPhi(node: MeasuredNode): ReadonlyArray<readonly [peer: string, phi: number]> {
  const peers = node
    .members()
    .filter(({ isSelf, status }) => !isSelf && (status === 'alive' || status === 'suspect'))
  const phis = peers.map(({ name }) => [name, node.phi(name)] as const)
  return phis.toSorted(([, a], [, b]) => b - a).slice(0, MAX_PHI_PEERS)
}
