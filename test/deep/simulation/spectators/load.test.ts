import { randomUUID } from 'node:crypto'
import { describe, expect, it } from '@jest/globals'
import { MAX_SPECTATED_MATCHES } from '#src/backend/matches/spectators/spectator-cache.ts'
import { guestToken } from '#support/backend/match-fixture.ts'
import { never, spectatedMatch, unavailable } from './fixture.ts'

type Fixture = Awaited<ReturnType<typeof spectatedMatch>>

/** A thousand spectators each poll once per second. Returns the distinct outcomes. */
async function pollForFourSeconds({ poll, advance }: Fixture): Promise<string[]> {
  const polls = []
  for (let step = 0; step < 40; step++) {
    polls.push(...Array.from({ length: 100 }, () => poll()))
    await advance(100)
  }

  await advance(3_000)
  return [...new Set(await Promise.all(polls))]
}

describe('a thousand spectators', () => {
  it('[MATCH-781] cause one local, low-priority read per second, and one call of spectate', async () => {
    const match = await spectatedMatch()
    expect(await pollForFourSeconds(match)).toEqual(['ok'])

    const reads = match.readsOf(match.id).map(([, , level, { priority }]) => [level, priority])
    expect(reads).toEqual(Array.from({ length: 4 }, () => ['local', 'low']))
    expect(match.spectate).toHaveBeenCalledTimes(1)
  })

  it.each([
    ['has no such match', async () => undefined, 'match_not_found', 4],
    ['fails', unavailable, 'store_unavailable', 4],
    ['stalls', never, 'deadline_exceeded', 2],
  ])('[MATCH-781] cause no more reads if the store %s', async (_fault, read, code, reads) => {
    const match = await spectatedMatch()
    match.store.read.mockImplementation(read)

    expect(await pollForFourSeconds(match)).toEqual([code])
    expect(match.readsOf(match.id)).toHaveLength(reads)
  })
})

describe('spectators and players', () => {
  it('[MATCH-783] a poll does not fire a timer that is due', async () => {
    const { id, store, memory, runtime, watch } = await spectatedMatch()
    const row = await memory.read('matches', id, 'local', runtime.deadline(1))
    const data = JSON.stringify({ ...JSON.parse(row?.data ?? ''), timerAtMs: 0 })
    store.read.mockResolvedValue(row && { ...row, data })

    expect((await watch()).body.state).toEqual({ last: 'start' })
    expect(store.compareAndSet).not.toHaveBeenCalled()
  })

  it("[MATCH-783] a move does not wait for a spectator's read", async () => {
    const { store, poll, move } = await spectatedMatch()
    store.read.mockImplementationOnce(never)
    void poll()

    expect((await move('e4')).status).toBe(200)
  })

  it('[MATCH-783] guests who poll random IDs are limited, but not the players at their address', async () => {
    const { store, send, watch, move } = await spectatedMatch()
    for (let guest = 0; guest < 105; guest++) {
      const token = guestToken(`pupil-${guest}`)
      for (let poll = 0; poll < 10; poll++) await send(token, `GET /game/matches/${randomUUID()}/public`)
    }

    expect(store.read).toHaveBeenCalledTimes(1_000)
    expect((await watch('ann')).status).toBe(429)
    expect((await move('e4')).status).toBe(200)
  })

  it('[MATCH-781] a flood of IDs does not evict a watched match', async () => {
    const { id, poll, advance, readsOf, spectate } = await spectatedMatch()
    await poll()
    const flood = await Promise.all(Array.from({ length: MAX_SPECTATED_MATCHES }, () => poll(randomUUID())))
    expect(flood.slice(-2)).toEqual(['match_not_found', 'overloaded'])

    for (const outcome of ['overloaded', 'match_not_found']) {
      await advance(2_000)
      expect([await poll(randomUUID()), await poll()]).toEqual([outcome, 'ok'])
    }
    expect(readsOf(id)).toHaveLength(3)
    expect(spectate).toHaveBeenCalledTimes(1)
  })
})
