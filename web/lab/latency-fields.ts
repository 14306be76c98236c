import type { Latency } from '../../src/lab/simulator/epidemic/options.ts'
import type { strings } from './strings.ts'

type LatencyField = readonly [name: keyof typeof strings.latencyField, start: number]

/** The input fields of each latency distribution, with their initial values. */
export const LATENCY_FIELDS: Readonly<Record<Latency['kind'], readonly LatencyField[]>> = {
  constant: [['ms', 10]],
  uniform: [
    ['from', 5],
    ['to', 50],
  ],
  exponential: [['mean', 20]],
  'log-normal': [
    ['median', 20],
    ['sigma', 0.5],
  ],
  regions: [],
}

/** Formats the fields as the `latency` URL parameter. */
export const LATENCY_FORMATS: Readonly<Record<Latency['kind'], (first: string, second: string) => string>> = {
  constant: (first) => first,
  uniform: (first, second) => `${first}..${second}`,
  exponential: (first) => `exponential:${first}`,
  'log-normal': (first, second) => `log-normal:${first}/${second}`,
  regions: () => 'regions',
}
