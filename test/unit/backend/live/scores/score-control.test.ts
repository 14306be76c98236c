import { describe, expect, it } from '@jest/globals'
import { silentLogger } from '#src/base/logger-port.ts'
import { ChangePublisher, dispatchChanges } from '#src/backend/live/change-events.ts'
import type { LiveFeedsDeps } from '#src/backend/live/live-feeds.ts'
import { encodeScoreEvent } from '#src/backend/live/scores/score-events.ts'
import { type PlayerListener, PlayerService } from '#src/backend/players/player-service.ts'
import { manualRuntime } from '#support/manual-runtime.ts'
import { memoryPlayers } from '#support/memory-players.ts'
import { createFeeds, OPERATOR, USER } from '#support/backend/feeds-fixture.ts'
import { failOnDiscard } from '#support/discards.ts'

const PLAYER = { kind: 'player', userId: USER, expiresAtMs: Infinity } as const
const GAME_SERVER = { kind: 'game-server', name: 'arena' } as const
/** Long enough for an update of the top. */
const UPDATE_MS = 1_200
const SECRET = '{"note":"suspect"}'

/** Returns the feeds of one server, and a second server that shares its store and sends it change events. */
async function twoServers(deps: Partial<LiveFeedsDeps> = {}) {
  const store = memoryPlayers()
  const listeners: PlayerListener[] = []
  const players = new PlayerService(store, manualRuntime().runtime, listeners)
  const local = await createFeeds({ players, ...deps })
  const { feeds, runtime } = local
  listeners.push(feeds.players)
  const mesh = { isLossy: false, sent: [] as string[] }
  const publisher = new ChangePublisher(runtime, (json) => {
    mesh.sent.push(json)
    if (mesh.isLossy) return
    dispatchChanges(
      json,
      {
        sessionChanged: () => {},
        sessionsRelocated: () => {},
        ticketChanged: () => {},
        matchChanged: () => {},
        writeDelayed: () => {},
        playerRemoved: (id, timestamp) => feeds.players.playerRemoved(id, timestamp),
      },
      failOnDiscard,
    )
  })
  const toLocal: PlayerListener = {
    playerChanged(id, state) {
      mesh.sent.push(encodeScoreEvent({ type: 'score', id, state }))
      if (!mesh.isLossy) feeds.players.playerChanged(id, state)
    },
    playerRemoved: (id, timestamp) => publisher.playerRemoved(id, timestamp),
  }
  const remote = new PlayerService(store, runtime, [toLocal])
  const context = () => ({ requestId: 'test', deadline: runtime.deadline(1_000), log: silentLogger })
  return {
    ...local,
    mesh,
    put: (id: string, score: bigint) => remote.write(id, { score, metadata: 'keep' }, context()),
    putMetadata: (text: string) => remote.write(USER, { score: 2n, metadata: { text } }, context()),
    putProtectedMetadata: (id: string) => remote.writeProtectedMetadata(id, SECRET, context()),
    remove: (id: string) => remote.removeScore(id, context()),
    storedScore: async () => (await remote.read([USER], context())).get(USER)?.score,
    erase: () => remote.erase(USER, async () => [], context()),
  }
}

