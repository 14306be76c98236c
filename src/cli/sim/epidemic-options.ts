import {
  type Churn,
  DEDUPS,
  DEFAULT_OPTIONS,
  type EpidemicOptions,
  type Kill,
  type Partition,
  REPEAT_TO,
  RUMOR_FEEDBACKS,
  RUMOR_STOPS,
  type Rumor,
  STRATEGIES,
  TOPOLOGIES,
} from '../../lab/simulator/epidemic/options.ts'
import { BLOCKCHAIN_FANOUT } from '../../lab/simulator/compare/options.ts'
import { checkEpidemicOptions, MAX_NODES, OptionError } from '../../lab/simulator/epidemic/settings.ts'
import { MERGES, type Merge, type Write } from '../../lab/simulator/epidemic/written-values.ts'
import { iterateNodes, readNodes, readPartitions, readStops } from '../../lab/simulator/world/schedule.ts'
import { quote, seconds, text } from '../../platform/config/parsers.ts'
import {
  choice,
  type Command,
  type CommandLine,
  count,
  type Flags,
  flagName,
  share,
  UsageError,
} from '../flags.ts'
import {
  timeSpan,
  readDuration,
  JOB_FLAGS,
  latency,
  LATENCY_FORMS,
  schedule,
  SEED_FLAGS,
  seedRange,
  withJitter,
} from './flags.ts'
import { REPORT_FLAGS, simOutput, TRACE_FLAG } from './output.ts'

/** The options with which the page of `sim serve` can begin too. */
export const EPIDEMIC_BASICS = {
  nodes: count(`how many nodes there are (default: ${DEFAULT_OPTIONS.nodes}; serve: 40)`, 1, MAX_NODES),
  fanout: count(
    `to how many others a node passes on new messages (default: ${DEFAULT_OPTIONS.fanout})`,
    1,
    MAX_NODES,
  ),
  strategy: { ...choice('how messages spread', STRATEGIES), defaultDescription: DEFAULT_OPTIONS.strategy },
  topology: { ...choice('who can send to whom', TOPOLOGIES), defaultDescription: DEFAULT_OPTIONS.topology },
  latency: { placeholder: 'TIME', parse: latency, description: `${LATENCY_FORMS} (default: 10ms)` },
  jitter: timeSpan('latency is more or less by up to this'),
  drop: { ...share('messages that get lost'), defaultDescription: String(DEFAULT_OPTIONS.drop) },
} satisfies Flags

export const EPIDEMIC = {
  name: 'sim epidemic',
  description: 'One message among any number of nodes. "gamemesh sim" alone does the same.',
  rejectsRepeats: true,
  flags: {
    ...SEED_FLAGS,
    ...JOB_FLAGS,
    ...EPIDEMIC_BASICS,
    preset: choice('fanout 3 or 8', ['classic', 'blockchain']),
    degree: count('links per node of the topology', 2, MAX_NODES),
    rewire: share('small-world: links that lead anywhere'),
    bridges: count('two-regions: links between the two', 0, MAX_NODES),
    duplicate: share('messages that the network delivers twice'),
    interval: timeSpan('time between two rounds of a node'),
    aligned: { description: 'all nodes begin their rounds at the same moments, as theory assumes' },
    repeatFanout: count('push: to how many others a node repeats at each later round', 0, MAX_NODES),
    repeatTo: {
      ...choice(
        'push: each node chooses to whom it repeats, or all repeat at one distance drawn per round, which is cheaper but needs a coordinator',
        REPEAT_TO,
      ),
      defaultDescription: DEFAULT_OPTIONS.repeatTo,
    },
    ttl: count('how far a message travels, in hops'),
    maxRounds: count('in how many rounds a node sends a message'),
    antiEntropyInterval: timeSpan('how often a node exchanges everything with another; 0: never'),
    rumour: {
      placeholder: 'KIND',
      parse: rumour,
      description: 'blind or feedback, coin or counter, and k: feedback-counter/3',
    },
    dedup: choice('how known messages are recognized', DEDUPS),
    dedupRetention: timeSpan('how long they are remembered'),
    bloomIds: count('dedup bloom: how many ids a filter is made for', 1),
    bloomFalsePositives: share('dedup bloom: new ids that it may take for known'),
    messages: count(`how many broadcasts (default: ${DEFAULT_OPTIONS.messages})`, 1),
    messageEvery: timeSpan('time between two broadcasts'),
    origin: { placeholder: 'NODE', parse: text, description: 'where the broadcast begins (default: node-0)' },
    payload: count('the size of a message in bytes'),
    partition: schedule("'node-0,node-1|*@1s-3s': groups that cannot reach each other"),
    kill: schedule('node-3@500ms'),
    churn: { placeholder: 'RATE', parse: churn, description: '2/s: nodes leave and join' },
    write: schedule("'score=10@node-3': a broadcast that says so; what nodes then hold is shown"),
    merge: choice('how two writes become one', MERGES),
    duration: timeSpan('virtual time: how long the run lasts at most'),
    seconds: { placeholder: 'N', parse: seconds(0, 86_400), description: 'the same in seconds' },
    ...REPORT_FLAGS,
    ...TRACE_FLAG,
  },
} satisfies Command

