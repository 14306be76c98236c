import { bloomBytes } from './bloom-bank.ts'
import { longestMs, meanMs } from './latency.ts'
import {
  DEDUPS,
  DEFAULT_OPTIONS,
  type EpidemicOptions,
  LATENCIES,
  type Latency,
  type Partition,
  REPEAT_TO,
  RUMOR_FEEDBACKS,
  RUMOR_STOPS,
  STRATEGIES,
  TICKS_PER_MS,
  TOPOLOGIES,
} from './options.ts'

export const MAX_NODES = 4_000_000
/** The limit on nodes × messages. The simulation stores state for each (node, message) pair. */
const MAX_CELLS = 32_000_000
const MAX_MESSAGES = 100_000
/** The limit on nodes × degree. */
const MAX_LINKS = 64_000_000
/** The maximum number of links in a flood. Each link carries up to two messages. */
export const MAX_FLOOD_LINKS = 32_000_000
const MAX_BLOOM_BYTES = 268_435_456
const MAX_LATENCY_MS = 10_000
const MAX_SIGMA = 2
const MAX_DURATION_MS = 86_400_000
const MAX_TTL = 10_000
const MAX_ROUNDS = 10_000
const MAX_K = 60
const MAX_CHURN_PER_SECOND = 1_000_000
const MAX_SCHEDULE = 10_000
const MAX_PAYLOAD_BYTES = 16_777_216

/** The options with all defaults applied. Unlimited values are Infinity. */
export type EpidemicSettings = Required<EpidemicOptions>

/** Throws an `OptionError` for the first invalid option. */
export function checkEpidemicOptions(options: EpidemicOptions): void {
  resolveSettings(options)
}

export function resolveSettings(options: EpidemicOptions): EpidemicSettings {
  const defined = Object.fromEntries(Object.entries(options).filter(([, value]) => value !== undefined))
  const settings = {
    ...DEFAULT_OPTIONS,
    ttl: Infinity,
    maxRounds: Infinity,
    intervalMs: 0,
    ...defined,
  }
  checkNetwork(options, settings)
  checkNumbers(options, settings)
  checkSchedules(settings)
  checkCombinations(settings)
  return {
    ...settings,
    fanout: Math.max(1, Math.min(settings.fanout, settings.nodes)),
    bridges: options.bridges ?? Math.min(DEFAULT_OPTIONS.bridges, Math.floor(settings.nodes / 2)),
    // By default, a node waits one round trip between rounds.
    intervalMs: options.intervalMs ?? Math.max(1 / TICKS_PER_MS, 2 * meanMs(settings.latency)),
  }
}

function checkNetwork(options: EpidemicOptions, settings: EpidemicSettings): void {
  const { nodes } = settings
  if (!Number.isSafeInteger(settings.seed))
    throw new OptionError('seed', String(settings.seed), 'whole numbers')
  checkInteger('nodes', nodes, 1, MAX_NODES)
  checkChoice('strategy', settings.strategy, STRATEGIES)
  checkChoice('topology', settings.topology, TOPOLOGIES)
  checkInteger('fanout', settings.fanout, 1, options.fanout === undefined ? MAX_NODES : nodes)
  checkInteger('degree', settings.degree, 2, MAX_NODES)
  if (settings.degree % 2 !== 0) throw new OptionError('degree', settings.degree, 'even numbers')
  checkNumber('rewire', settings.rewire, 0, 1)
  if (options.bridges !== undefined) checkInteger('bridges', options.bridges, 0, Math.floor(nodes / 2))
  checkLatency(settings.latency)
}

