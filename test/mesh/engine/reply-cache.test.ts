import { describe, expect, it } from '@jest/globals'
import {
  type CachedReply,
  ReplyCache,
  MAX_CACHED_REPLY_BYTES,
  MAX_CACHED_REQUESTS,
} from '../../../src/mesh/engine/requests.ts'

const replyOfSize = (size: number): CachedReply => ({ ok: true, bytes: new Uint8Array(size) })

describe('the cache of answers', () => {
  it('[MESH-74] a request is new once, and repeats find its answer', () => {
    const cache = new ReplyCache()
    expect(cache.addRequest('a:1', 'q')).toBe(true)
    expect(cache.addRequest('a:1', 'q')).toBe(false)
    expect(cache.get('a:1', 'q')).toBeUndefined()
    cache.storeReply('a:1', 'q', replyOfSize(3))
    expect(cache.get('a:1', 'q')).toEqual(replyOfSize(3))
    expect(cache.addRequest('b:1', 'q')).toBe(true)
  })

  it('[MESH-74] the oldest requests are removed if there are too many', () => {
    const cache = new ReplyCache()
    for (let index = 0; index <= MAX_CACHED_REQUESTS; index++) cache.addRequest('a:1', `q-${index}`)
    expect(cache.addRequest('a:1', 'q-1')).toBe(false)
    expect(cache.addRequest('a:1', 'q-0')).toBe(true)
  })

  it('[MESH-74] or if their answers are too large in total', () => {
    const cache = new ReplyCache()
    const count = 16
    const size = MAX_CACHED_REPLY_BYTES / count
    for (let index = 0; index <= count; index++) {
      cache.addRequest('a:1', `q-${index}`)
      cache.storeReply('a:1', `q-${index}`, replyOfSize(size))
    }
    const kept = Array.from({ length: count + 1 }, (_, index) => cache.get('a:1', `q-${index}`) !== undefined)
    expect(kept).toEqual([false, ...Array.from({ length: count }, () => true)])
    // Forgotten ones take no room: as much again fits.
    cache.addRequest('a:1', 'empty')
    cache.storeReply('a:1', 'empty', replyOfSize(0))
    expect(cache.get('a:1', 'q-1')).toBeDefined()
  })

  it('[MESH-74] an answer to a removed request is not stored', () => {
    const cache = new ReplyCache()
    cache.storeReply('a:1', 'never asked', replyOfSize(1))
    expect(cache.get('a:1', 'never asked')).toBeUndefined()
  })
})
