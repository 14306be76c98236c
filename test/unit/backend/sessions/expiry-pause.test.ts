import { describe, expect, it } from '@jest/globals'
import { ExpiryPause } from '#src/backend/sessions/expiry-pause.ts'
import { manualRuntime } from '#support/manual-runtime.ts'

function createPause(ttlMs: number) {
  const { runtime, advance, setClock } = manualRuntime()
  const pause = new ExpiryPause(ttlMs, runtime)
  const run = async (ms: number) => {
    for (let passedMs = 0; passedMs < ms; passedMs += 1_000) {
      await advance(1_000)
      pause.recordRenewal(true)
    }
  }
  const fail = async (ms: number) => {
    pause.recordRenewal(false)
    await advance(ms)
    expect(pause.isActive).toBe(true)
    pause.recordRenewal(true)
  }
  const remainingSeconds = async () => {
    let seconds = 0
    for (; pause.isActive; seconds++) await run(1_000)
    return seconds
  }
  return { run, fail, setClock, remainingSeconds }
}

describe('the expiry pause', () => {
  it.each([
    [300, 30],
    [5, 5],
  ])('[SES-34] with a TTL of %d s, lasts %d s after startup', async (ttlSeconds, expected) => {
    expect(await createPause(ttlSeconds * 1_000).remainingSeconds()).toBe(expected)
  })

  it.each([
    [10, 10],
    [600, 60],
  ])('[SES-34] after an outage of %d s, lasts %d s with a TTL of 60 s', async (outageSeconds, expected) => {
    const { run, fail, remainingSeconds } = createPause(60_000)
    await run(100_000)
    await fail(outageSeconds * 1_000)
    expect(await remainingSeconds()).toBe(expected)
  })

  it('[SES-34] begins as soon as a machine wakes up, although its monotonic clock stood still', async () => {
    const { run, setClock, remainingSeconds } = createPause(60_000)
    await run(100_000)
    setClock(600_000)
    // It takes a second to renew the lease.
    expect(await remainingSeconds()).toBe(61)
  })

  it('[SES-34] is extended, not replaced, by a second outage', async () => {
    const { run, fail, remainingSeconds } = createPause(60_000)
    await run(100_000)
    await fail(40_000)
    await run(10_000)
    await fail(5_000)
    expect(await remainingSeconds()).toBe(35)
  })
})
