/**
 * - push: passes new messages on at once to `fanout` others; then repeats to `repeatFanout` at each round, as a repair.
 * - pull: asks `fanout` others at each round what they have; they answer only with what is missing.
 * - push-pull: tells and asks at once.
 * - anti-entropy: the full exchange with one other every `antiEntropyMs`, and nothing else.
 * - rumour: repeats a hot message at each round until it has lost interest (`rumour`); anti-entropy behind it.
 * - infect-and-die: passes on once, then never again; anti-entropy behind it.
 * - relay-once: the same without any repair: what a walk through gossip usually shows, and never reaches everyone.
 * - broadcast: the origin sends to each of its links; no other node relays; anti-entropy behind it.
 * - flood: each node sends to all of its links.
 * - chain: node i sends to node i + 1.
 * - tree: eager along a tree with `fanout` children each, lazy announcements to a random other at each round.
 */
export const STRATEGIES = [
  'push',
  'pull',
  'push-pull',
  'anti-entropy',
  'rumour',
  'infect-and-die',
  'relay-once',
  'broadcast',
  'flood',
  'chain',
  'tree',
] as const
export type Strategy = (typeof STRATEGIES)[number]

/** Strategies that reach every live node despite losses, as long as the network is connected and time is left. */
export const PRODUCTION_STRATEGIES: readonly Strategy[] = ['push', 'pull', 'push-pull', 'rumour', 'tree']

/**
 * - random: each node chooses for itself.
 * - in-turn: all nodes send the same distance around the ring of nodes, drawn once per round. No real network can do this
 *   without a coordinator. It shows the least that repeating can cost: each node hears from exactly one other per round.
 */
export const REPEAT_TO = ['random', 'in-turn'] as const

export const TOPOLOGIES = [
  'full',
  'ring',
  'grid',
  'random-regular',
  'small-world',
  'scale-free',
  'two-regions',
] as const
export type Topology = (typeof TOPOLOGIES)[number]

export const LATENCIES = ['constant', 'uniform', 'exponential', 'log-normal', 'regions'] as const

/** One way. Each is drawn from a table of its quantiles, so also the unbounded ones have a greatest value. */
export type Latency =
  | { readonly kind: 'constant'; readonly ms: number }
  | { readonly kind: 'uniform'; readonly fromMs: number; readonly toMs: number }
  | { readonly kind: 'exponential'; readonly meanMs: number }
  | { readonly kind: 'log-normal'; readonly medianMs: number; readonly sigma: number }
  /** Measured between cloud regions (`regions.ts`); node i stands in region i modulo their number. */
  | { readonly kind: 'regions' }

export const RUMOR_FEEDBACKS = ['blind', 'feedback'] as const
export const RUMOR_STOPS = ['coin', 'counter'] as const

/** Demers et al., 1987, section 1.4. */
export interface Rumor {
  /** blind: every contact counts; feedback: only contacts with nodes that knew already. */
  readonly feedback: (typeof RUMOR_FEEDBACKS)[number]
  /** coin: each counted contact ends it with probability 1/k; counter: the k-th in a row does. */
  readonly stop: (typeof RUMOR_STOPS)[number]
  readonly k: number
}

export const DEDUPS = ['exact', 'bloom'] as const

/** Random live nodes leave; a joining node takes a free place and starts without state. */
export interface Churn {
  readonly leavesPerSecond: number
  readonly joinsPerSecond: number
}

/** From `fromMs` to `untilMs` nodes reach only their own group; nodes in no group form one more. */
export interface Partition {
  readonly fromMs: number
  readonly untilMs: number
  readonly groups: ReadonlyArray<ArrayLike<number>>
}

export interface Kill {
  readonly node: number
  readonly atMs: number
}

export const TICKS_PER_MS = 16

/**
 * The options of an epidemic run with their defaults; `settings.ts` has the limits. Nodes are numbered from 0. Times are
 * virtual milliseconds; the simulation counts them in ticks (`TICKS_PER_MS`), and a delay is at least one tick.
 */
export const DEFAULT_OPTIONS = {
  /** Any safe integer. The same options and seed give the same report, byte for byte, on every machine. */
  seed: 1,
  nodes: 10,
  /** How many others a node sends a new message to. Given explicitly, it must not exceed `nodes`. */
  fanout: 3,
  strategy: 'push' as Strategy,
  topology: 'full' as Topology,
  /** Links per node: ring, random-regular, small-world and scale-free. Even. */
  degree: 4,
  /** small-world: the share of links that lead to a random node instead of a neighbour. */
  rewire: 0.1,
  /** two-regions: how many links join the two halves, each of which is fully connected inside. */
  bridges: 2,
  latency: { kind: 'constant', ms: 10 } as Latency,
  /** Share of messages that get lost, to a millionth. */
  drop: 0.05,
  /** Share of messages that the network delivers twice. */
  duplicate: 0,
  /** All nodes have their rounds at the same moments, as theory assumes; otherwise these are spread over the interval. */
  aligned: false,
  /** push: how many others a node repeats a message to at each of its later rounds. */
  repeatFanout: 1,
  /** push: how a node chooses to whom it repeats. `in-turn` is only for a full network; on others it is `random`. */
  repeatTo: 'random' as (typeof REPEAT_TO)[number],
  /** Interval of the full exchange with one other node, which repairs what the strategy misses; 0: never. */
  antiEntropyMs: 10_000,
  rumour: { feedback: 'feedback', stop: 'counter', k: 3 } as Rumor,
  /** How a node recognizes what it has already seen. */
  dedup: 'exact' as (typeof DEDUPS)[number],
  /** dedup `bloom`: ids that each filter is made for, and the share of new ids it may take for known ones. */
  bloomIds: 1000,
  bloomFalsePositives: 0.01,
  /** How long an id is remembered. A message is given up at this age, so no copy outlives the memory of its id. */
  dedupRetentionMs: 3_600_000,
  churn: { leavesPerSecond: 0, joinsPerSecond: 0 } as Churn,
  partitions: [] as readonly Partition[],
  kills: [] as readonly Kill[],
  /** The run ends here even if nothing has converged. */
  durationMs: 120_000,
  /** How many broadcasts; each has an id of its own, its index. */
  messages: 1,
  /** Message `i` starts at node `origins[i % origins.length]`. */
  origins: [0] as readonly number[],
  /** Time between the starts of two broadcasts. */
  messageEveryMs: 0,
  /** Content of one message, for the count of bytes. */
  payloadBytes: 256,
}

export type EpidemicOptions = Readonly<
  Partial<
    typeof DEFAULT_OPTIONS & {
      /** Time between two rounds of a node. Left out: a round trip of the mean latency. */
      intervalMs: number
      /** Hops a message may travel; 0: it stays where it began. Left out: no limit. */
      ttl: number
      /** A node repeats a message in at most this many rounds. Left out: no limit. */
      maxRounds: number
    }
  >
>