describe.each([['top'], ['all'], [['bob']]])('a client that watches %j', (players) => {
  async function watching() {
    const servers = await twoServers()
    const state = await servers.put('bob', 9n)
    const client = await servers.connect({ caller: OPERATOR })
    client.say({ type: 'watch', players })
    await servers.advance(UPDATE_MS)
    expect(client.take('players')).toMatchObject([{ players: [{ id: 'bob' }] }])
    return { ...servers, client, state }
  }
  const REMOVED = [{ type: 'players', players: [], removed: ['bob'] }]

  it('[PLAYER-11] is notified of a removal once, and then receives only newer scores', async () => {
    const { client, state, feeds, put, remove, advance } = await watching()
    await remove('bob')
    await remove('never played')
    await advance(UPDATE_MS)
    expect(client.take('players')).toEqual(REMOVED)
    feeds.players.playerChanged('bob', { score: 9n, timestamp: state.timestamp })
    await advance(15_000)
    expect(client.take('players')).toEqual([])
    await put('bob', 1n)
    await advance(UPDATE_MS)
    expect(client.take('players')).toMatchObject([{ players: [{ id: 'bob', score: 1 }] }])
  })

  it('[PLAYER-11] is notified of a removal whose change event was lost', async () => {
    const { client, mesh, remove, advance } = await watching()
    mesh.isLossy = true
    await remove('bob')
    await advance(15_000)
    expect(client.take('players')).toEqual(REMOVED)
  })

  it('[PLAYER-11] is notified of a removal whose change event was lost, even if no poll has seen the player', async () => {
    const { put, remove, connect, mesh, advance } = await twoServers()
    const client = await connect({ caller: OPERATOR })
    client.say({ type: 'watch', players })
    await advance(UPDATE_MS)
    await put('bob', 9n)
    await advance(UPDATE_MS)
    expect(client.take('players').at(-1)).toMatchObject({ players: [{ id: 'bob' }] })
    mesh.isLossy = true
    await remove('bob')
    await advance(15_000)
    expect(client.take('players')).toEqual(REMOVED)
  })

  it('[LIVE-2] does not get an older score, however late it arrives', async () => {
    const { client, state, feeds, advance } = await watching()
    await advance(65_000)
    client.take('players')

    feeds.players.playerChanged('bob', { score: 1n, timestamp: state.timestamp - 1n })
    await advance(UPDATE_MS)
    expect(client.take('players')).toEqual([])
  })

  it('[PLAYER-16] never receives protected metadata, or a player who has only protected metadata', async () => {
    const { client, mesh, put, putProtectedMetadata, advance } = await watching()
    await putProtectedMetadata('bob')
    await putProtectedMetadata('unranked')
    await put('bob', 10n)
    await advance(UPDATE_MS)
    client.say({ type: 'watch', players })
    await advance(15_000)
    expect(client.messages.at(-1)).toMatchObject({ players: [{ id: 'bob', score: 10 }] })
    expect(JSON.stringify([client.messages, mesh.sent])).not.toMatch(/suspect|unranked/)
  })
})

describe('a session that reuses the ID of an erased session', () => {
  it('[DEL-5] closes the old feeds and gets a new feed, even if the server missed the erasure', async () => {
    const { store, sessionId, runtime, withTimeout, connect, relocate, advance } = await createFeeds()
    await relocate('us')
    const oldClient = await connect()
    await advance(10)
    await withTimeout((deadline) => store.eraseUser(USER, deadline))
    const start = { sessionId, userId: USER, region: 'eu', idFrom: 'here', mayRepeat: true } as const
    await withTimeout((deadline) => store.start({ ...start, nowMs: runtime.wallNowMs() }, deadline))
    const newClient = await connect()
    expect(oldClient.take('session').at(-1)).toMatchObject({ status: 'exited', region: 'us' })
    expect(oldClient.closed).toMatchObject({ code: 1000 })
    expect(newClient.take('session')).toMatchObject([{ status: 'active', region: 'eu', version: 1 }])
    expect(newClient.closed).toBeUndefined()
  })
})

