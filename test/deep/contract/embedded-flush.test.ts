import { describe, expect } from '@jest/globals'
import { exchanges, prematureResponses } from './support/flush-order.ts'
import {
  SEQUENTIAL_STARTS,
  CONCURRENT_STARTS,
  showsUnflushedMove,
  showsUnflushedSession,
  watchFlushes,
} from './support/watched-flushes.ts'
import { itNeeding } from '#support/needs.ts'

const it = itNeeding('strace')

describe('a server on the embedded store', () => {
  it('[DSK-1] responds to a start or exit request only after the commit has been flushed', async () => {
    const calls = await watchFlushes()
    expect(exchanges(calls)).toHaveLength(2 * (SEQUENTIAL_STARTS + CONCURRENT_STARTS))
    expect(prematureResponses(calls)).toEqual([])
  })

  it('[DSK-1] does not return a session that another server has not flushed yet', async () => {
    expect(await showsUnflushedSession()).toBe(false)
  })

  it('[DSK-1] reveals a move to nobody before it has been flushed', async () => {
    expect(await showsUnflushedMove()).toBe(false)
  })
})

describe('the flush check detects a server that does not wait for its disk', () => {
  for (const unsafe of ['never-flushes', 'does-not-wait']) {
    it(`[DSK-1] ${unsafe}`, async () => {
      expect(prematureResponses(await watchFlushes(unsafe))).not.toEqual([])
    })
  }

  it('[DSK-1] shows-early', async () => {
    expect(await showsUnflushedSession('shows-early')).toBe(true)
  })
})