function checkLatency(latency: Latency): void {
  checkChoice('latency', latency.kind, LATENCIES)
  switch (latency.kind) {
    case 'constant':
      return checkNumber('latency', latency.ms, 0, MAX_LATENCY_MS)
    case 'uniform':
      checkNumber('latency from', latency.fromMs, 0, MAX_LATENCY_MS)
      return checkNumber('latency to', latency.toMs, latency.fromMs, MAX_LATENCY_MS)
    case 'exponential':
      checkNumber('latency mean', latency.meanMs, 0, MAX_LATENCY_MS)
      return checkTail(latency)
    case 'log-normal':
      checkNumber('latency median', latency.medianMs, 0, MAX_LATENCY_MS)
      checkNumber('latency sigma', latency.sigma, 0, MAX_SIGMA)
      return checkTail(latency)
    case 'regions':
  }
}

function checkTail(latency: Latency): void {
  const longest = longestMs(latency)
  if (longest <= MAX_LATENCY_MS) return
  const allowed = `distributions with a maximum of ${MAX_LATENCY_MS} ms (this one reaches ${Math.round(longest)} ms)`
  throw new OptionError('latency', latency, allowed)
}

function checkNumbers(options: EpidemicOptions, settings: EpidemicSettings): void {
  const { nodes } = settings
  checkNumber('drop', settings.drop, 0, 1)
  checkNumber('duplicate', settings.duplicate, 0, 1)
  if (options.intervalMs !== undefined)
    checkNumber('intervalMs', options.intervalMs, 1 / TICKS_PER_MS, MAX_DURATION_MS)
  checkInteger('repeatFanout', settings.repeatFanout, 0, Math.max(nodes, DEFAULT_OPTIONS.repeatFanout))
  checkChoice('repeatTo', settings.repeatTo, REPEAT_TO)
  if (settings.ttl !== Infinity) checkInteger('ttl', settings.ttl, 0, MAX_TTL)
  if (settings.maxRounds !== Infinity) checkInteger('maxRounds', settings.maxRounds, 0, MAX_ROUNDS)
  checkNumber('antiEntropyMs', settings.antiEntropyMs, 0, MAX_DURATION_MS)
  checkChoice('rumor feedback', settings.rumor.feedback, RUMOR_FEEDBACKS)
  checkChoice('rumor stop', settings.rumor.stop, RUMOR_STOPS)
  checkInteger('rumor k', settings.rumor.k, 1, MAX_K)
  checkChoice('dedup', settings.dedup, DEDUPS)
  checkInteger('bloomIds', settings.bloomIds, 1, MAX_MESSAGES)
  checkNumber('bloomFalsePositives', settings.bloomFalsePositives, 0.000_001, 0.5)
  checkNumber('dedupRetentionMs', settings.dedupRetentionMs, 1 / TICKS_PER_MS, MAX_DURATION_MS)
  checkNumber('durationMs', settings.durationMs, 1 / TICKS_PER_MS, MAX_DURATION_MS)
  checkInteger('messages', settings.messages, 1, MAX_MESSAGES)
  checkNumber('messageEveryMs', settings.messageEveryMs, 0, MAX_DURATION_MS)
  checkInteger('payloadBytes', settings.payloadBytes, 0, MAX_PAYLOAD_BYTES)
}

/** Rejects combinations of options that conflict or would use too much memory. */
function checkCombinations(settings: EpidemicSettings): void {
  const { strategy, topology, nodes, degree, messages } = settings
  if ((strategy === 'chain' || strategy === 'tree') && topology !== 'full') {
    throw new OptionError('topology', topology, `full, with strategy ${strategy}`)
  }
  if (strategy === 'anti-entropy' && settings.antiEntropyMs === 0) {
    throw new OptionError('antiEntropyMs', 0, 'more than 0, with strategy anti-entropy')
  }
  if (nodes * messages > MAX_CELLS) {
    throw new OptionError('messages', messages, `1 to ${Math.floor(MAX_CELLS / nodes)}, with ${nodes} nodes`)
  }
  const isListed = topology !== 'full' && topology !== 'two-regions'
  if (isListed && nodes * degree > MAX_LINKS) {
    throw new OptionError('degree', degree, `2 to ${Math.floor(MAX_LINKS / nodes)}, with ${nodes} nodes`)
  }
  if (topology === 'random-regular' && 2 * degree > nodes) {
    throw new OptionError('degree', degree, `2 to half of the nodes (${nodes}), with topology random-regular`)
  }
  if (strategy === 'flood' && !isListed && nodes * nodes > MAX_FLOOD_LINKS) {
    const maxNodes = Math.floor(Math.sqrt(MAX_FLOOD_LINKS))
    throw new OptionError('nodes', nodes, `1 to ${maxNodes}, with strategy flood and topology ${topology}`)
  }
  if (settings.dedup === 'bloom' && bloomBytes(settings) > MAX_BLOOM_BYTES) {
    const allowed = `a smaller value, so that the filters of ${nodes} nodes fit in ${MAX_BLOOM_BYTES} bytes`
    throw new OptionError('bloomIds', settings.bloomIds, allowed)
  }
}

