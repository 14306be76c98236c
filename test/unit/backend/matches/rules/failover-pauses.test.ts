import { describe, expect, it, jest } from '@jest/globals'
import { connectedMatch, TURN_MS } from '../presence/fixture.ts'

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

  it('[MATCH-427] keeps a turn at a server that sheds moves, even if the overload delays the leases', async () => {
    const { ann, connect, lease, faults, killMain, advance, events } = await connectedMatch()
    ann.close()
    connect('ann')
    await advance(TURN_MS - 8_000)
    await killMain()
    await advance(6_000)

    lease.isReadable = false
    faults.load.isHighPriorityLate = true
    await advance(20_000)
    expect(await events()).toEqual([])

    faults.load.isHighPriorityLate = false
    await advance(20_000)
    expect(await events()).toEqual(['timer'])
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

describe.each([
  ['whose lease this server has read', true],
  ['that this server knows only from the match, as after a restart', false],
])('the match clock after an outage that took down a server %s', (_name, readsLeases) => {
  /** Returns at the recovery. A probe notices it within a second. */
  async function afterOutage() {
    const cluster = await connectedMatch({}, readsLeases)
    const { killMain, faults, memory, advance } = cluster
    await killMain()
    faults.isMainAlive = false
    const outage = async () => {
      faults.store.check = () => Promise.reject(new Error('the store is down'))
      await advance(30_000)
      Object.assign(faults.store, memory)
    }
    await outage()
    return { ...cluster, outage }
  }

  it('[MATCH-428] waits for a member who needs longer than the grace period', async () => {
    const { advance, connect, bob, elapsedMs, events } = await afterOutage()
    await advance(18_000)
    expect(bob.latest()?.['resumes_in_ms']).toBeGreaterThan(18_000)

    connect('ann')
    await advance(500 + 2_000)
    expect(bob.latest()).toMatchObject({ type: 'clock', resumes_in_ms: 0 })
    expect(await elapsedMs()).toBe(2_000)
    expect(await events()).toEqual(['move bob'])
  })

  it('[MATCH-428] continues the wait after a second outage', async () => {
    const { advance, outage, elapsedMs } = await afterOutage()
    await advance(8_000)
    await outage()
    await advance(15_000)
    expect(await elapsedMs()).toBe(0)
  })

  it("[MATCH-428] is not resumed by that server's old lease", async () => {
    const { advance, regional, lease, elapsedMs } = await afterOutage()
    await advance(10_000)
    regional.readLeases([{ runId: 'main', renewedAt: lease.renewedAt }])
    expect(await elapsedMs()).toBe(0)
  })

  it.each([
    ['5 s if the member is back at once', true, 5_000],
    ['20 s if the member never returns', false, 20_000],
  ])('[MATCH-428] resumes after %s', async (_case, isBack, pauseMs) => {
    const { advance, connect, elapsedMs } = await afterOutage()
    if (isBack) connect('ann')
    await advance(pauseMs + 3_000)

    const chargedMs = await elapsedMs()
    expect(chargedMs).toBeGreaterThanOrEqual(2_000)
    expect(chargedMs).toBeLessThanOrEqual(3_000)
  })
})
