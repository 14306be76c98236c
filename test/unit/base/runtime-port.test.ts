import { getEventListeners } from 'node:events'
import { describe, expect, it } from '@jest/globals'
import { sleep, within } from '#src/base/runtime-port.ts'
import { DeadlineExceededError } from '#src/base/errors.ts'
import { manualRuntime } from '#support/manual-runtime.ts'

describe('a deadline', () => {
  it('expires on time and reports the remaining time', async () => {
    const { runtime, advance } = manualRuntime()
    const deadline = runtime.deadline(1_000)
    await advance(400)
    expect(deadline.remainingMs()).toBe(600)
    expect(deadline.expired).toBe(false)
    await advance(600)
    expect(deadline.expired).toBe(true)
    expect(deadline.signal.reason).toBeInstanceOf(DeadlineExceededError)
    expect(() => deadline.throwIfExpired('the start')).toThrow('the deadline passed before the start')
  })

  it('expires immediately with the given reason when it is canceled', () => {
    const { runtime } = manualRuntime()
    const deadline = runtime.deadline(1_000)
    deadline.cancel('the client went away')
    expect(deadline.expired).toBe(true)
    expect(String(deadline.signal.reason)).toContain('the client went away')
  })

  it('does not fire after it is disposed', async () => {
    const { runtime, advance } = manualRuntime()
    const deadline = runtime.deadline(1_000)
    deadline.dispose()
    await advance(2_000)
    expect(deadline.signal.aborted).toBe(false)
  })
})

describe('waiting until a deadline', () => {
  it('returns the result or the error of the operation', async () => {
    const { runtime } = manualRuntime()
    const deadline = runtime.deadline(1_000)
    await expect(within(deadline, 'work', Promise.resolve(7))).resolves.toBe(7)
    await expect(within(deadline, 'work', Promise.reject(new Error('broken')))).rejects.toThrow('broken')
  })

  it('stops waiting at the deadline', async () => {
    const { runtime, advance } = manualRuntime()
    const waiting = within(runtime.deadline(1_000), 'the store', new Promise(() => {}))
    const outcome = expect(waiting).rejects.toThrow('the store timed out')
    await advance(1_000)
    await outcome
  })

  it('rejects immediately if the deadline has already passed', async () => {
    const { runtime } = manualRuntime()
    await expect(within(runtime.deadline(0), 'the store', new Promise(() => {}))).rejects.toThrow(
      DeadlineExceededError,
    )
  })
})

it('wakes all of a signal’s sleepers through one listener', async () => {
  const stop = new AbortController()
  const sleeping = Array.from({ length: 100 }, () => sleep(() => () => {}, 60_000, stop.signal))
  expect(getEventListeners(stop.signal, 'abort')).toHaveLength(1)
  stop.abort()
  await Promise.all(sleeping)
})
