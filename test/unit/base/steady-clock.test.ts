import { describe, expect, it } from '@jest/globals'
import { JUMP_DELAY_MS, SteadyClock } from '#src/base/steady-clock.ts'

const START_MS = Date.UTC(2026, 0, 1)
const HOUR_MS = 3_600_000

function newClock() {
  let elapsedMs = 5_000
  let offsetMs = START_MS - 5_000
  const jumps: number[] = []
  const clock = new SteadyClock({
    wallMs: () => elapsedMs + offsetMs,
    elapsedMs: () => elapsedMs,
    onJump: (jumpMs) => jumps.push(jumpMs),
  })
  return {
    clock,
    jumps,
    advance: (ms: number) => void (elapsedMs += ms),
    set: (byMs: number) => void (offsetMs += byMs),
    trueMs: () => elapsedMs + START_MS - 5_000,
    lowerBoundMs: () => clock.nowMs() - clock.uncertaintyMs(),
  }
}

describe('a steady clock', () => {
  it('[SES-29] matches the wall clock while the wall clock does not jump', () => {
    const { clock, advance, jumps } = newClock()
    for (const ms of [0, 1, 999, 60_000]) {
      advance(ms)
      expect(clock.uncertaintyMs()).toBe(0)
    }
    expect(clock.nowMs()).toBe(START_MS + 61_000)
    expect(jumps).toEqual([])
  })

  it('[SES-29] follows small steps in both directions without adding uncertainty, and never goes backward', () => {
    const { clock, set, advance, jumps } = newClock()
    set(300)
    expect(clock.nowMs()).toBe(START_MS + 300)
    set(-500)
    expect(clock.nowMs()).toBe(START_MS + 300)
    advance(10_000)
    expect(clock.nowMs()).toBe(START_MS + 9_800)
    expect(clock.uncertaintyMs()).toBe(0)
    expect(jumps).toEqual([])
  })

  it.each([HOUR_MS, -HOUR_MS])(
    '[SES-29] reports a jump of %d ms and adds it to the uncertainty once it has lasted',
    (jumpMs) => {
      const { clock, set, advance, jumps, trueMs, lowerBoundMs } = newClock()
      set(jumpMs)
      expect(clock.nowMs()).toBe(trueMs())
      advance(JUMP_DELAY_MS)
      expect(clock.nowMs()).toBe(Math.max(trueMs(), trueMs() + jumpMs))
      expect(clock.uncertaintyMs()).toBe(HOUR_MS)
      expect(lowerBoundMs()).toBe(Math.min(trueMs(), trueMs() + jumpMs))
      expect(jumps).toEqual([jumpMs])
    },
  )

  it.each([HOUR_MS, -HOUR_MS])(
    '[SES-29] keeps the true time within its uncertainty bounds after a jump of %d ms',
    (jumpMs) => {
      const { clock, set, advance, trueMs, lowerBoundMs } = newClock()
      set(jumpMs)
      let lastMs = clock.nowMs()
      for (let minutes = 0; minutes < 120; minutes++) {
        advance(60_000)
        const nowMs = clock.nowMs()
        expect(nowMs).toBeGreaterThanOrEqual(lastMs)
        expect(nowMs).toBeGreaterThanOrEqual(Math.min(trueMs(), trueMs() + jumpMs))
        expect(lowerBoundMs()).toBeLessThanOrEqual(Math.max(trueMs(), trueMs() + jumpMs))
        lastMs = nowMs
      }
    },
  )

  it('[SES-29] keeps advancing at 90% speed or more after a backward jump', () => {
    const { clock, set, advance } = newClock()
    const startMs = clock.nowMs()
    set(-HOUR_MS)
    for (let seconds = 1; seconds <= 600; seconds++) {
      advance(1_000)
      const passedMs = clock.nowMs() - startMs
      expect(passedMs).toBeGreaterThanOrEqual(seconds * 900 - 1)
      expect(passedMs).toBeLessThanOrEqual(seconds * 1_000)
    }
  })

  it('[SES-29] clears the uncertainty after several hours without another jump', () => {
    const { clock, set, advance, trueMs } = newClock()
    set(HOUR_MS)
    clock.nowMs()
    for (let hours = 0; hours < 11; hours++) {
      advance(HOUR_MS)
      clock.nowMs()
    }
    expect(clock.uncertaintyMs()).toBe(0)
    expect(clock.nowMs()).toBe(trueMs() + HOUR_MS)
  })

  it('[HEALTH-4] keeps no trace of a jump that is reversed', () => {
    const { clock, set, advance, lowerBoundMs, trueMs } = newClock()
    set(HOUR_MS)
    advance(1_000)
    clock.nowMs()
    set(-HOUR_MS)
    for (const ms of [0, JUMP_DELAY_MS]) {
      advance(ms)
      expect([clock.nowMs(), lowerBoundMs()]).toEqual([trueMs(), trueMs()])
    }
  })
})
