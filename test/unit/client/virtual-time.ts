import { mock } from 'node:test'
import { afterEach, beforeEach, jest } from '@jest/globals'
import { RetryBudget } from '#src/client/retry-budget.ts'
import { enableMockTimers } from '#support/mock-timers.ts'
import { useFakeSockets } from './fake-socket.ts'
import type { Reply } from './virtual-match.ts'

const STEP_MS = 100

/** Starts each test of the calling file at time 0, without a network. Every jittered wait takes its longest time. */
export function useVirtualTime(): void {
  useFakeSockets()

  beforeEach(() => {
    enableMockTimers({ apis: ['setTimeout', 'setInterval', 'Date'] })
    jest.spyOn(performance, 'now').mockImplementation(() => Date.now())
    jest.spyOn(Math, 'random').mockReturnValue(1)
  })
  afterEach(() => mock.timers.reset())
}

export async function pass(ms: number): Promise<void> {
  for (let passedMs = 0; passedMs < ms; passedMs += STEP_MS) {
    await new Promise(setImmediate)
    mock.timers.tick(STEP_MS)
  }
  await new Promise(setImmediate)
}

/** A reply that never arrives. */
export const hang = () => new Promise<Reply>(() => {})
export const refuse = () => Promise.reject<Reply>(new TypeError('refused'))

/** Responds to every HTTP request. Returns a growing list of the requests, such as `eu/regions at 500`. */
export function serve(respond: (host: string, action: string) => Reply | Promise<Reply>): string[] {
  const requests: string[] = []

  globalThis.fetch = async (url, init) => {
    const { host, pathname } = new URL(url as string)
    const action = pathname.split('/').at(-1) ?? ''
    requests.push(`${host}/${action} at ${Date.now()}`)

    const aborted = new Promise<never>((_resolve, reject) => init?.signal?.addEventListener('abort', reject))
    const [status, json, retryAfter] = await Promise.race([respond(host, action), aborted])
    const headers = new Headers(retryAfter ? { 'retry-after': retryAfter } : {})
    return { ok: status < 300, status, headers, text: async () => JSON.stringify(json) } as Response
  }
  return requests
}

export function budgetWith(tokens: number): RetryBudget {
  const budget = new RetryBudget()
  budget.trySpend(10 - tokens)
  return budget
}

/** Returns how many whole tokens the budget had. */
export function spendAll(budget: RetryBudget): number {
  let tokens = 0
  while (budget.trySpend()) tokens += 1
  return tokens
}
