import { describe, expect, it } from '@jest/globals'
import { type MatchEvent, routeMatchEvents } from '#src/backend/hooks.ts'
import { ENTRY_TTL_MS } from '#src/backend/matches/ports.ts'
import { within } from '#src/base/runtime-port.ts'
import { testQueues } from '#support/memory-matches.ts'
import {
  asyncCluster,
  dailyQueue,
  DAY_MS,
  forMatches,
  HOUR_MS,
  MINUTE_MS,
  SWEPT_MS,
  TURN_MS,
  unavailable,
} from './fixture.ts'

const NOTIFIED_MS = 30_000
const reject = () => Promise.reject(new Error('the receiver is down'))

/** The first turn has been notified, and that delivery is forgotten. */
async function notifiedMatch(...args: Parameters<typeof asyncCluster>) {
  const cluster = await asyncCluster(...args)
  const match = await cluster.lobby('ann', 'bob')
  await cluster.advance(NOTIFIED_MS)
  expect(cluster.events('match.turn')).toMatchObject([{ data: { user_ids: ['ann'] } }])
  cluster.deliveries.length = 0
  return { ...cluster, match, turns: () => cluster.events('match.turn') }
}

describe('the reminder for a notification', () => {
  /** Makes the store's entries expire, and returns a function that counts those that are left. */
  function expireEntries({ faults, memory, runtime }: Awaited<ReturnType<typeof asyncCluster>>) {
    const expiresAtMs = new Map<string, number>()
    const isStored = (id: string) => (expiresAtMs.get(id) ?? Infinity) > runtime.wallNowMs()

    faults.store.putEntry = (table, partition, entry, deadline) => {
      expiresAtMs.set(`${partition} ${entry.key}`, runtime.wallNowMs() + (entry.ttlMs ?? ENTRY_TTL_MS[table]))
      return memory.putEntry(table, partition, entry, deadline)
    }
    faults.store.listEntries = async (table, partition, ...args) =>
      (await memory.listEntries(table, partition, ...args)).filter(({ key }) =>
        isStored(`${partition} ${key}`),
      )
    return () => [...expiresAtMs.keys()].filter((id) => id.includes('notifications') && isStored(id)).length
  }

  it('[MATCH-964] expires an hour after it was handled', async () => {
    const cluster = await notifiedMatch()
    const countReminders = expireEntries(cluster)
    for (const userId of ['ann', 'bob', 'ann']) await cluster.match.move(userId)
    await cluster.advance(NOTIFIED_MS)
    expect(countReminders()).toBe(3)

    await cluster.skip(HOUR_MS)
    expect(countReminders()).toBe(0)
  })

  it.each([
    ['it was handled', 0],
    ['its retry', NOTIFIED_MS],
  ])('[MATCH-964] survives an outage of eight weeks before %s', async (_when, failingMs) => {
    const cluster = await notifiedMatch()
    const { match, faults, advance, freeze, deliveries, turns } = cluster
    expireEntries(cluster)
    faults.receive = reject
    await match.move('ann')
    await advance(failingMs)

    await freeze(56 * DAY_MS)
    faults.receive = async () => {}
    deliveries.length = 0
    await advance(NOTIFIED_MS)
    expect(turns()).toMatchObject([{ data: { user_ids: ['bob'] } }])
  })

  it('is not handled again if its expiry cannot be shortened', async () => {
    const { match, faults, advance, turns } = await notifiedMatch()
    await match.move('ann')
    faults.store.putEntry = unavailable
    await advance(MINUTE_MS)
    expect(turns()).toHaveLength(1)
  })
})

