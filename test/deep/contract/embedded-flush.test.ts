import { describe, expect } from '@jest/globals'
import { exchanges, prematureResponses } from './support/flush-order.ts'
import {
  moveVisibilityDelayMs,
  SEQUENTIAL_STARTS,
  CONCURRENT_STARTS,
  UNSAFE_FLUSH_MS,
  VERY_SLOW_FLUSH_MS,
  visibilityDelayMs,
  watchFlushes,
} from './support/watched-flushes.ts'
import { itNeeding } from '../../support/needs.ts'

const it = itNeeding('strace')

describe('a server on the embedded store', () => {
  it('[DSK-1] responds to a start or exit request only after the commit has been flushed', async () => {
    const calls = await watchFlushes()
    expect(exchanges(calls)).toHaveLength(2 * (SEQUENTIAL_STARTS + CONCURRENT_STARTS))
    expect(prematureResponses(calls)).toEqual([])
  })

  it('[DSK-1] does not return a session that another server has not flushed yet', async () => {
    expect(await visibilityDelayMs()).toBeGreaterThanOrEqual(VERY_SLOW_FLUSH_MS)
  })

  it('[DSK-1] reveals a move to nobody before it has been flushed', async () => {
    expect(await moveVisibilityDelayMs()).toBeGreaterThanOrEqual(VERY_SLOW_FLUSH_MS)
  })
})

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
