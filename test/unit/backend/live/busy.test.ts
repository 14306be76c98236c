// Tests when a server sends `busy`: while a score waits for the store, and while the server is saturated.
import { describe, expect, it, jest } from '@jest/globals'
import { StoreUnavailableError } from '#src/backend/storage/errors.ts'
import { createFeeds } from '#support/backend/feeds-fixture.ts'

const STUCK_SCORE = { type: 'score', score: 13 }

/** Creates a server whose store fails to save `STUCK_SCORE`, and saves any other score. */
async function createServer() {
  let leaseRenewedAtMs = -Infinity
  const server = await createFeeds({ leaseRenewedAtMs: () => leaseRenewedAtMs })
  const { players, runtime } = server
  const failedAtMs: number[] = []
  const write = players.write.bind(players)
  jest.spyOn(players, 'write').mockImplementation(async (...args) => {
    if (args[1].score !== 13n) return write(...args)
    failedAtMs.push(runtime.monotonicNowMs())
    throw new StoreUnavailableError('timed out')
  })
  const [waiting, other] = [await server.connect(), await server.connect()]
  const writes = {
    'another score': () => other.say({ type: 'score', score: 1 }),
    'a lease renewal': () => void (leaseRenewedAtMs = runtime.monotonicNowMs()),
  }
  return { ...server, waiting, other, writes, failedAtMs }
}

it.each(['another score', 'a lease renewal'] as const)(
  '[LIVE-20] only a waiting client is notified that the server is busy, for 3 s after %s',
  async (evidence) => {
    const { waiting, other, writes, advance } = await createServer()
    waiting.say(STUCK_SCORE)
    await advance(500)
    writes[evidence]()
    await advance(3_000)
    expect(waiting.take('busy')).toHaveLength(3)
    await advance(10_000)
    expect([waiting.take('busy'), other.take('busy')]).toEqual([[], []])
  },
)

it('[LIVE-20] a server that was just cut off is not busy, even though it can still read', async () => {
  const { waiting, writes, advance, connect } = await createServer()
  for (const write of Object.values(writes)) write()
  waiting.say(STUCK_SCORE)
  await advance(500)
  expect((await connect()).take('session')).toHaveLength(1)
  await advance(10_000)
  expect(waiting.take('busy')).toEqual([])
})

it('[LIVE-20] the retries of a score slow down to one every 2 to 4 s, at random times', async () => {
  const { waiting, advance, failedAtMs } = await createServer()
  waiting.say(STUCK_SCORE)
  await advance(60_000)
  const delays = failedAtMs.slice(1).map((atMs, index) => atMs - (failedAtMs[index] ?? 0))
  expect(delays[0]).toBeLessThanOrEqual(1_000)
  expect(Math.min(...delays.slice(2))).toBeGreaterThanOrEqual(2_000)
  expect(Math.max(...delays)).toBeLessThanOrEqual(4_000)
  expect(new Set(delays.map(Math.round)).size).toBeGreaterThan(10)
})

describe('a saturated server', () => {
  const BUSY_LASTS_MS = 4_000
  const PING = { type: 'ping' }

  async function createSaturatedServer() {
    const load = { isLoopSaturated: false, isStoreSaturated: false }
    const outageMonitor = { isStoreResponding: true, hasLostStore: false }
    const server = await createFeeds({ load, outageMonitor })

    const [client, other] = [await server.connect(), await server.connect()]
    await server.advance(100)
    return { ...server, load, outageMonitor, client, other }
  }

  it('[LOAD-23] stops all pings with the first one that it gets, and keeps them stopped', async () => {
    const { load, client, other, advance } = await createSaturatedServer()
    load.isLoopSaturated = true
    other.say(PING)
    expect([other.take('pong').length, client.take('busy').length]).toEqual([1, 1])

    for (let period = 0; period < 10; period++) {
      await advance(BUSY_LASTS_MS - 500)
      expect([1, 2]).toContain(client.take('busy').length)
    }

    load.isLoopSaturated = false
    await advance(BUSY_LASTS_MS)
    expect(client.take('busy')).toEqual([])
  })

  it('[LOAD-23] does not hold its players once it has lost the store', async () => {
    const { load, outageMonitor, client, advance } = await createSaturatedServer()
    load.isLoopSaturated = outageMonitor.hasLostStore = true
    await advance(BUSY_LASTS_MS)
    expect(client.take('busy')).toEqual([])
  })

  it('[LOAD-23] is also busy while the store is overloaded, unless the store hangs', async () => {
    const { load, outageMonitor, client, advance } = await createSaturatedServer()
    load.isStoreSaturated = true
    await advance(1_000)
    expect(client.take('busy')).toHaveLength(1)

    outageMonitor.isStoreResponding = false
    await advance(BUSY_LASTS_MS)
    expect(client.take('busy')).toEqual([])
  })
})
