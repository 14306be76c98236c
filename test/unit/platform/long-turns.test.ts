import { mock } from 'node:test'
import { afterEach, beforeEach, expect, it } from '@jest/globals'
import { LongTurns } from '#src/platform/long-turns.ts'
import { startCpuTimer } from '#src/platform/cpu-timer.ts'
import { enableMockTimers } from '#support/mock-timers.ts'

const SAMPLE_MS = 250

beforeEach(() => enableMockTimers({ apis: ['setInterval'] }))
afterEach(() => mock.timers.reset())

function fakeLoop() {
  const times = { activeMs: 0, cpuMs: 0 }
  const longTurns = new LongTurns(() => ({ ...times }))

  /** Runs the event loop until the next sample, and returns the blocked time that this has added. */
  function run(activeMs: number, cpuMs: number): number {
    const beforeMs = longTurns.totalMs
    times.activeMs += activeMs
    times.cpuMs += cpuMs
    mock.timers.tick(SAMPLE_MS)
    return longTurns.totalMs - beforeMs
  }

  function runShortTurns(share: number): number[] {
    return Array.from({ length: 8 }, () => run(SAMPLE_MS, share * SAMPLE_MS))
  }
  return { run, runShortTurns }
}

it('[MATCH-207] counts a long turn of the real event loop, even before that turn has ended', () => {
  const longTurns = new LongTurns()
  const readCpuMs = startCpuTimer()
  while (readCpuMs() < 400);
  expect(longTurns.totalMs).toBeGreaterThanOrEqual(140)
})

it('[MATCH-207] does not count work in short turns', () => {
  expect(new Set(fakeLoop().runShortTurns(1))).toEqual(new Set([0]))
})

it.each([1, 0.1])('[MATCH-207] does not count a freeze of a busy process with %d cores', (share) => {
  const { run, runShortTurns } = fakeLoop()
  runShortTurns(share)
  expect(run(3_000, share * SAMPLE_MS)).toBe(0)
})

it('[LOAD-1746] counts all of a long turn in a process that gets a tenth of a core', () => {
  const { run, runShortTurns } = fakeLoop()
  runShortTurns(0.1)
  expect(run(4_000, 400)).toBe(4_000 - SAMPLE_MS)
})

it('[MATCH-207] does not mistake repeated freezes for a small share of a core', () => {
  const { run, runShortTurns } = fakeLoop()
  for (let freeze = 0; freeze < 5; freeze++) {
    runShortTurns(1)
    expect(run(4_000, SAMPLE_MS)).toBe(0)
  }
})