type EpidemicFlags = CommandLine<(typeof EPIDEMIC)['flags']>['flags']

export type EpidemicCommand = ReturnType<typeof readEpidemic>

export function readEpidemic(flags: EpidemicFlags) {
  const range = seedRange(flags, 1)
  const nodes = flags.nodes ?? DEFAULT_OPTIONS.nodes
  const writes = readWrites(flags, nodes)
  if (writes && range.seeds > 1)
    throw new UsageError('--write: what nodes hold is shown for one seed, not for --seeds')
  const { preset, partition, kill, origin } = flags
  const options = epidemicOptions({
    ...basicOptions(flags),
    fanout: flags.fanout ?? (preset === 'blockchain' ? Math.min(BLOCKCHAIN_FANOUT, nodes) : undefined),
    degree: flags.degree,
    rewire: flags.rewire,
    bridges: flags.bridges,
    duplicate: flags.duplicate,
    intervalMs: flags.interval,
    aligned: flags.aligned || undefined,
    repeatFanout: flags.repeatFanout,
    repeatTo: flags.repeatTo,
    ttl: flags.ttl,
    maxRounds: flags.maxRounds,
    antiEntropyMs: flags.antiEntropyInterval,
    rumour: flags.rumour,
    dedup: flags.dedup,
    dedupRetentionMs: flags.dedupRetention,
    bloomIds: flags.bloomIds,
    bloomFalsePositives: flags.bloomFalsePositives,
    messages: writes?.origins.length ?? flags.messages,
    messageEveryMs: flags.messageEvery,
    origins: writes?.origins ?? (origin === undefined ? undefined : [readNode('--origin', origin, nodes)]),
    payloadBytes: flags.payload,
    durationMs: readDuration(flags),
    churn: flags.churn,
    partitions: partition.length > 0 ? readEpidemicPartitions(partition, nodes) : undefined,
    kills: kill.length > 0 ? readKills(kill, nodes) : undefined,
  })
  return {
    what: 'epidemic' as const,
    ...range,
    jobs: flags.jobs,
    options,
    writes,
    output: simOutput(flags, range),
  }
}

type BasicFlags = CommandLine<typeof EPIDEMIC_BASICS>['flags']

export function basicOptions({ latency: input, jitter, ...flags }: BasicFlags) {
  const isSpecified = input !== undefined || jitter !== undefined
  return {
    nodes: flags.nodes,
    fanout: flags.fanout,
    strategy: flags.strategy,
    topology: flags.topology,
    drop: flags.drop,
    latency: isSpecified ? withJitter(input ?? DEFAULT_OPTIONS.latency, jitter) : undefined,
  }
}

type OptionalFields<Fields> = { readonly [Name in keyof Fields]: Fields[Name] | undefined }

/** Options whose flag has another name than the field. */
const FLAG_BY_OPTION: Readonly<Record<string, string>> = {
  intervalMs: 'interval',
  antiEntropyMs: 'antiEntropyInterval',
  dedupRetentionMs: 'dedupRetention',
  partitions: 'partition',
  kills: 'kill',
  durationMs: 'duration',
  origins: 'origin',
  messageEveryMs: 'messageEvery',
  payloadBytes: 'payload',
}

