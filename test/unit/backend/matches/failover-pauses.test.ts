import { describe, expect, it, jest } from '@jest/globals'
import { connectedMatch, TURN_MS } from './presence-fixture.ts'

describe("the match clock when a member's server fails", () => {
  it.each([500, 3_000, 12_000])(
    '[MATCH-423] stands still until the member is back after %d ms',
    async (failoverMs) => {
      const { killMain, advance, connect, elapsedMs, events } = await connectedMatch()
      await killMain()
      await advance(failoverMs)
      connect('ann')
      await advance(500 + 2_000)
      expect(await elapsedMs()).toBe(2_000)

      await advance(30_000)
      expect(await elapsedMs()).toBe(32_000)
      expect(await events()).toEqual(['move bob', 'move bob'])
    },
  )

  it('[MATCH-423] keeps a turn that would end before the leases show the failure', async () => {
    const { killMain, advance, events } = await connectedMatch()
    await advance(TURN_MS - 2_400)
    await killMain()
    await advance(12_000)
    expect(await events()).toEqual([])
    await advance(7_000)
    expect(await events()).toEqual(['timer'])
  })

  it('[MATCH-423] notifies the opponent, resumes after 15 s, and then counts toward away_seconds', async () => {
    const { killMain, advance, bob, away, elapsedMs } = await connectedMatch()
    await advance(1_500)
    await killMain()
    await advance(5_000)
    expect(bob.latest()).toMatchObject({ type: 'clock', outage: false })
    expect(bob.latest()?.['resumes_in_ms']).toBeGreaterThan(10_000)
    expect(await elapsedMs()).toBe(1_500)

    await advance(19_000)
    expect(await away()).toEqual([])
    await advance(2_000)
    expect(await away()).toEqual(['ann'])
    expect(await elapsedMs()).toBe(27_500 - 15_000)
  })

  it('[MATCH-423] pauses for at most 15 s, however often the server fails', async () => {
    const { lease, advance, elapsedMs } = await connectedMatch()
    for (let count = 0; count < 4; count++) {
      lease.isRenewed = false
      await advance(8_000)
      lease.isRenewed = true
      await advance(4_000)
      await elapsedMs()
    }
    expect(await elapsedMs()).toBe(48_000 - 15_000)
  })

  it("[MATCH-423] keeps the pause of a server's first failure when the server fails again", async () => {
    const { lease, advance, elapsedMs } = await connectedMatch()
    for (const failureMs of [6_000, 4_000]) {
      lease.isRenewed = false
      await advance(failureMs)
      lease.isRenewed = true
      await advance(2_000)
    }
    // The second failure ended with a renewal 500 ms ago.
    expect(await elapsedMs()).toBe(500)
  })

  it('[MATCH-423] credits a failure that coincides with an outage once', async () => {
    const { killMain, faults, memory, advance, elapsedMs } = await connectedMatch()
    await killMain()
    faults.store.check = () => Promise.reject(new Error('the store is down'))
    await advance(6_000)
    Object.assign(faults.store, memory)
    await advance(14_000)
    // The last renewal was 500 ms before the failure.
    expect(await elapsedMs()).toBe(20_000 - 14_500)
  })

  it.each([4_000, 11_000])(
    '[MATCH-424] keeps running if the member disconnected %d ms earlier',
    async (earlierMs) => {
      const { ann, killMain, advance, connect, elapsedMs } = await connectedMatch()
      ann.close()
      await advance(earlierMs)
      await killMain()
      await advance(10_000)
      connect('ann')
      await advance(1_000)
      expect(await elapsedMs()).toBe(earlierMs + 11_000)
    },
  )

  it('[MATCH-427] stands still in other matches while moves are shed, but only for a minute after the failure', async () => {
    const { ann, bob, connect, faults, load, killMain, advance, elapsedMs } = await connectedMatch()
    ann.close()
    connect('ann')
    load.isShedding = true
    await advance(11_500)
    expect(await elapsedMs()).toBe(11_500)

    await killMain()
    await advance(6_000)
    const read = jest.spyOn(faults.store, 'read')
    await advance(24_000)
    expect(read).not.toHaveBeenCalled()
    expect(bob.messages).toContainEqual({ type: 'busy' })
    expect(bob.latest()).toMatchObject({ type: 'clock', outage: true })
    expect(await elapsedMs()).toBe(11_500)
    await advance(45_000)
    expect(bob.latest()).toMatchObject({ type: 'clock', outage: false })
    expect(await elapsedMs()).toBe(11_500 + 10_000)
  })

  it('is not polled more often once the failure is known', async () => {
    const { killMain, faults, advance } = await connectedMatch()
    await killMain()
    faults.isMainAlive = false
    await advance(6_000)
    const read = jest.spyOn(faults.store, 'read')
    await advance(10_000)
    expect(read).toHaveBeenCalledTimes(1)
  })

  it('[MATCH-424] gives nothing to a player who connects to a server that failed earlier', async () => {
    const { connect, connectToMain, lease, advance, elapsedMs } = await connectedMatch()
    connect('ann')
    await advance(4_000)
    lease.isRenewed = false
    await advance(10_000)
    lease.isRenewed = true
    for (const reconnect of [connectToMain, connect]) {
      await advance(3_000)
      reconnect('ann')
    }
    await advance(1_000)
    expect(await elapsedMs()).toBe(21_000)
  })

  it('[MATCH-424] fires the timer if the server misses pings but renews its lease', async () => {
    const { faults, advance, bob } = await connectedMatch()
    faults.dropsEvents = true
    await advance(TURN_MS + 3_000)
    expect(bob.latest()).toMatchObject({ match: { state: [{}, {}, { event: 'timer' }], resumes_in_ms: 0 } })
  })
})
