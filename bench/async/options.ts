import { parseArgs } from 'node:util'
import { parseNames, parsePositiveInteger } from '../options.ts'

/** In the order in which they run. The last three leave notifications behind, which the others would count. */
const PART_NAMES = ['live', 'moves', 'sleeping', 'list', 'delivery', 'deadlines'] as const
export type PartName = (typeof PART_NAMES)[number]

const DEFAULTS = { sleeping: '100000', deadlines: '10000', seconds: '20' }

export const HELP = `npm run bench -- async [options]

  --only <parts>   comma-separated parts to run: ${PART_NAMES.join(', ')} (default: all)
  --sleeping <n>   number of sleeping matches (default: ${DEFAULTS.sleeping})
  --deadlines <n>  number of deadlines at the same moment (default: ${DEFAULTS.deadlines})
  --seconds <n>    duration of each measurement of a rate or a latency (default: ${DEFAULTS.seconds})
  --help
`

export interface AsyncOptions {
  readonly parts: readonly PartName[]
  readonly sleeping: number
  readonly deadlines: number
  readonly seconds: number
}

export function parseOptions(args: readonly string[]): AsyncOptions | 'help' {
  const { values } = parseArgs({
    args: [...args],
    options: {
      only: { type: 'string' },
      sleeping: { type: 'string', default: DEFAULTS.sleeping },
      deadlines: { type: 'string', default: DEFAULTS.deadlines },
      seconds: { type: 'string', default: DEFAULTS.seconds },
      help: { type: 'boolean' },
    },
  })
  if (values.help) return 'help'

  const selected = parseNames('--only', values.only, PART_NAMES)
  return {
    parts: PART_NAMES.filter((name) => selected.includes(name)),
    sleeping: parsePositiveInteger('--sleeping', values.sleeping),
    deadlines: parsePositiveInteger('--deadlines', values.deadlines),
    seconds: parsePositiveInteger('--seconds', values.seconds),
  }
}
