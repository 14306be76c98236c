import { describe, expect, it } from '@jest/globals'
import {
  type CachedReply,
  ReplyCache,
  MAX_CACHED_REPLY_BYTES,
  MAX_CACHED_REQUESTS,
} from '#src/mesh/engine/requests.ts'

const replyOfSize = (size: number): CachedReply => ({ ok: true, bytes: new Uint8Array(size) })

describe('the reply cache', () => {
  it('treats a request as new only once, and returns the cached reply for duplicates', () => {
    const cache = new ReplyCache()
    expect(cache.addRequest('a:1', 'q')).toBe(true)
    expect(cache.addRequest('a:1', 'q')).toBe(false)
    expect(cache.get('a:1', 'q')).toBeUndefined()
    cache.storeReply('a:1', 'q', replyOfSize(3))
    expect(cache.get('a:1', 'q')).toEqual(replyOfSize(3))
    expect(cache.addRequest('b:1', 'q')).toBe(true)
  })

  it('evicts the oldest requests when it has too many', () => {
    const cache = new ReplyCache()
    for (let index = 0; index <= MAX_CACHED_REQUESTS; index++) cache.addRequest('a:1', `q-${index}`)
    expect(cache.addRequest('a:1', 'q-1')).toBe(false)
    expect(cache.addRequest('a:1', 'q-0')).toBe(true)
  })

  it('evicts the oldest requests when the replies exceed the size limit', () => {
    const cache = new ReplyCache()
    const count = 16
    const size = MAX_CACHED_REPLY_BYTES / count
    for (let index = 0; index <= count; index++) {
      cache.addRequest('a:1', `q-${index}`)
      cache.storeReply('a:1', `q-${index}`, replyOfSize(size))
    }
    const kept = Array.from({ length: count + 1 }, (_, index) => cache.get('a:1', `q-${index}`) !== undefined)
    expect(kept).toEqual([false, ...Array.from({ length: count }, () => true)])
    // Evicted replies free their space, so the same amount fits again.
    cache.addRequest('a:1', 'empty')
    cache.storeReply('a:1', 'empty', replyOfSize(0))
    expect(cache.get('a:1', 'q-1')).toBeDefined()
  })

  it('does not store a reply to an evicted request', () => {
    const cache = new ReplyCache()
    cache.storeReply('a:1', 'never asked', replyOfSize(1))
    expect(cache.get('a:1', 'never asked')).toBeUndefined()
  })
})
