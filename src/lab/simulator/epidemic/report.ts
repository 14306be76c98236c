import { nodeName } from '../world/schedule.ts'
import type { Arrivals } from './arrivals.ts'
import { type Cells, NEVER } from './cells.ts'
import type { Population } from './faults.ts'
import { TYPE_OF_KIND } from './in-flight.ts'
import type { Network } from './network.ts'
import type { MessageType } from './observer.ts'
import { TICKS_PER_MS } from './options.ts'
import { predict } from './predict.ts'
import type { EpidemicSettings } from './settings.ts'

const MAX_BROADCASTS_REPORTED = 1000
export const MAX_KEYS_REPORTED = 1000

/**
 * The result of a run, as plain data. The same options and seed produce the same JSON on every machine. A run ends when
 * every live node has every broadcast. Message counts include the messages that were still in flight.
 */
export type EpidemicReport = ReturnType<typeof buildReport>

export function buildReport(
  settings: EpidemicSettings,
  { roundTicks, endedTick }: { readonly roundTicks: number; readonly endedTick: number },
  cells: Cells,
  network: Network,
  population: Population,
  arrivals: Arrivals,
) {
  const { seed, nodes, fanout, strategy, topology, latency, drop, intervalMs } = settings
  const convergedTick = cells.allConvergedAt === NEVER ? null : cells.allConvergedAt
  const reached = cells.complete()
  const total = network.total
  const intervalRounds = Math.max(1, Math.round((intervalMs * TICKS_PER_MS) / roundTicks))
  return {
    seed,
    nodes,
    fanout,
    strategy,
    topology,
    latency,
    drop,
    intervalMs,
    /** True if, at some point, every live node had every broadcast. */
    converged: convergedTick !== null,
    /** The time from the first broadcast to convergence, or null if the run did not converge. */
    convergenceMs: convergedTick === null ? null : convergedTick / TICKS_PER_MS,
    endedMs: endedTick / TICKS_PER_MS,
    /**
     * The number of live nodes at the end of the run. `reached` counts the live nodes that have received all
     * broadcasts.
     */
    live: cells.live,
    reached,
    /**
     * The round length. It equals the mean latency if nodes forward messages immediately, and `intervalMs` otherwise.
     */
    roundMs: roundTicks / TICKS_PER_MS,
    /** The number of rounds until convergence, or null if the run did not converge. */
    rounds: convergedTick === null ? null : Math.ceil(convergedTick / roundTicks),
    /** Null if no formula applies. None of them allows for a partition or a cut link. */
    predicted: network.connectivity.hasBeenLimited ? null : predict(settings, intervalRounds),
    /** Delivered plus dropped messages. Equals the sum of `messagesByRound`. */
    totalMessages: total,
    deliveredMessages: total - network.dropped,
    /** Messages lost to packet loss, a partition or a cut link. */
    droppedMessages: network.dropped,
    /** Messages whose receiver was down when they arrived. The other message counts exclude them. */
    undeliverable: network.undeliverable,
    /** Duplicates created by the network. The counts of sent messages exclude them. */
    networkCopies: network.copies,
    /** The number of messages whose content the receiver already had. */
    duplicates: network.duplicates,
    bytes: network.bytes,
    messagesByType: byType(network),
    ...byRound(cells, network, arrivals),
    /** The mean hop count, based on the first arrival at each node. */
    averageHops: cells.arrivals === 0 ? 0 : Math.round((1000 * cells.hopSum) / cells.arrivals) / 1000,
    maxHops: cells.maxHops,
    nodeStates: {
      informed: reached,
      missing: cells.live - reached,
      down: nodes - cells.live,
      ...listNodes(cells.live, cells.broadcasts, (node) => cells.up[node] === 1, messageContent(cells)),
    },
    leaves: population.leaves,
    joins: population.joins,
    /**
     * The number of Bloom filter lookups for new IDs, and how many of those were false positives. Null if the run uses
     * no Bloom filters.
     */
    bloom:
      settings.dedup === 'bloom'
        ? { lookups: arrivals.lookups, falsePositives: arrivals.falsePositives }
        : null,
    broadcasts: listBroadcasts(settings, cells),
    broadcastsLeftOut: Math.max(0, cells.broadcasts - MAX_BROADCASTS_REPORTED),
  }
}

