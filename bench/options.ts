import { parseArgs } from 'node:util'

export const PART_NAMES = ['load', 'embedded', 'sites', 'matches', 'play'] as const
export type PartName = (typeof PART_NAMES)[number]

const SCENARIO_NAMES = [
  'stall',
  'surge',
  'kill-25',
  'kill-75',
  'freeze-75',
  'long-stall',
  'statements',
  'round-trips',
  'site-loss',
  'many-servers',
  'abandoned',
  'leaderboard',
  'mass-relocation',
  'full-embedded',
  'large-embedded',
  'full-cassandra',
  'play-stall-8',
  'play-stall-20',
  'play-stall-60',
  'play-flapping',
  'play-cut',
  'play-frozen-server',
  'play-kill-75',
  'play-freeze-75',
  'play-idle',
  'play-renewal',
] as const
export type ScenarioName = (typeof SCENARIO_NAMES)[number]

const DEFAULT_ROUNDS = 5
const DEFAULT_SECONDS = 5

/** Benchmarks that have their own arguments and output, by name. */
export const STANDALONE: ReadonlyMap<string, string> = new Map([
  ['gossip', './gossip/main.ts'],
  ['epidemic', './epidemic.ts'],
  ['cluster', './cluster.ts'],
  ['cluster-size', './cluster-size/main.ts'],
  ['async', './async/main.ts'],
  ['tasks', './tasks.ts'],
  ['lobbies', './lobbies/main.ts'],
  ['chat', './chat/main.ts'],
  ['contention', './contention/main.ts'],
  ['input', './input/main.ts'],
  ['saturation', './saturation/main.ts'],
  ['restart', './restart/main.ts'],
  ['overload', './overload/main.ts'],
  ['cassandra', './cassandra/main.ts'],
  ['state-size', './state-size/main.ts'],
  ['soak', './soak/main.ts'],
  ['active-list', './active-list.ts'],
  ['ranking', './ranking/main.ts'],
  ['transfer', './transfer.ts'],
  ['firefox', './firefox.ts'],
])

export const HELP = `npm run bench -- [options]
npm run bench -- <${[...STANDALONE.keys()].join('|')}> [arguments]

  --only <parts>      comma-separated parts to run: ${PART_NAMES.join(', ')} (default: all)
  --rounds <n>        number of times each load is measured (default: ${DEFAULT_ROUNDS})
  --seconds <n>       duration of each measurement (default: ${DEFAULT_SECONDS})
  --json <file>       also write the results to a file
  --scenario <names>  comma-separated scenarios of the load part (default: all); play selects play-*
  --chart <file>      draw the load part's faults as an SVG file
  --help

Scenarios: ${SCENARIO_NAMES.join(', ')}
`

export interface BenchOptions {
  readonly parts: readonly PartName[]
  readonly rounds: number
  readonly seconds: number
  readonly json: string | undefined
  readonly scenarios: readonly ScenarioName[]
  readonly chart: string | undefined
}

export function parseOptions(args: readonly string[]): BenchOptions | 'help' {
  const { values } = parseArgs({
    args: [...args],
    options: {
      only: { type: 'string' },
      rounds: { type: 'string', default: String(DEFAULT_ROUNDS) },
      seconds: { type: 'string', default: String(DEFAULT_SECONDS) },
      json: { type: 'string' },
      scenario: { type: 'string' },
      chart: { type: 'string' },
      help: { type: 'boolean' },
    },
  })
  if (values.help) return 'help'
  return {
    parts: parseNames('--only', values.only, PART_NAMES),
    rounds: parsePositiveInteger('--rounds', values.rounds),
    seconds: parsePositiveInteger('--seconds', values.seconds),
    json: values.json,
    scenarios: parseNames('--scenario', values.scenario, SCENARIO_NAMES),
    chart: values.chart,
  }
}

/** Returns all names if the flag is absent. */
export function parseNames<Name extends string>(
  flag: string,
  list: string | undefined,
  names: readonly Name[],
): readonly Name[] {
  if (list === undefined) return names
  return list.split(',').flatMap((value) => {
    const exact = names.filter((name) => name === value)
    const selected = exact.length > 0 ? exact : names.filter((name) => name.startsWith(`${value}-`))
    if (selected.length === 0)
      throw new Error(`${flag}: unknown name "${value}"; choose from ${names.join(', ')}`)
    return selected
  })
}

export function parsePositiveInteger(flag: string, value: string): number {
  if (!/^[1-9]\d*$/.test(value)) throw new Error(`${flag}: "${value}" is not a positive integer`)
  return Number(value)
}