/** Leaves out what is not given, and checks the rest as the model does. */
export function epidemicOptions(fields: OptionalFields<EpidemicOptions>): EpidemicOptions {
  const input = Object.entries(fields).filter(([, value]) => value !== undefined)
  const options: EpidemicOptions = Object.fromEntries(input)
  try {
    checkEpidemicOptions(options)
  } catch (error) {
    if (!(error instanceof OptionError)) throw error
    const [field = ''] = error.option.split(/[ .[]/)
    const flag = flagName(FLAG_BY_OPTION[field] ?? field)
    throw new UsageError(`${flag}: ${error.value} is not allowed; allowed: ${error.allowed}`)
  }
  return options
}

function rumour(value: string): Rumor {
  const [, feedbackName, stopName, k] = /^([a-z]+)-([a-z]+)\/(\d+)$/.exec(value) ?? []
  const feedback = RUMOR_FEEDBACKS.find((one) => one === feedbackName)
  const stop = RUMOR_STOPS.find((one) => one === stopName)
  if (feedback && stop) return { feedback, stop, k: Number(k) }
  throw new Error(
    `${quote(value)} is not blind or feedback, coin or counter, and k, such as feedback-counter/3`,
  )
}

/** As many nodes leave as join. */
function churn(value: string): Churn {
  const [, digits = ''] = /^([\d.]+)\/s$/.exec(value) ?? []
  const perSecond = Number(digits)
  if (digits === '' || Number.isNaN(perSecond)) throw new Error(`${quote(value)} is not a rate such as 2/s`)
  return { leavesPerSecond: perSecond, joinsPerSecond: perSecond }
}

function readNode(flag: string, value: string, nodes: number): number {
  const placeholder = 'one node, such as node-0'
  const [range, ...rest] = readNodes(flag, value, nodes, placeholder)
  if (range && rest.length === 0 && range.from === range.to) return range.from
  throw new UsageError(`${flag}: ${quote(value)} is not ${placeholder}`)
}

function readKills(texts: readonly string[], nodes: number): Kill[] {
  return readStops('--kill', texts, nodes).flatMap(({ nodes: killed, atMs }) =>
    [...iterateNodes(killed)].map((node) => ({ node, atMs })),
  )
}

function readEpidemicPartitions(texts: readonly string[], nodes: number): Partition[] {
  return readPartitions('--partition', texts, nodes).map(({ groups, fromMs, toMs }) => {
    const listed = groups.map((group) => [...iterateNodes(group)])
    return { fromMs, untilMs: toMs, groups: withoutLargest(listed, nodes) }
  })
}

/** The model puts nodes that no group names into one more group. If all are named, the largest group can be left out. */
function withoutLargest(groups: readonly (readonly number[])[], nodes: number) {
  const named = groups.reduce((sum, { length }) => sum + length, 0)
  if (named < nodes) return groups
  const largest = groups.reduce((most, group) => (group.length > most.length ? group : most))
  return groups.filter((group) => group !== largest)
}

/** Each node keeps each write. */
const MAX_WRITES = 100
const MAX_NODES_WITH_WRITES = 10_000

/** The writes that broadcasts carry: `--write x=1@node-3`. The node `origins[i]` makes write i. */
function readWrites(flags: EpidemicFlags, nodes: number) {
  const { write: texts, merge = 'lww' } = flags
  if (texts.length === 0) {
    if (flags.merge !== undefined) throw new UsageError('--merge: it is about writes; give --write as well')
    return undefined
  }
  for (const name of ['messages', 'origin'] as const)
    if (flags[name] !== undefined)
      throw new UsageError(`--${name}: each --write is a broadcast and names its origin`)
  if (texts.length > MAX_WRITES)
    throw new UsageError(`--write: ${texts.length} writes are too many; ${MAX_WRITES} at most`)
  if (nodes > MAX_NODES_WITH_WRITES)
    throw new UsageError(`--nodes: with --write at most ${MAX_NODES_WITH_WRITES}`)
  const read = texts.map((value) => readWrite(value, nodes, merge))
  return { writes: read.map(({ write }) => write), origins: read.map(({ origin }) => origin), merge }
}

function readWrite(input: string, nodes: number, merge: Merge): { write: Write; origin: number } {
  const rejection = (allowed: string) =>
    new UsageError(`--write: ${JSON.stringify(input.slice(0, 80))} is not allowed; allowed: ${allowed}`)
  const [, key, json = '', node] = /^([^=]+)=(.+)@([^@]+)$/.exec(input) ?? []
  const value = parseJson(json)
  if (key === undefined || node === undefined || value === undefined)
    throw rejection("a key, a JSON value and a node, such as 'score=10@node-3'")
  if (merge === 'max' && !Number.isFinite(value)) throw rejection('with --merge max a number')
  if (merge === 'crdt' && !(Number.isSafeInteger(value) && Number(value) >= 0))
    throw rejection('with --merge crdt a whole number from 0 on')
  return { write: { key, value }, origin: readNode('--write', node, nodes) }
}

function parseJson(json: string): Write['value'] | undefined {
  try {
    return JSON.parse(json) as Write['value']
  } catch {
    return undefined
  }
}
