import { describe, expect, it } from '@jest/globals'
import { StoreUnavailableError } from '../../../src/backend/sessions/errors.ts'
import { ActiveCount } from '../../../src/backend/sessions/active-count.ts'
import { manualRuntime } from '../../support/manual-runtime.ts'
import { memorySessionStore } from '../../support/memory-session-store.ts'

describe('the active session count', () => {
  it.each([
    ['another number', () => 1],
    ['a failure', () => Promise.reject(new StoreUnavailableError('too slow'))],
  ])('keeps the newer count when an older query returns %s late', async (_, late) => {
    const { runtime, advance } = manualRuntime()
    const store = memorySessionStore(runtime)
    const count = new ActiveCount(store, runtime, 'eu')
    store.countActive = () => runtime.sleep(2_000).then(late)
    const first = count.refresh()
    await advance(1_000)
    store.countActive = async () => 2
    await count.refresh()
    const countedAtMs = count.countedAtMs
    await advance(1_000)
    await first
    expect(count.current).toBe(2)
    expect(count.countedAtMs).toBe(countedAtMs)
  })
})
