import { checkEpidemicOptions, OptionError } from '../epidemic/settings.ts'
import { DEFAULT_OPTIONS, type EpidemicOptions } from '../epidemic/options.ts'
import { formatLatency, readLatency } from './latency-format.ts'

/** The options that can be set in the page's form or in a query string. */
const PARAMETERS = ['nodes', 'fanout', 'drop', 'latency', 'strategy', 'topology', 'seed', 'origin'] as const
type Parameter = (typeof PARAMETERS)[number]

/** The length limit for a parameter value. All valid values are shorter. */
const MAX_VALUE_LENGTH = 64

/**
 * Applies query parameters to `base` and validates the result. Throws an `OptionError` that names the invalid
 * parameter.
 */
export function readParameters(query: URLSearchParams, base: EpidemicOptions): EpidemicOptions {
  let options = base
  for (const name of new Set(query.keys())) {
    const [value = '', ...more] = query.getAll(name)
    if (!isParameter(name)) throw new OptionError('parameter', name, PARAMETERS.join(', '))
    if (more.length > 0) throw new OptionError(name, query.getAll(name).join(' and '), 'one value')
    if (value.length > MAX_VALUE_LENGTH)
      throw new OptionError(name, value, `at most ${MAX_VALUE_LENGTH} characters`)
    options = { ...options, ...parseParameter(name, value) }
  }
  checkEpidemicOptions(options)
  return options
}

/** Converts options to query parameters, for a link that reproduces the run. */
export function toParameters(options: EpidemicOptions): URLSearchParams {
  const { latency, origins, ...rest } = options
  const query = new URLSearchParams()
  for (const name of PARAMETERS) {
    if (name === 'latency' && latency) query.set(name, formatLatency(latency))
    else if (name === 'origin' && origins?.[0] !== undefined) query.set(name, String(origins[0]))
    else if (name !== 'latency' && name !== 'origin' && rest[name] !== undefined)
      query.set(name, String(rest[name]))
  }
  return query
}

/** Whether the run sends O(n²) messages simultaneously. */
export function sendsToAllPairs({ strategy, topology = DEFAULT_OPTIONS.topology }: EpidemicOptions): boolean {
  return strategy === 'flood' && (topology === 'full' || topology === 'two-regions')
}

function isParameter(name: string): name is Parameter {
  return (PARAMETERS as readonly string[]).includes(name)
}

function parseParameter(name: Parameter, value: string): EpidemicOptions {
  switch (name) {
    case 'latency':
      return { latency: readLatency(value) }
    case 'strategy':
    case 'topology':
      // `checkEpidemicOptions` rejects an unknown name.
      return { [name]: value }
    case 'origin':
      return { origins: [parseNumber(name, value)] }
    default:
      return { [name]: parseNumber(name, value) }
  }
}

function parseNumber(name: string, value: string): number {
  if (/^-?\d+(?:\.\d+)?$/.test(value)) return Number(value)
  throw new OptionError(name, value, 'a number')
}
