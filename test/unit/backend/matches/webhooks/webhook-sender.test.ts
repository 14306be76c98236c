import { describe, expect, it } from '@jest/globals'
import { matchEndedEvent } from '#src/backend/schemas/match.ts'
import type { Queue } from '#src/backend/matchmaking/queue.ts'
import { StoreUnavailableError } from '#src/backend/storage/errors.ts'
import { within } from '#src/base/runtime-port.ts'
import { createCluster, player } from '#support/backend/match-cluster.ts'

const WEBHOOK = 'http://studio/results'
const MINUTE_MS = 60_000

const createStudio = (queue: Partial<Queue> = {}) =>
  createCluster([
    { webhook: WEBHOOK, ...queue },
    { name: 'other', webhook: 'http://other' },
  ])
const refuse = () => Promise.reject(new Error('connection refused'))

describe('the match.ended webhook', () => {
  it('[MATCH-95] is sent as soon as the match ends, and not again', async () => {
    const { put, play, deliveries, advance } = createStudio({ maxDurationMs: MINUTE_MS })
    await put('ann', 1, { skill: 20, dataJson: '{"hero":"mage"}' })
    const match = await play('bob')
    await match.end(player('ann'), { winner: 0 })
    await advance(1)
    const { data } = matchEndedEvent.parse(JSON.parse(deliveries[0]?.body ?? ''))
    expect(data).toMatchObject({
      match_id: match.matchId,
      end_reason: 'finished',
      result: { winner: 0 },
      left: [],
    })
    expect(data.teams.flat()).toContainEqual({ user_id: 'ann', skill: 20, data: { hero: 'mage' } })
    await advance(3 * MINUTE_MS)
    expect(deliveries).toMatchObject([
      { url: WEBHOOK, id: expect.stringMatching(`^${match.matchId}_[0-9a-f]{32}$`) },
    ])
  })

  it('[MATCH-95] is sent for a match that expires while nobody is connected', async () => {
    const { play, deliveries, advance } = createStudio({ maxDurationMs: 15 * MINUTE_MS })
    await play('ann', 'bob')
    await advance(15 * MINUTE_MS + 30_000)
    expect(deliveries.map(({ body }) => JSON.parse(body).data.end_reason)).toEqual(['expired'])
  })

  it('[MATCH-95] is sent by another server if the server that ended the match dies first', async () => {
    const { play, regional, deliveries, advance } = createStudio()
    const match = await play('ann', 'bob')
    await regional.stop()
    await match.end(player('ann'), 'won')
    await advance(10_000)
    expect(deliveries).toEqual([])
    await advance(20_000)
    expect(deliveries).toHaveLength(1)
  })

  it('[MATCH-95] is retried with backoff and the same body while the receiver is down', async () => {
    const { play, faults, deliveries, advance } = createStudio({ maxDurationMs: 2 * MINUTE_MS })
    const match = await play('ann', 'bob')
    faults.receive = refuse
    await match.end(player('ann'), 'won')
    await advance(10 * MINUTE_MS)
    expect(deliveries.length).toBeGreaterThan(5)
    expect(deliveries.length).toBeLessThan(15)
    faults.receive = async () => {}
    await advance(6 * MINUTE_MS)
    expect(await match.get()).toMatchObject({ webhook: 'delivered' })
    expect(new Set(deliveries.map(({ id, body }) => id + body)).size).toBe(1)
  })

  it('[MATCH-95] is given up after 24 hours', async () => {
    const { play, faults, memory, deliveries, runtime, advance } = createStudio()
    faults.receive = refuse
    const { version, ...ended } = await (await play('ann', 'bob')).end(player('ann'), 'won')
    const data = JSON.stringify({ ...ended, endedAtMs: runtime.wallNowMs() - 24 * 60 * MINUTE_MS })
    await memory.compareAndSet('matches', ended.matchId, version, { version, data }, runtime.deadline(1_000))
    await advance(20 * MINUTE_MS)
    expect(deliveries).toHaveLength(2)
  })

  it('[MATCH-95] is delayed neither by another queue’s receiver that hangs, nor by a backlog of several pages', async () => {
    const { put, get, matchOf, faults, advance } = createStudio()
    const ids = []
    for (let pair = 0; pair < 600; pair++)
      for (const side of 'ab')
        await put(`${pair}${side}`, 1, { queue: pair < 100 ? 'other' : 'duel', pool: String(pair) })
    await advance(2_000)
    let isDown = true
    faults.receive = async (url, deadline) => {
      if (url !== WEBHOOK) await within(deadline, 'the request', new Promise(() => {}))
      if (isDown) await refuse()
    }
    for (let pair = 0; pair < 600; pair++) {
      ids.push((await get(`${pair}a`)).ticket.matchId ?? '')
      await matchOf(ids[pair] ?? '').end({ kind: 'operator' }, pair)
    }
    await advance(1_000)
    isDown = false
    await advance(30_000)
    const matches = await Promise.all(ids.map((id) => matchOf(id).get()))
    expect(matches.filter(({ webhook }) => webhook === 'delivered')).toHaveLength(500)
  })

  it('[MATCH-95] gets through a backlog while every fifth read fails', async () => {
    const { play, regional, faults, memory, deliveries, advance } = createStudio()
    const matches = []
    for (let pair = 0; pair < 120; pair++) matches.push(await play(`${pair}a`, `${pair}b`))
    await regional.stop()
    for (const match of matches) await match.end({ kind: 'operator' }, null)
    let reads = 0
    faults.store.read = (...args) =>
      ++reads % 5 === 0 ? Promise.reject(new StoreUnavailableError('slow')) : memory.read(...args)
    await advance(MINUTE_MS)
    expect([deliveries.length, reads < 200]).toEqual([120, true])
  })

  it('[MATCH-95] keeps a match from ending if its reminder cannot be stored', async () => {
    const { play, faults } = createStudio()
    const match = await play('ann', 'bob')
    faults.store.putEntry = () => Promise.reject(new StoreUnavailableError('no quorum'))
    await expect(match.end(player('ann'), 'won')).rejects.toMatchObject({ code: 'store_unavailable' })
    expect(await match.get()).toMatchObject({ status: 'running' })
  })

  it('[MATCH-95] costs nothing in a queue without a webhook', async () => {
    const { play, faults, advance } = createCluster()
    const fail = () => Promise.reject(new Error('unexpected'))
    Object.assign(faults.store, { putEntry: fail, listEntries: fail })
    await (await play('ann', 'bob')).end(player('ann'), 'won')
    await advance(MINUTE_MS)
  })
})
