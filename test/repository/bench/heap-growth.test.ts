import { describe, expect, it } from '@jest/globals'
import { checkHeapGrowth } from '../../../bench/soak/heap-growth.ts'

const NOISE_BYTES = 200_000

/** Samples a noisy heap as a 20-minute run does. */
function isFlat(extraBytes: (players: number) => number): boolean | undefined {
  const samples = Array.from({ length: 120 }, (_, index) => {
    const players = 40 * index
    return { players, bytes: 50e6 + NOISE_BYTES * Math.sin(index) + extraBytes(players) }
  })
  return checkHeapGrowth('eu', samples).target?.isMet
}

describe("the soak's heap check", () => {
  it('fails if a server keeps 150 bytes for each player', () => {
    expect(isFlat((players) => 150 * players)).toBe(false)
  })

  it('passes if a cache fills during the first half', () => {
    expect(isFlat((players) => 5_000 * Math.min(players, 2_000))).toBe(true)
  })

  it('passes despite a spike at the end', () => {
    expect(isFlat((players) => (players > 4_700 ? 10e6 : 0))).toBe(true)
  })
})
