import { mock } from 'node:test'
import { afterEach, beforeEach, expect, it, jest } from '@jest/globals'
import { Servers } from '#src/client/servers.ts'
import { enableMockTimers } from '#support/mock-timers.ts'

const STEP_MS = 10
const REGIONS = ['eu', 'us'].map((region) => ({ region, url: `http://${region}` }))

beforeEach(() => {
  enableMockTimers({ apis: ['setTimeout', 'Date'], now: 1_000_000 })
  jest.spyOn(performance, 'now').mockImplementation(() => Date.now())
})

afterEach(() => {
  mock.timers.reset()
  jest.restoreAllMocks()
})

/** Advances virtual time until the promise resolves, and returns how long that took. */
async function timeMs(promise: Promise<unknown>): Promise<number> {
  const startMs = Date.now()
  const nextTurn = () => new Promise((resolve) => setImmediate(resolve, 'pending'))
  while ((await Promise.race([promise, nextTurn()])) === 'pending') mock.timers.tick(STEP_MS)
  return Date.now() - startMs
}

const delay = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms))

/** Connects as a player who is 20 ms from eu. Each request to us waits for `reachUs`. */
async function connectNearEu(reachUs: () => Promise<unknown>): Promise<Servers> {
  jest.spyOn(globalThis, 'fetch').mockImplementation(async (url) => {
    const region = new URL(url as string).hostname
    await (region === 'us' ? reachUs() : delay(20))
    const text = async () => JSON.stringify({ regions: REGIONS, server_region: region })
    return { ok: true, status: 200, text } as Response
  })
  const servers = new Servers(['http://eu'], undefined)
  await timeMs(servers.measure(undefined))
  return servers
}

it('[CLIENT-1501] a ticket waits for the distant region that connecting did not wait for', async () => {
  const servers = await connectNearEu(() => delay(220))
  expect(Object.fromEntries(servers.latencies)).toEqual({ eu: 20 })

  await timeMs(servers.confirmLatencies())
  expect(Object.fromEntries(servers.latencies)).toEqual({ eu: 20, us: 220 })
})

it('[CLIENT-1501] a distant region’s first sample is confirmed too', async () => {
  const delaysMs = [120, 400]
  const servers = await connectNearEu(() => delay(delaysMs.shift() ?? 120))

  await timeMs(servers.confirmLatencies())
  expect(Object.fromEntries(servers.latencies)).toEqual({ eu: 20, us: 120 })
})

it('[CLIENT-1501] a region that refuses connections delays no ticket', async () => {
  const servers = await connectNearEu(() => Promise.reject(new TypeError('fetch failed')))
  expect(await timeMs(servers.confirmLatencies())).toBe(2 * 20)
})

it('[CLIENT-1501] a silent region delays a ticket only in the first 1.5 seconds', async () => {
  const servers = await connectNearEu(() => new Promise(() => {}))
  expect(await timeMs(servers.confirmLatencies())).toBeLessThan(1_500)
  expect(await timeMs(servers.confirmLatencies())).toBe(0)
})