export type NodeContent = Readonly<Record<string, unknown>>

/** Returns a broadcast's name. The broadcast sets the key with that name. */
export function messageName(broadcast: number): string {
  return `message-${broadcast}`
}

/** Returns the default payload of the broadcasts. A run uses this payload if it has no `--write` values. */
export function plainContent(broadcasts: readonly number[]): NodeContent {
  return Object.fromEntries(broadcasts.map((broadcast) => [messageName(broadcast), true]))
}

/**
 * Returns the key-value state of as many live nodes as fit in `MAX_KEYS_REPORTED` keys. `keys` is the maximum number of
 * keys per node.
 */
export function listNodes(
  live: number,
  keys: number,
  isUp: (node: number) => boolean,
  getContent: (node: number) => NodeContent,
) {
  const count = Math.min(live, Math.floor(MAX_KEYS_REPORTED / keys))
  const nodes: Record<string, NodeContent> = {}
  for (let node = 0, left = count; left > 0; node++) {
    if (!isUp(node)) continue
    nodes[nodeName(node)] = getContent(node)
    left -= 1
  }
  return { nodes, nodesLeftOut: live - count }
}

/**
 * Returns a function that lists a node's broadcasts. The names are built only once, because benchmarks create many
 * reports.
 */
function messageContent(cells: Cells): (node: number) => NodeContent {
  const names = Array.from({ length: Math.min(cells.broadcasts, MAX_KEYS_REPORTED) }, (_, id) =>
    messageName(id),
  )
  return (node) => {
    const known: Record<string, true> = {}
    for (const [broadcast, name] of names.entries()) if (cells.has(broadcast, node)) known[name] = true
    return known
  }
}

function byType(network: Network): Record<MessageType, number> {
  const counts = { ping: 0, ack: 0, update: 0, broadcast: 0 }
  for (const [kind, type] of TYPE_OF_KIND.entries()) {
    counts[type] += (network.sends[kind] ?? 0) - (network.unreceived[kind] ?? 0)
  }
  return counts
}

/**
 * Returns three arrays with one entry per round. Index 0 is round 1. A message counts toward the round in which it was
 * sent. Duplicates and coverage count toward the round of arrival.
 */
function byRound(cells: Cells, network: Network, arrivals: Arrivals) {
  // A run that sends nothing still has one round, in which only the origin has the message.
  const length = Math.max(
    1,
    network.sentByRound.length,
    network.duplicatesByRound.length,
    arrivals.reachedByRound.length,
  )
  let reached = arrivals.atStart
  return {
    messagesByRound: network.sentByRound.toArray(length),
    duplicatesByRound: network.duplicatesByRound.toArray(length),
    /** The cumulative number of informed nodes at the end of each round, averaged over the broadcasts. */
    coverageByRound: arrivals.reachedByRound.toArray(length).map((count) => {
      reached += count
      return reached / cells.broadcasts
    }),
  }
}

function listBroadcasts(settings: EpidemicSettings, cells: Cells) {
  const { origins } = settings
  return Array.from({ length: Math.min(cells.broadcasts, MAX_BROADCASTS_REPORTED) }, (_, id) => {
    const started = cells.startedAt[id] ?? NEVER
    const converged = cells.convergedAt[id] ?? NEVER
    return {
      id,
      origin: origins[id % origins.length] ?? 0,
      /** Null if the broadcast never started because its origin was down. */
      startMs: started === NEVER ? null : started / TICKS_PER_MS,
      /** The number of live nodes that have the broadcast at the end. */
      reached: cells.holders[id] ?? 0,
      /** The time until every live node had the broadcast, or null if that never happened. */
      convergenceMs: converged === NEVER ? null : (converged - started) / TICKS_PER_MS,
    }
  })
}