function checkSchedules(settings: EpidemicSettings): void {
  const { nodes, origins, kills, partitions, churn } = settings
  if (origins.length === 0) throw new OptionError('origins', '[]', 'at least one node')
  for (const origin of origins) checkNode('origins', origin, nodes)
  checkInteger('number of kills', kills.length, 0, MAX_SCHEDULE)
  for (const { node, atMs } of kills) {
    checkNode('kills', node, nodes)
    checkNumber('kill time', atMs, 0, MAX_DURATION_MS)
  }
  checkInteger('number of partitions', partitions.length, 0, MAX_SCHEDULE)
  for (const partition of partitions) checkPartition(partition, nodes)
  checkNumber('churn leavesPerSecond', churn.leavesPerSecond, 0, MAX_CHURN_PER_SECOND)
  checkNumber('churn joinsPerSecond', churn.joinsPerSecond, 0, MAX_CHURN_PER_SECOND)
}

function checkPartition({ fromMs, untilMs, groups }: Partition, nodes: number): void {
  checkNumber('partition start', fromMs, 0, MAX_DURATION_MS)
  if (!(untilMs > fromMs))
    throw new OptionError('partition end', String(untilMs), `a time after the partition start (${fromMs})`)
  const named = new Set<number>()
  for (const group of groups) {
    for (let at = 0; at < group.length; at++) {
      const node = group[at] ?? NaN
      checkNode('partitions', node, nodes)
      if (named.has(node))
        throw new OptionError('partitions', `node ${node} in two groups`, 'at most one group per node')
      named.add(node)
    }
  }
}

function checkNode(option: string, node: number, nodes: number): void {
  if (Number.isInteger(node) && node >= 0 && node < nodes) return
  throw new OptionError(option, `node ${node}`, `nodes 0 to ${nodes - 1}`)
}

/**
 * An invalid option. The fields are exposed so that the CLI can rewrite the message with the flag's name instead of the
 * option's name.
 */
export class OptionError extends RangeError {
  override readonly name = 'OptionError'
  readonly option: string
  readonly value: string
  readonly allowed: string

  constructor(option: string, value: unknown, allowed: string) {
    // JSON would turn NaN and Infinity into null.
    const isPlain = typeof value === 'string' || typeof value === 'number' || value === undefined
    const shown = isPlain ? String(value) : JSON.stringify(value)
    const short = shown.length > MAX_SHOWN ? `${shown.slice(0, MAX_SHOWN)}…` : shown
    super(`${option} is ${short}; allowed: ${allowed}`)
    this.option = option
    this.value = short
    this.allowed = allowed
  }
}

const MAX_SHOWN = 80

function checkNumber(option: string, value: number, low: number, high: number): void {
  if (typeof value === 'number' && value >= low && value <= high) return
  throw new OptionError(option, value, `${low} to ${high}`)
}

function checkInteger(option: string, value: number, low: number, high: number): void {
  if (Number.isInteger(value) && value >= low && value <= high) return
  throw new OptionError(option, value, `whole numbers from ${low} to ${high}`)
}

function checkChoice(option: string, value: string, choices: readonly string[]): void {
  if (choices.includes(value)) return
  throw new OptionError(option, value, choices.join(', '))
}
