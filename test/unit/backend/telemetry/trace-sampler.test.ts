import { describe, expect, it } from '@jest/globals'
import { traceSampler } from '#src/backend/telemetry/trace-sampler.ts'
import { type LogLine, recordingLog } from '#support/backend/api-fixture.ts'

/** Counts how many of 1,000 evenly spread samples are traced, both without and with a sampled parent span from main. */
function countTraced(sampler: string | undefined, argument?: string) {
  const lines: LogLine[] = []
  let draw = 0
  const variables = { OTEL_TRACES_SAMPLER: sampler, OTEL_TRACES_SAMPLER_ARG: argument }
  const shouldSample = traceSampler(variables, recordingLog(lines), () => (draw++ % 1_000) / 1_000)
  const count = (isTracedByMain: boolean) =>
    Array.from({ length: 1_000 }, () => shouldSample(isTracedByMain)).filter(Boolean).length
  return { traced: [count(false), count(true)], warnings: lines.length }
}

describe('trace sampling', () => {
  it.each([
    [undefined, undefined, [10, 1_000]],
    [undefined, '0.2', [200, 1_000]],
    ['parentbased_traceidratio', '0.5', [500, 1_000]],
    ['traceidratio', '0.5', [500, 500]],
    ['traceidratio', undefined, [10, 10]],
    ['always_on', undefined, [1_000, 1_000]],
    ['parentbased_always_off', undefined, [0, 1_000]],
    ['always_off', undefined, [0, 0]],
  ])('[TRC-3] supports the sampler %s with %s', (sampler, argument, traced) => {
    expect(countTraced(sampler, argument)).toEqual({ traced, warnings: 0 })
  })

  it.each([
    ['jaeger_remote', undefined],
    ['traceidratio', '5'],
    ['traceidratio', 'half'],
  ])('[TRC-3] falls back to the default with a warning: %s, %s', (sampler, argument) => {
    expect(countTraced(sampler, argument)).toEqual({ traced: [10, 1_000], warnings: 1 })
  })
})
