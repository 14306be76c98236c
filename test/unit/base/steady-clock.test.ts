import { describe, expect, it } from '@jest/globals'
import { SteadyClock } from '#src/base/steady-clock.ts'

const START_MS = Date.UTC(2026, 0, 1)
const HOUR_MS = 3_600_000

function newClock() {
  let elapsedMs = 5_000
  let offsetMs = START_MS - 5_000
  const clock = new SteadyClock({
    wallMs: () => elapsedMs + offsetMs,
    elapsedMs: () => elapsedMs,
    ignoresJumps: true,
  })
  return {
    clock,
    advance: (ms: number) => void (elapsedMs += ms),
    set: (byMs: number) => void (offsetMs += byMs),
    trueMs: () => elapsedMs + START_MS - 5_000,
    lowerBoundMs: () => clock.nowMs() - clock.uncertaintyMs(),
  }
}

describe('a steady clock', () => {
  it('[SES-29] matches the wall clock while the wall clock does not jump', () => {
    const { clock, advance } = newClock()
    for (const ms of [0, 1, 999, 60_000]) {
      advance(ms)
      expect(clock.uncertaintyMs()).toBe(0)
    }
    expect(clock.nowMs()).toBe(START_MS + 61_000)
    expect(clock.systemLeadMs()).toBe(0)
  })

  it('[SES-29] follows small steps in both directions without adding uncertainty, and never goes backward', () => {
    const { clock, set, advance } = newClock()
    set(300)
    expect(clock.nowMs()).toBe(START_MS + 300)
    set(-500)
    expect(clock.nowMs()).toBe(START_MS + 300)
    advance(10_000)
    expect(clock.nowMs()).toBe(START_MS + 9_800)
    expect(clock.uncertaintyMs()).toBe(0)
    expect(clock.systemLeadMs()).toBe(0)
  })

  it.each([HOUR_MS, -HOUR_MS])('[SES-29, HEALTH-4] ignores a jump of %d ms, and its reversal', (jumpMs) => {
    const { clock, set, advance, trueMs } = newClock()
    set(jumpMs)
    advance(HOUR_MS)
    expect([clock.nowMs(), clock.systemLeadMs()]).toEqual([trueMs(), jumpMs])
    set(-jumpMs)
    expect([clock.nowMs(), clock.systemLeadMs(), clock.uncertaintyMs()]).toEqual([trueMs(), 0, 0])
  })

  it('[HEALTH-4] waits out a small correction instead of going backward', () => {
    const { clock, advance, trueMs } = newClock()
    const beforeMs = clock.nowMs()
    clock.correct(-200)
    expect(clock.nowMs()).toBe(beforeMs)
    advance(1_000)
    expect(clock.nowMs()).toBe(trueMs() - 200)
  })

  it('[HEALTH-20] keeps the old time as a lower bound after following a jump ahead, and converges in ten hours', () => {
    const { clock, advance, trueMs, lowerBoundMs } = newClock()
    clock.followJump(HOUR_MS)
    expect([clock.nowMs(), lowerBoundMs()]).toEqual([trueMs() + HOUR_MS, trueMs()])
    advance(10 * HOUR_MS)
    expect(clock.uncertaintyMs()).toBe(0)
  })

  it('[HEALTH-20] does not take a jump ahead for the reversal of a jump back on the day before', () => {
    const { clock, advance } = newClock()
    clock.followJump(-HOUR_MS)
    advance(24 * HOUR_MS)
    clock.followJump(HOUR_MS)
    expect(clock.uncertaintyMs()).toBe(HOUR_MS)
  })

  it('[HEALTH-4] keeps no trace of a jump that it has followed in both directions', () => {
    const { clock, lowerBoundMs, trueMs } = newClock()
    clock.followJump(HOUR_MS)
    clock.nowMs()
    clock.followJump(-HOUR_MS)
    expect([clock.nowMs(), lowerBoundMs()]).toEqual([trueMs(), trueMs()])
  })
})
