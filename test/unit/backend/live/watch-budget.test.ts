import { describe, expect, it, jest } from '@jest/globals'
import { OverloadedError } from '#src/base/errors.ts'
import { silentLogger } from '#src/base/logger-port.ts'
import { type Client, createFeeds, leaderboardOf, OPERATOR } from '#support/backend/feeds-fixture.ts'

const IDS = Array.from({ length: 100 }, (_, index) => `p${index}`)
/** These players have 480 KB of metadata in total, because each character takes three bytes. */
const HOSTILE = IDS.slice(0, 40)
const LARGE = '€'.repeat(4_000)
const BUDGET = 64 * 1024
const LARGEST_MESSAGE = 49 * 1024

const receivedBytes = (client: Client) => Buffer.byteLength(JSON.stringify(client.messages))
const scoresOf = (ids: string[], score: number) => new Map(ids.map((id) => [id, score]))

async function createServer() {
  const server = await createFeeds()
  const { players, withTimeout, advance } = server

  async function put(ids: string[], score: number, note: string) {
    const write = { score: BigInt(score), metadata: { text: JSON.stringify({ note }) } }
    for (const id of ids)
      await withTimeout((deadline) =>
        players.write(id, write, { requestId: 'test', deadline, log: silentLogger }),
      )
    await advance(50)
  }

  async function watch(client: Client, watched: string[] | 'top') {
    client.say({ type: 'watch', players: watched })
    await advance(0)
    return client
  }

  return { ...server, put, watch }
}

describe("the byte budget of a player's feed", () => {
  it('[LIVE-705] paces large updates, and delivers the latest state of every player', async () => {
    const { connect, watch, put, advance } = await createServer()
    const client = await watch(await connect(), HOSTILE)
    await put(HOSTILE, 1, LARGE)
    await put(HOSTILE, 2, LARGE)

    await advance(2_000)
    expect(receivedBytes(client)).toBeLessThan(3 * BUDGET + LARGEST_MESSAGE)

    await advance(7_000)
    expect(leaderboardOf(client)).toEqual(scoresOf(HOSTILE, 2))
  })

  it.each([
    ['a list', HOSTILE],
    ['the top', 'top' as const],
  ])('[LIVE-705] covers the first and repeated snapshots of %s', async (_kind, watched) => {
    const { connect, watch, put, advance } = await createServer()
    await put(HOSTILE, 1, LARGE)
    const client = await connect()

    for (let count = 0; count < 3; count++) await watch(client, watched)
    expect(receivedBytes(client)).toBeLessThan(BUDGET + LARGEST_MESSAGE)

    await advance(10_000)
    expect(leaderboardOf(client)).toEqual(scoresOf(HOSTILE, 1))
  })

  it('[LIVE-705] starves neither a player who keeps changing nor other messages', async () => {
    const { connect, watch, put, advance } = await createServer()
    const hostile = HOSTILE.slice(0, 16)
    const client = await watch(await connect(), [...hostile, 'bob'])
    for (let second = 0; second < 12; second++) {
      await put(hostile, second, LARGE)
      await put(['bob'], second, '')
      await advance(900)
    }
    expect(leaderboardOf(client).get('bob')).toBeGreaterThan(7)

    client.say({ type: 'ping' })
    expect(client.take('pong')).toHaveLength(1)
    expect(client.closed).toBeUndefined()
  })

  it('[LIVE-705] is not spent on players who are no longer watched', async () => {
    const { connect, watch, put, advance } = await createServer()
    await put([...HOSTILE, 'bob'], 1, LARGE)
    const client = await watch(await connect(), HOSTILE)
    client.take('players')

    await watch(client, ['bob'])
    await advance(1_000)
    expect(leaderboardOf(client)).toEqual(scoresOf(['bob'], 1))
  })

  it('[LIVE-705] does not delay 100 players with small metadata', async () => {
    const { connect, watch, put, advance } = await createServer()
    const client = await watch(await connect(), IDS)
    for (let score = 0; score < 8; score++) {
      await put(IDS, score, 'x'.repeat(100))
      expect(leaderboardOf(client)).toEqual(scoresOf(IDS, score))
      await advance(300)
    }
  })

  it('[LIVE-705] does not apply to a game server', async () => {
    const { connect, watch, put } = await createServer()
    const client = await watch(await connect({ caller: { kind: 'game-server', name: 'arena' } }), HOSTILE)
    await put(HOSTILE, 1, LARGE)
    expect(leaderboardOf(client)).toEqual(scoresOf(HOSTILE, 1))
  })
})

it("[LOAD-26] a player's watches share one small read at a time, and do not delay another watcher", async () => {
  const { players, runtime, connect, watch, put, advance } = await createServer()
  await put(IDS, 1, '')
  const read = players.read.bind(players)
  const readSizes: number[] = []
  players.read = async (ids, context) => {
    readSizes.push(ids.length)
    await runtime.sleep(150)
    return read(ids, context)
  }
  const [first, second, other] = [await connect(), await connect(), await connect({ caller: OPERATOR })]

  for (const client of [first, first, first, second]) await watch(client, IDS)
  await watch(other, ['p0'])
  expect(readSizes).toEqual([10, 1])

  // The first watch stops after one read, the second is skipped, and the last two take ten each.
  await advance(4_000)
  expect(readSizes.filter((size) => size === 10)).toHaveLength(21)
  for (const client of [first, second]) expect(leaderboardOf(client)).toEqual(scoresOf(IDS, 1))
})

it('[LOAD-26] a watcher gets every player although one of its reads is shed', async () => {
  const { players, connect, watch, put, advance } = await createServer()
  const [other, client] = [await connect({ caller: OPERATOR }), await connect()]
  await watch(other, IDS)
  await put(IDS, 1, '')
  await advance(1_000)

  jest.spyOn(players, 'read').mockRejectedValueOnce(new OverloadedError('the store is busy'))
  await watch(client, IDS)
  await advance(2_000)
  expect(leaderboardOf(client)).toEqual(scoresOf(IDS, 1))
})
