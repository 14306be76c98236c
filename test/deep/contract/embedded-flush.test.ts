import { describe, expect } from '@jest/globals'
import { prematureResponses } from '../../contract/support/flush-order.ts'
import { UNSAFE_FLUSH_MS, visibilityDelayMs, watchFlushes } from '../../contract/support/watched-flushes.ts'
import { itNeeding } from '../../support/needs.ts'

const it = itNeeding('strace')

describe('the flush check detects a server that does not wait for its disk', () => {
  for (const unsafe of ['never-flushes', 'does-not-wait']) {
    it(`[DSK-1] ${unsafe}`, async () => {
      expect(prematureResponses(await watchFlushes(unsafe))).not.toEqual([])
    })
  }

  it('[DSK-1] shows-early', async () => {
    expect(await visibilityDelayMs('shows-early')).toBeLessThan(UNSAFE_FLUSH_MS)
  })
})
