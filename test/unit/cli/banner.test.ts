import { expect, it } from '@jest/globals'
import { announceRegions } from '#src/cli/banner.ts'

/** Each argument is the result of one poll, and the last one repeats. Returns the regions of each banner. */
async function banners(...polls: string[][]): Promise<(readonly string[])[]> {
  const printed: (readonly string[])[] = []
  await announceRegions({
    listRegions: async () => (polls.length > 1 ? polls.shift() : polls[0]) ?? [],
    wait: async () => {},
    print: (regions) => printed.push(regions),
  })
  return printed
}

it('[OPS-1040] prints one banner for regions that start together, however long they take', async () => {
  const none = Array.from({ length: 100 }, () => [])
  expect(await banners(...none, ['eu'], ['eu', 'us'])).toEqual([['eu', 'us']])
})

it('[OPS-1040] prints the banner again when a slower region joins', async () => {
  expect(await banners(['eu'], ['eu'], ['eu', 'us'])).toEqual([['eu'], ['eu', 'us']])
})

it('prints nothing when a region fails or returns', async () => {
  const both = ['eu', 'us']
  expect(await banners(both, both, ['us'], ['us'], both)).toEqual([both])
})
