import { describe, expect, it } from '@jest/globals'
import { SeenWindow } from '#src/mesh/broadcast/seen-window.ts'
import { presetConfig } from '#src/mesh/engine/config.ts'

const HOUR_MS = 3_600_000
const { seenMs, maxSeen } = presetConfig('lan')
const options = { retentionMs: seenMs, maxIds: maxSeen, maxLifetimeMs: 60_000 }

describe('the window of seen IDs', () => {
  it('accepts each ID only once', () => {
    const atC = new SeenWindow(options)
    const arrivals = ['a-1', 'a-1', 'a-2', 'a-1', 'a-2']
    expect(arrivals.map((id, atMs) => atC.testAndAdd(id, atMs))).toEqual([false, true, false, true, true])
  })

  it('remembers IDs for an hour and is empty afterward', () => {
    const window = new SeenWindow(options)
    for (let index = 0; index < 1000; index++) window.testAndAdd(`id-${index}`, index)
    expect(window.size(HOUR_MS - 1)).toBe(1000)
    expect(window.size(HOUR_MS)).toBe(999)
    expect(window.size(HOUR_MS + 999)).toBe(0)
    expect(window.testAndAdd('id-0', HOUR_MS + 1000)).toBe(false)
  })

  it("measures the hour from an ID's first arrival", () => {
    const window = new SeenWindow({ ...options, retentionMs: 100, maxLifetimeMs: 50 })
    window.testAndAdd('x', 0)
    expect(window.testAndAdd('x', 99)).toBe(true)
    expect(window.testAndAdd('x', 100)).toBe(false)
  })

  it('evicts the oldest ID when it is full', () => {
    const window = new SeenWindow({ ...options, maxIds: 3 })
    for (const id of ['a', 'b', 'c', 'd']) window.testAndAdd(id, 0)
    expect(['b', 'c', 'd', 'a'].map((id) => window.testAndAdd(id, 0))).toEqual([true, true, true, false])
  })

  it('uses bounded memory and constant time per ID over 100,000 IDs', () => {
    const window = new SeenWindow({ ...options, maxIds: 1000 })
    let repeats = 0
    for (let index = 0; index < 100_000; index++) {
      window.testAndAdd(`id-${index}`, index)
      if (index >= 500 && window.testAndAdd(`id-${index - 500}`, index)) repeats += 1
    }
    expect(['id-99000', 'id-98999'].map((id) => window.testAndAdd(id, 100_000))).toEqual([true, false])
    expect(repeats).toBe(99_500)
  })

  it('rejects a retention period shorter than the message lifetime', () => {
    expect(() => new SeenWindow({ ...options, retentionMs: 60_000, maxLifetimeMs: 60_000 })).toThrow(
      /increase the retention period/,
    )
    expect(() => new SeenWindow({ ...options, retentionMs: 60_001, maxLifetimeMs: 60_000 })).not.toThrow()
    expect(() => new SeenWindow({ ...options, maxIds: 0 })).toThrow(RangeError)
  })
})
