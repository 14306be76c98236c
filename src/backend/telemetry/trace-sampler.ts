import type { Logger } from '../../base/logger-port.ts'
import { type Environment, valueOr } from '../../platform/config/env.ts'

const DEFAULT_SHARE = 0.01

/** Decides whether a request is traced, before anything is made for it. `isTracedByMain`: main traces it already. */
export type TraceSampler = (isTracedByMain: boolean) => boolean

/**
 * Reads OTEL_TRACES_SAMPLER and OTEL_TRACES_SAMPLER_ARG. By default one request in a hundred is traced, not all as the SDK
 * would. A `parentbased_` sampler, the default too, follows main.
 */
export function traceSampler(variables: Environment, log: Logger, random = Math.random): TraceSampler {
  const name = valueOr(variables, 'OTEL_TRACES_SAMPLER', 'parentbased_traceidratio')
  const share = shareOf(name.replace(/^parentbased_/, ''), valueOr(variables, 'OTEL_TRACES_SAMPLER_ARG', ''))
  if (share === undefined)
    log.warn(
      'OTEL_TRACES_SAMPLER or OTEL_TRACES_SAMPLER_ARG is not valid; one request in a hundred is traced',
      {
        remedy: 'set parentbased_traceidratio, and a number from 0 to 1',
      },
    )
  const followsMain = share === undefined || name.startsWith('parentbased_')
  return (isTracedByMain) => (followsMain && isTracedByMain) || random() < (share ?? DEFAULT_SHARE)
}

function shareOf(sampler: string, argument: string): number | undefined {
  if (sampler === 'always_on') return 1
  if (sampler === 'always_off') return 0
  if (sampler !== 'traceidratio') return undefined
  if (argument === '') return DEFAULT_SHARE
  const share = Number(argument)
  return share >= 0 && share <= 1 ? share : undefined
}
