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
 * The result of a run. Plain data: its JSON is the same on every machine for the same options and seed. A message is one send.
 * The run ends when every live node has every broadcast; messages still in flight are counted.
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
  return {
    seed,
    nodes,
    fanout,
    strategy,
    topology,
    latency,
    drop,
    intervalMs,
    /** At some moment every live node had every broadcast. */
    converged: convergedTick !== null,
    /** From the first broadcast's start to that moment; null: it never came. */
    convergenceMs: convergedTick === null ? null : convergedTick / TICKS_PER_MS,
    endedMs: endedTick / TICKS_PER_MS,
    /** Nodes that live at the end, and those of them that have every broadcast. */
    live: cells.live,
    reached,
    /** Length of a round: the mean latency if nodes relay at once, else `intervalMs`. */
    roundMs: roundTicks / TICKS_PER_MS,
    /** Rounds until convergence; null: it never came. */
    rounds: convergedTick === null ? null : Math.ceil(convergedTick / roundTicks),
    predicted: predict(settings, Math.max(1, Math.round((intervalMs * TICKS_PER_MS) / roundTicks))),
    /** Delivered and dropped, and the sum of `messagesByRound`. */
    totalMessages: total,
    deliveredMessages: total - network.dropped,
    /** Lost on the way, by chance or at a cut. */
    droppedMessages: network.dropped,
    /** The receiver was down on arrival; in none of the other counts. */
    undeliverable: network.undeliverable,
    /** Made by the network; in none of the other counts. */
    networkCopies: network.copies,
    /** Arrivals at nodes that already had the content. */
    duplicates: network.duplicates,
    bytes: network.bytes,
    messagesByType: byType(network),
    ...byRound(cells, network, arrivals),
    /** Over all first arrivals. */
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
    /** Of new ids that a Bloom filter was asked about, how many it took for known; null without Bloom filters. */
    bloom:
      settings.dedup === 'bloom'
        ? { asked: arrivals.requestCount, falsePositives: arrivals.falsePositives }
        : null,
    broadcasts: listBroadcasts(settings, cells),
    broadcastsLeftOut: Math.max(0, cells.broadcasts - MAX_BROADCASTS_REPORTED),
  }
}

export type NodeContent = Readonly<Record<string, unknown>>

/** The id of a broadcast, and the key that it sets. */
export function messageName(broadcast: number): string {
  return `message-${broadcast}`
}

/** The content of broadcasts without writes. */
export function plainContent(broadcasts: readonly number[]): NodeContent {
  return Object.fromEntries(broadcasts.map((broadcast) => [messageName(broadcast), true]))
}

/**
 * What the first live nodes hold, by key: each at most `keys` keys, and all together `MAX_KEYS_REPORTED`. A broadcast sets the
 * key of its own name, unless the run has writes.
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

/** Names are built once: comparisons make many runs. */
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
 * By round of sending, of arrival; index 0 is round 1. What arrives just when a round ends belongs to it. All three have the
 * same length.
 */
function byRound(cells: Cells, network: Network, arrivals: Arrivals) {
  const length = Math.max(
    network.sentByRound.length,
    network.duplicatesByRound.length,
    arrivals.reachedByRound.length,
  )
  let reached = arrivals.atStart
  return {
    messagesByRound: network.sentByRound.toArray(length),
    duplicatesByRound: network.duplicatesByRound.toArray(length),
    /** Nodes that had been reached by the end of each round, on average over the broadcasts; never falls. */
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
      /** null: its origin was down. */
      startMs: started === NEVER ? null : started / TICKS_PER_MS,
      /** Live nodes that have it at the end. */
      reached: cells.holders[id] ?? 0,
      /** From its start until every live node had it; null: never. */
      convergenceMs: converged === NEVER ? null : (converged - started) / TICKS_PER_MS,
    }
  })
}