describe('a score on a socket', () => {
  it('[PLAYER-6] is accepted only from a game server when SCORE_WRITERS=servers', async () => {
    const { connect, advance, storedScore } = await twoServers({ scoreWriters: 'servers' })
    const [player, gameServer] = [await connect({ caller: PLAYER }), await connect({ caller: GAME_SERVER })]
    gameServer.say({ type: 'score', score: 1, write: 1 })
    player.say({ type: 'score', score: 999, write: 2 })
    await advance(200)
    expect(player.take('error')).toEqual([
      {
        type: 'error',
        code: 'forbidden',
        write: 2,
        detail: expect.stringContaining('SCORE_WRITERS=servers'),
      },
    ])
    expect([player.closed, await storedScore()]).toEqual([undefined, 1n])
  })

  it.each([PLAYER, GAME_SERVER])(
    '[PLAYER-16] is rejected if a $kind sends protected metadata',
    async (caller) => {
      const { connect, advance, storedScore } = await twoServers()
      const client = await connect({ caller })
      client.say({ type: 'score', score: 1, protected_metadata: { coins: 999 } })
      await advance(200)
      expect(client.take('error')).toMatchObject([{ detail: expect.stringContaining('protected_metadata') }])
      expect([client.closed, await storedScore()]).toEqual([undefined, undefined])
    },
  )

  async function scoring() {
    const servers = await twoServers()
    const client = await servers.connect({ caller: PLAYER })
    const send = async (score: number, write: number) => {
      client.say({ type: 'score', score, write })
      await servers.advance(200)
      return { ...client.messages.at(-1), stored: await servers.storedScore() }
    }
    return { ...servers, client, send, nowMs: () => servers.runtime.wallNowMs() }
  }
  const saved = (write: number, more: object) => ({ type: 'saved', write, time: expect.any(Number), ...more })

  it('[LIVE-8] without a stamp does not take the stamp of the score that it replaces', async () => {
    const { client, nowMs, advance, storedScore } = await scoring()
    client.say({ type: 'score', score: 9, write: nowMs() })
    client.say({ type: 'score', score: 5 })
    await advance(200)
    expect([client.take('saved').length, await storedScore()]).toEqual([1, 5n])
  })

  it('[LIVE-8] with the stamp 0 is not stored, and returns the time and the stored stamp', async () => {
    const { send, nowMs } = await scoring()
    const time = nowMs()
    expect(await send(1, 0)).toEqual(saved(0, { time, superseded_by: 0, resend: true }))
    await send(2, time)
    expect(await send(3, 0)).toEqual(saved(0, { superseded_by: time, resend: true, stored: 2n }))
  })

  it.each([0, 3_600_000])(
    '[PLAYER-12] is acknowledged but not saved again after a removal (stamped %d ms ahead)',
    async (aheadMs) => {
      const { send, remove, nowMs } = await scoring()
      const write = nowMs() + aheadMs
      await send(5, write)
      const removedAtMs = Math.max(write, nowMs())
      await remove(USER)
      expect(await send(5, write)).toEqual(saved(write, { superseded_by: removedAtMs }))
      expect(await send(6, removedAtMs + 1)).toEqual(saved(removedAtMs + 1, { stored: 6n }))
    },
  )

  it('[PLAYER-4] does not overwrite a later HTTP write when it is resent', async () => {
    const { send, put, nowMs } = await scoring()
    const write = nowMs()
    await send(5, write)
    await put(USER, 1n)
    expect(await send(5, write)).toEqual(saved(write, { superseded_by: write + 200, stored: 1n }))
  })

  it('[PLAYER-8] is rejected if its stamp is over a day ahead', async () => {
    const { send, nowMs } = await scoring()
    expect(await send(1, nowMs() + 86_400_001)).toMatchObject({ type: 'error', stored: undefined })
    expect(await send(1, nowMs() + 86_400_000)).toMatchObject({ type: 'saved', stored: 1n })
  })

  it('[DEL-8] is rejected after an erasure that the feed has not learned of, whatever its stamp', async () => {
    const { send, erase, nowMs } = await scoring()
    await erase()
    for (const write of [0, nowMs(), nowMs() + 3_600_000])
      expect(await send(1, write)).toMatchObject({ type: 'error', write, stored: undefined })
  })

  it('[PLAYER-2] reaches watchers with the metadata that another server wrote', async () => {
    const { send, client, putMetadata, nowMs } = await scoring()
    client.say({ type: 'watch', players: [USER] })
    await send(1, nowMs())
    await putMetadata('{"team":"red"}')
    await send(3, nowMs() + 1)
    expect(client.take('players').at(-1)).toMatchObject({
      players: [{ score: 3, metadata: { team: 'red' } }],
    })
  })
})
