import { parseArgs } from 'node:util'
import { type Harm, HARMS } from './servers.ts'

export const STORES = ['embedded', 'cassandra'] as const
export type Store = (typeof STORES)[number]

const DEFAULT_ROUNDS: Readonly<Record<Store, number>> = { embedded: 20, cassandra: 5 }
const MAX_SEED = 2 ** 48

export interface Options {
  readonly stores: readonly Store[]
  readonly roundsFor: (store: Store) => number
  readonly seed: number
  readonly harms: readonly Harm[]
  /** The number of Cassandra nodes. */
  readonly nodes: number
  /** If set, runs for this long instead of for a fixed number of rounds. */
  readonly minutes: number | undefined
}

export const USAGE =
  'usage: npm run test:crash -- [--store embedded|cassandra|both] [--rounds N | --minutes N] [--seed N]\n' +
  `       [--harm ${HARMS.join(',')}] [--nodes N]`

/** Throws an error with a user-facing message if the arguments are invalid. */
export function readCommandLine(args: readonly string[], randomSeed: () => number): Options {
  const { values } = parseArgs({
    args: [...args],
    options: {
      store: { type: 'string', default: 'both' },
      rounds: { type: 'string' },
      seed: { type: 'string' },
      minutes: { type: 'string' },
      harm: { type: 'string', default: 'kill' },
      nodes: { type: 'string', default: '1' },
    },
  })
  const stores = STORES.filter((store) => values.store === 'both' || values.store === store)
  if (stores.length === 0) throw new Error(`--store is embedded, cassandra or both, not ${values.store}`)
  const harms = values.harm.split(',').map((name) => {
    const harm = HARMS.find((known) => known === name)
    if (!harm) throw new Error(`--harm is a list of ${HARMS.join(', ')}, not ${values.harm}`)
    return harm
  })
  const minutes = values.minutes === undefined ? undefined : parseInteger('--minutes', values.minutes, 1)
  const rounds = values.rounds === undefined ? undefined : parseInteger('--rounds', values.rounds, 1)
  return {
    stores,
    roundsFor: (store) => rounds ?? (minutes === undefined ? DEFAULT_ROUNDS[store] : Infinity),
    harms,
    nodes: parseInteger('--nodes', values.nodes, 1),
    minutes,
    seed: values.seed === undefined ? randomSeed() : parseInteger('--seed', values.seed, 0),
  }
}

function parseInteger(name: string, text: string, min: number): number {
  const value = Number(text)
  if (!/^\d+$/.test(text) || value < min || value >= MAX_SEED)
    throw new Error(`${name} is a whole number from ${min}, not ${text}`)
  return value
}
