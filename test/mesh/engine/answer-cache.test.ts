import { describe, expect, it } from '@jest/globals'
import {
  type Answer,
  AnswerCache,
  MAX_ANSWER_BYTES,
  MAX_CACHED_REQUESTS,
} from '../../../src/mesh/engine/requests.ts'

const answerOf = (size: number): Answer => ({ ok: true, bytes: new Uint8Array(size) })

describe('the cache of answers', () => {
  it('[MESH-74] a request is new once, and repeats find its answer', () => {
    const given = new AnswerCache()
    expect(given.addRequest('a:1', 'q')).toBe(true)
    expect(given.addRequest('a:1', 'q')).toBe(false)
    expect(given.get('a:1', 'q')).toBeUndefined()
    given.storeAnswer('a:1', 'q', answerOf(3))
    expect(given.get('a:1', 'q')).toEqual(answerOf(3))
    expect(given.addRequest('b:1', 'q')).toBe(true)
  })

  it('[MESH-74] the oldest requests are removed if there are too many', () => {
    const given = new AnswerCache()
    for (let index = 0; index <= MAX_CACHED_REQUESTS; index++) given.addRequest('a:1', `q-${index}`)
    expect(given.addRequest('a:1', 'q-1')).toBe(false)
    expect(given.addRequest('a:1', 'q-0')).toBe(true)
  })

  it('[MESH-74] or if their answers are too large in total', () => {
    const given = new AnswerCache()
    const count = 16
    const size = MAX_ANSWER_BYTES / count
    for (let index = 0; index <= count; index++) {
      given.addRequest('a:1', `q-${index}`)
      given.storeAnswer('a:1', `q-${index}`, answerOf(size))
    }
    const kept = Array.from({ length: count + 1 }, (_, index) => given.get('a:1', `q-${index}`) !== undefined)
    expect(kept).toEqual([false, ...Array.from({ length: count }, () => true)])
    // Forgotten ones take no room: as much again fits.
    given.addRequest('a:1', 'empty')
    given.storeAnswer('a:1', 'empty', answerOf(0))
    expect(given.get('a:1', 'q-1')).toBeDefined()
  })

  it('[MESH-74] an answer to a removed request is not stored', () => {
    const given = new AnswerCache()
    given.storeAnswer('a:1', 'never asked', answerOf(1))
    expect(given.get('a:1', 'never asked')).toBeUndefined()
  })
})
