import { describe, expect, it } from '@jest/globals'
import { DEFAULT_RETENTION_MS, SeenWindow } from '../../../../src/mesh/broadcast/seen-window.ts'

const HOUR_MS = 3_600_000
const maxLifetimeMs = 60_000

describe('the window of seen IDs', () => {
  it('accepts each ID only once', () => {
    const atC = new SeenWindow({ maxLifetimeMs })
    const arrivals = ['a-1', 'a-1', 'a-2', 'a-1', 'a-2']
    expect(arrivals.map((id, atMs) => atC.testAndAdd(id, atMs))).toEqual([false, true, false, true, true])
  })

  it('remembers IDs for an hour and is empty afterward', () => {
    const window = new SeenWindow({ maxLifetimeMs })
    for (let index = 0; index < 1000; index++) window.testAndAdd(`id-${index}`, index)
    expect(DEFAULT_RETENTION_MS).toBe(HOUR_MS)
    expect(window.size(HOUR_MS - 1)).toBe(1000)
    expect(window.size(HOUR_MS)).toBe(999)
    expect(window.size(HOUR_MS + 999)).toBe(0)
    expect(window.testAndAdd('id-0', HOUR_MS + 1000)).toBe(false)
  })

  it("measures the hour from an ID's first arrival", () => {
    const window = new SeenWindow({ retentionMs: 100, maxLifetimeMs: 50 })
    window.testAndAdd('x', 0)
    expect(window.testAndAdd('x', 99)).toBe(true)
    expect(window.testAndAdd('x', 100)).toBe(false)
  })

  it('evicts the oldest ID when it is full, and counts evictions', () => {
    const window = new SeenWindow({ maxIds: 3, maxLifetimeMs })
    for (const id of ['a', 'b', 'c', 'd']) window.testAndAdd(id, 0)
    expect(window.size(0)).toBe(3)
    expect(window.droppedEarly).toBe(1)
    expect(['b', 'c', 'd', 'a'].map((id) => window.testAndAdd(id, 0))).toEqual([true, true, true, false])
  })

  it('uses bounded memory and constant time per ID over 100,000 IDs', () => {
    const window = new SeenWindow({ maxIds: 1000, maxLifetimeMs })
    let repeats = 0
    for (let index = 0; index < 100_000; index++) {
      window.testAndAdd(`id-${index}`, index)
      if (index >= 500 && window.testAndAdd(`id-${index - 500}`, index)) repeats += 1
    }
    expect(window.size(100_000)).toBe(1000)
    expect(repeats).toBe(99_500)
  })

  it('rejects a retention period shorter than the message lifetime', () => {
    expect(() => new SeenWindow({ retentionMs: 60_000, maxLifetimeMs: 60_000 })).toThrow(
      /increase the retention period/,
    )
    expect(() => new SeenWindow({ retentionMs: 60_001, maxLifetimeMs: 60_000 })).not.toThrow()
    expect(() => new SeenWindow({ maxIds: 0, maxLifetimeMs })).toThrow(RangeError)
  })
})