describe('match.turn', () => {
  it('[MATCH-959] is sent once after 10 to 30 s, even to a player who is online, and does not write the match', async () => {
    const { match, connect, runtime, advance, skipAndSweep, turns } = await notifiedMatch()
    connect('bob').watch([match.matchId])
    const movedAtMs = runtime.wallNowMs()
    const { version } = await match.move('ann')
    await advance(10_000)
    expect(turns()).toEqual([])

    await advance(20_000)
    const expected = {
      id: expect.stringContaining(match.matchId),
      type: 'match.turn',
      timestamp: new Date(movedAtMs).toISOString(),
      data: {
        match_id: match.matchId,
        queue: 'daily',
        user_ids: ['bob'],
        deadline_at: new Date(movedAtMs + TURN_MS).toISOString(),
        summary: 1,
      },
    }
    expect(turns()).toEqual([expected])
    await skipAndSweep(HOUR_MS)
    expect(turns()).toHaveLength(1)
    expect(await match.row()).toMatchObject({ version })
  })

  it('[MATCH-959] is not sent for a turn that a later turn or the end has closed', async () => {
    const { match, advance, turns, events } = await notifiedMatch()
    await match.move('ann')
    await advance(5_000)
    await match.move('bob', { delayMs: null })
    await advance(NOTIFIED_MS)
    expect(turns()).toMatchObject([{ data: { user_ids: ['ann'], deadline_at: null } }])

    await match.move('ann')
    await match.move('bob', { result: 'won' })
    await advance(NOTIFIED_MS)
    expect([turns().length, events('match.ended').length]).toEqual([1, 1])
  })

  it('[MATCH-959] is still sent, once, after events that return no turn', async () => {
    const { match, advance, turns } = await notifiedMatch()
    await match.move('ann')
    await match.move('bob', { keepsTurn: true })
    await advance(NOTIFIED_MS)
    await match.move('bob', { keepsTurn: true })
    await advance(NOTIFIED_MS)
    expect(turns()).toMatchObject([{ data: { user_ids: ['bob'], summary: 2 } }])
  })

  it('[MATCH-959] is sent again with a new ID if a timer returns the same turn as a warning', async () => {
    const { match, advance, skipAndSweep, turns } = await notifiedMatch()
    await match.move('ann', { delayMs: DAY_MS, warningMs: HOUR_MS })
    await advance(NOTIFIED_MS)
    await skipAndSweep(DAY_MS)
    await advance(NOTIFIED_MS)

    expect(turns().map(({ data }) => data.user_ids)).toEqual([['bob'], ['bob']])
    expect(new Set(turns().map(({ id }) => id)).size).toBe(2)
  })

  it('[MATCH-959] has the postponed deadline after the cluster was down', async () => {
    const { match, faults, memory, runtime, freeze, advance, turns } = await notifiedMatch()
    await match.move('ann', { delayMs: HOUR_MS })
    await freeze(DAY_MS)
    faults.store.read = (...args) => (args[0] === 'match_values' ? unavailable() : memory.read(...args))
    await advance(SWEPT_MS)
    Object.assign(faults.store, memory)
    await advance(NOTIFIED_MS)

    expect(turns()).toHaveLength(1)
    expect(Date.parse(turns()[0].data.deadline_at) - runtime.wallNowMs()).toBeGreaterThan(HOUR_MS - MINUTE_MS)
  })

  it('[MATCH-960] is retried with the same ID while the receiver is down for an hour, and so is match.ended', async () => {
    const { match, lobby, faults, deliveries, skipAndSweep, advance, turns, events } = await notifiedMatch()
    faults.receive = reject
    await match.move('ann')
    await (await lobby('cid', 'dan')).move('cid', { result: 'won' })
    await advance(2 * MINUTE_MS)
    for (let count = 0; count < 12; count++) await skipAndSweep(5 * MINUTE_MS)

    const failed = [turns(), events('match.ended')]
    for (const attempts of failed) {
      expect(attempts.length).toBeGreaterThan(5)
      expect(attempts.length).toBeLessThan(20)
    }

    faults.receive = async () => {}
    deliveries.length = 0
    for (let count = 0; count < 3; count++) await skipAndSweep(15 * MINUTE_MS)
    expect([turns(), events('match.ended')]).toEqual(failed.map((attempts) => attempts.slice(0, 1)))
  })

  it('[MATCH-960] is no longer retried once the turn has closed', async () => {
    const { match, faults, deliveries, advance, skipAndSweep, turns } = await notifiedMatch()
    faults.receive = reject
    await match.move('ann')
    await advance(NOTIFIED_MS)

    faults.receive = async () => {}
    deliveries.length = 0
    await match.move('bob')
    await skipAndSweep(HOUR_MS)
    expect(turns()).toMatchObject([{ data: { user_ids: ['ann'] } }])
  })

  it('[MATCH-960] is dropped with an error after 24 hours', async () => {
    const { match, faults, errors, skipAndSweep, recordStatements } = await notifiedMatch()
    faults.receive = reject
    await match.move('ann')
    await skipAndSweep(23 * HOUR_MS)
    expect(errors).toEqual([])

    await skipAndSweep(HOUR_MS)
    expect(errors).toEqual([{ match_id: match.matchId, queue: 'daily', error: 'the receiver is down' }])
    const statements = recordStatements()
    await skipAndSweep(HOUR_MS)
    expect(forMatches(statements)).toEqual([])
  })

  it('[MATCH-960] delays no deadline while the receiver hangs', async () => {
    const { match, lobby, faults, advance } = await notifiedMatch()
    faults.receive = (_url, deadline) => within(deadline, 'the receiver', new Promise(() => {}))
    for (let count = 0; count < 40; count++) {
      await lobby(`host-${count}`, `guest-${count}`)
      await advance(500)
    }

    await match.move('ann', { delayMs: 10_000 })
    await advance(10_000 + 12_500)
    expect(await match.row()).toMatchObject({ resultJson: '"timeout"' })
  })

  it('[MATCH-960] stores no reminder in a queue without a receiver', async () => {
    const { lobby, recordStatements } = await asyncCluster({ webhook: undefined })
    const match = await lobby('ann', 'bob')
    const statements = recordStatements()
    await match.move('ann')
    expect(statements).toEqual(['read matches', 'compareAndSet matches'])
  })
})

