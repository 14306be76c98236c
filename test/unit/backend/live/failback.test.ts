import { describe, expect, it } from '@jest/globals'
import type { LiveFeedsDeps } from '#src/backend/live/live-feeds.ts'
import type { ServerDescriptor } from '#src/backend/regions/discovery/server-registry.ts'
import { returnsPerSecond, returnWaitMs } from '#src/backend/regions/failover/return-pace.ts'
import { createFeeds } from '#support/backend/feeds-fixture.ts'

/** Connects a player in eu, and fails that region, so that the session relocates to us. */
async function failOver(deps: Partial<LiveFeedsDeps> = {}) {
  const server = await createFeeds(deps)
  const { connect, advance, find, unavailable } = server
  const client = await connect()
  const regionAfter = async (ms: number) => {
    await advance(ms)
    return (await find())?.region
  }
  const interruptEu = async () => {
    unavailable.add('eu')
    expect(await regionAfter(2_000)).toBe('us')
    unavailable.delete('eu')
  }

  await interruptEu()
  return { ...server, client, regionAfter, interruptEu }
}

describe('a session that has failed over', () => {
  it('[DRAIN-483] returns after its region has been available for 30 s without interruption', async () => {
    const { client, regionAfter, interruptEu } = await failOver()
    expect(await regionAfter(29_000)).toBe('us')
    await interruptEu()
    expect(await regionAfter(29_000)).toBe('us')

    expect(await regionAfter(25_000)).toBe('eu')
    expect(client.take('session').map(({ region }) => region)).toEqual(['eu', 'us', 'eu'])
  })

  it('[DRAIN-483] waits twice as long after each round trip, up to 8 minutes', async () => {
    const { regionAfter, interruptEu } = await failOver()
    expect(await regionAfter(55_000)).toBe('eu')
    await interruptEu()
    expect(await regionAfter(59_000)).toBe('us')
    expect(await regionAfter(25_000)).toBe('eu')
    expect(returnWaitMs(10_000)).toBe(480_000)
  })

  it('[DRAIN-483] returns to its first region after two failovers', async () => {
    const { regionAfter, unavailable } = await failOver({
      chooseRegion: ({ region }) => (region === 'eu' ? 'us' : 'asia'),
    })
    unavailable.add('us')
    expect(await regionAfter(2_000)).toBe('asia')
    unavailable.delete('us')
    expect(await regionAfter(55_000)).toBe('eu')
  })

  it('[DRAIN-483] stays while its region has a lease but does not respond', async () => {
    const { regionAfter } = await failOver({ isSilent: async () => true })
    expect(await regionAfter(90_000)).toBe('us')
  })

  it('[DRAIN-483] returns only while its player is connected', async () => {
    const { client, connect, regionAfter } = await failOver()
    client.terminate()
    expect(await regionAfter(90_000)).toBe('us')
    await connect()
    expect(await regionAfter(55_000)).toBe('eu')
  })

  it('[DRAIN-484] stays where a request has relocated it since', async () => {
    const { relocate, regionAfter } = await failOver()
    await relocate('asia')
    expect(await regionAfter(90_000)).toBe('asia')
  })
})

const servers = (count: number, fields: Partial<ServerDescriptor>) =>
  Array.from({ length: count }, () => ({ hasFeeds: true, ...fields }) as ServerDescriptor)

it.each([
  { senders: 1, receivers: 1, load: {}, rate: 20 },
  { senders: 100, receivers: 1, load: {}, rate: 0.2 },
  { senders: 1, receivers: 100, load: {}, rate: 20 },
  { senders: 1, receivers: 0, load: {}, rate: 0 },
  { senders: 2, receivers: 2, load: { capacity: 500, activeSessions: 780 }, rate: 1 },
  { senders: 1, receivers: 1, load: { capacity: 500, activeSessions: 460 }, rate: 0 },
  { senders: 1, receivers: 1, load: { capacity: 500 }, rate: 0 },
])(
  '[DRAIN-485] each of $senders servers returns $rate sessions per second to $receivers servers with $load',
  ({ senders, receivers, load, rate }) => {
    const available = [
      ...servers(senders, { region: 'us' }),
      ...servers(receivers, { region: 'eu', ...load }),
    ]
    expect(returnsPerSecond('eu', available)).toBe(rate)
  },
)
