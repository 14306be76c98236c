import { describe, expect, it as always } from '@jest/globals'
import { prematureResponses } from '../../contract/support/flush-order.ts'
import { straceSkipReason } from '../../contract/support/strace.ts'
import { UNSAFE_FLUSH_MS, visibilityDelayMs, watchFlushes } from '../../contract/support/watched-flushes.ts'

const closed = await straceSkipReason()
if (closed !== undefined) console.warn(`careless servers were not tested: ${closed}`)
const it = closed === undefined || process.env['CI'] ? always : always.skip

describe('the flush check detects a server that does not wait for its disk', () => {
  it.each([['never-flushes'], ['does-not-wait']])('[DSK-1] %s', async (unsafe) => {
    expect(closed).toBeUndefined()
    expect(prematureResponses(await watchFlushes(unsafe))).not.toEqual([])
  })

  it('[DSK-1] shows-early', async () => {
    expect(closed).toBeUndefined()
    expect(await visibilityDelayMs('shows-early')).toBeLessThan(UNSAFE_FLUSH_MS)
  })
})