describe('onMatchEvent', () => {
  async function hookedCluster(onMatchEvent: (event: MatchEvent) => unknown, webhook?: string) {
    const urls: string[] = []
    const send = async (url: string) => void urls.push(url)
    const { queues, webhooks } = routeMatchEvents(onMatchEvent, testQueues(dailyQueue({ webhook })), { send })

    const cluster = await asyncCluster(queues.get('daily'))
    cluster.faults.receive = (url, deadline) => {
      const { id = '', body = '' } = cluster.deliveries.at(-1) ?? {}
      return webhooks.send(url, id, body, deadline)
    }
    return { ...cluster, urls, match: await cluster.lobby('ann', 'bob') }
  }

  it('[MATCH-961] receives the turns and the result of a queue without a webhook', async () => {
    const received: MatchEvent[] = []
    const { match, advance, urls } = await hookedCluster((event) => received.push(event))
    await advance(NOTIFIED_MS)
    await match.move('ann', { result: 'won' })
    await advance(NOTIFIED_MS)

    const common = { id: expect.stringContaining(match.matchId), signal: expect.any(AbortSignal) }
    expect(received).toMatchObject([
      { ...common, type: 'match.turn', data: { user_ids: ['ann'] } },
      { ...common, type: 'match.ended', data: { result: 'won' } },
    ])
    expect(urls).toEqual([])
  })

  it('[MATCH-961] is not called for a queue with a webhook', async () => {
    const received: MatchEvent[] = []
    const { advance, urls } = await hookedCluster((event) => received.push(event), 'http://studio')
    await advance(NOTIFIED_MS)
    expect([received, urls]).toEqual([[], ['http://studio']])
  })

  it('[MATCH-961] is retried with the same ID if it throws or hangs', async () => {
    const received: MatchEvent[] = []
    const { advance, skipAndSweep } = await hookedCluster((event) => {
      if (received.push(event) === 1) throw new Error('a bug')
      return received.length === 2 ? new Promise(() => {}) : undefined
    })
    for (let count = 0; count < 5; count++) await skipAndSweep(MINUTE_MS).then(() => advance(5_000))

    expect(received.map(({ id }) => id)).toEqual(Array(3).fill(received[0]?.id))
    expect(received[1]?.signal.aborted).toBe(true)
  })
})
