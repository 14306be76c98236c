import { setImmediate as nextTurn } from 'node:timers/promises'
import { afterEach, beforeEach, expect, it } from '@jest/globals'
import { BlockedTime } from '#src/platform/blocked-time.ts'
import { startCpuTimer } from '#src/platform/cpu-timer.ts'

let blockedTime: BlockedTime
beforeEach(() => void (blockedTime = new BlockedTime()))
afterEach(() => blockedTime.stop())

function work(cpuMs: number): void {
  const readCpuMs = startCpuTimer()
  while (readCpuMs() < cpuMs);
}

it('[MATCH-207] counts a long turn of the event loop, even before that turn has ended', () => {
  work(400)
  expect(blockedTime.totalMs).toBeGreaterThanOrEqual(150)
})

it('[MATCH-207] does not count the same work in short turns', async () => {
  for (let turn = 0; turn < 400; turn++) {
    work(1)
    await nextTurn()
  }
  expect(blockedTime.totalMs).toBeLessThan(100)
})

it('[MATCH-207] does not count a freeze', () => {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 400)
  expect(blockedTime.totalMs).toBe(0)
})
