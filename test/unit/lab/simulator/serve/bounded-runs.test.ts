import { describe, expect, it } from '@jest/globals'
import { runEpidemic } from '#src/lab/simulator/epidemic/epidemic.ts'
import { BoundedRuns, MAX_RUNS_AT_ONCE } from '#src/lab/simulator/serve/bounded-runs.ts'

const forever = new AbortController().signal

describe('simulation runs over HTTP', () => {
  it('[SIMS-8] produce the same result as an uninterrupted run', async () => {
    const options = { nodes: 300, seed: 5, drop: 0.3 }
    const epidemic = await new BoundedRuns().run(options, forever)
    expect(epidemic.report()).toEqual(runEpidemic(options))
  })

  it('[SIMS-1] are rejected beyond the concurrency limit', async () => {
    const runs = new BoundedRuns()
    const first = Array.from({ length: MAX_RUNS_AT_ONCE }, () => runs.run({ nodes: 10 }, forever))
    await expect(runs.run({ nodes: 10 }, forever)).rejects.toMatchObject({ code: 'overloaded' })
    await Promise.all(first)
    await expect(runs.run({ nodes: 10 }, forever)).resolves.toBeDefined()
  })

  it('[SIMS-1] stop when the request is aborted', async () => {
    const runs = new BoundedRuns()
    const aborted = AbortSignal.abort(new Error('gone'))
    for (let turn = 0; turn <= MAX_RUNS_AT_ONCE; turn++)
      await expect(runs.run({ nodes: 10 }, aborted)).rejects.toThrow('gone')
  })
})
