import { describe, expect, it, jest } from '@jest/globals'
import { type Campaign, runCampaign } from '#src/cli/campaign.ts'

interface Options {
  readonly brokenSeed?: number
  readonly endlessSeed?: number
}

const runSeed = (seed: number): number => seed * 10

/** The worker threads import `runSeed` from this module. */
const MODULE = `data:text/javascript,${encodeURIComponent(`
  export const runSeed = (seed, { brokenSeed, endlessSeed }) => {
    if (seed === brokenSeed) throw new Error('out of order')
    while (seed === endlessSeed);
    return seed * 10
  }`)}`

const campaign: Campaign<Options, number> = {
  from: 5,
  seeds: 6,
  jobs: 1,
  runSeed,
  module: MODULE,
  options: {},
}

describe('a multi-seed campaign', () => {
  it.each([1, 2, 4, 9])('returns results in seed order with %d jobs', async (jobs) => {
    const expected = { results: [50, 60, 70, 80, 90, 100], isComplete: true }
    expect(await runCampaign({ ...campaign, jobs })).toEqual(expected)
  })

  it('reports which seed crashed', async () => {
    await expect(runCampaign({ ...campaign, options: { brokenSeed: 7 } })).rejects.toThrow(
      /^seed 7 crashed: .*out of order/,
    )
  })

  it('stops the current seed on Ctrl-C and keeps the earlier results', async () => {
    const describeFailure = (result: number) => {
      if (result === 60) process.emit('SIGINT')
      return []
    }
    const write = jest.spyOn(process.stderr, 'write').mockReturnValue(true)
    const stopped = runCampaign({ ...campaign, options: { endlessSeed: 7 }, describeFailure })
    const outcome = await stopped.finally(() => write.mockRestore())
    expect(outcome).toEqual({ results: [50, 60], isComplete: false })
  })
})
