import { describe, expect, it } from '@jest/globals'
import {
  Breaker,
  Breakers,
  FAILURES_UNTIL_OPEN,
  INITIAL_COOLDOWN_MS,
  MAX_COOLDOWN_MS,
} from '#src/backend/regions/dispatch/breakers.ts'
import { manualRuntime } from '#support/manual-runtime.ts'
import { regionServer } from '#support/region-server.ts'

function openBreaker(): Breaker {
  const breaker = new Breaker()
  for (let count = 0; count < FAILURES_UNTIL_OPEN; count++) breaker.failed(0)
  return breaker
}

describe('a circuit breaker', () => {
  it('[FWD-5] opens after exactly five consecutive failures', () => {
    const breaker = new Breaker()
    for (let count = 1; count < FAILURES_UNTIL_OPEN; count++) breaker.failed(0)
    expect(breaker.tryAcquire(0)).toBe(true)
    breaker.failed(0)
    expect(breaker.state).toBe('open')
    expect(breaker.tryAcquire(INITIAL_COOLDOWN_MS - 1)).toBe(false)
  })

  it('[FWD-5] counts only consecutive failures', () => {
    const breaker = new Breaker()
    for (let count = 0; count < 3 * FAILURES_UNTIL_OPEN; count++) {
      breaker.failed(0)
      if (count % 2 === 1) breaker.succeeded()
    }
    expect(breaker.state).toBe('closed')
  })

  it('[FWD-5] allows one trial request after a cooldown, and closes if the trial succeeds', () => {
    const breaker = openBreaker()
    expect(breaker.tryAcquire(INITIAL_COOLDOWN_MS)).toBe(true)
    expect(breaker.tryAcquire(INITIAL_COOLDOWN_MS)).toBe(false)
    breaker.succeeded()
    expect(breaker.state).toBe('closed')
    expect(breaker.tryAcquire(INITIAL_COOLDOWN_MS)).toBe(true)
  })

  it('[FWD-5] doubles the cooldown after each failed trial, up to a limit', () => {
    const breaker = openBreaker()
    let nowMs = 0
    let cooldownMs = INITIAL_COOLDOWN_MS
    for (let tries = 0; tries < 10; tries++) {
      expect(breaker.tryAcquire(nowMs + cooldownMs - 1)).toBe(false)
      nowMs += cooldownMs
      expect(breaker.tryAcquire(nowMs)).toBe(true)
      breaker.failed(nowMs)
      cooldownMs = Math.min(2 * cooldownMs, MAX_COOLDOWN_MS)
    }
    expect(cooldownMs).toBe(MAX_COOLDOWN_MS)
  })
})

const server = (instance: string) => regionServer('eu', { instance, baseUrl: `http://${instance}:8081` })

describe('the circuit breakers on the main server', () => {
  it('[FWD-5] are counted by region, excluding servers that are no longer registered', () => {
    const breakers = new Breakers(manualRuntime().runtime, {
      startForwarded: () => {},
      breakerChanged: () => {},
    })
    const [failing, alive] = [server('a'), server('b')]
    for (let count = 0; count < FAILURES_UNTIL_OPEN; count++) breakers.failed(failing)
    expect([...breakers.openByRegion([failing, alive])]).toEqual([['eu', 1]])
    expect([...breakers.openByRegion([alive])]).toEqual([['eu', 0]])
  })
})
