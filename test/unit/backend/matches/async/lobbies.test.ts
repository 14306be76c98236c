import { describe, expect, it } from '@jest/globals'
import { isPrivate } from '#src/backend/matches/match.ts'
import { findHost, MAX_MEMBERS } from '#src/backend/matches/roster.ts'
import { between } from '#src/base/rng.ts'
import { asyncCluster, DAILY, DAY_MS, HOUR_MS, SEATED_MS, seated, unavailable } from './fixture.ts'

const TRIO = { teams: 3, minPlayers: 3 }

describe('the waiting lobby', () => {
  it('[LOBBY-943] seats a player after 3 s, and starts when a stranger of any skill comes days later', async () => {
    const { put, get, playAlone, advance, skip, history } = await asyncCluster()
    await put('ann')
    await advance(2_900)
    expect(await get('ann')).toMatchObject({ status: 'waiting' })
    await advance(300)
    const { match } = await get('ann')
    expect(match).toMatchObject({ status: 'lobby' })

    await skip(13 * DAY_MS)
    await playAlone('bob', { skill: 900_000 })
    expect(await history('ann')).toMatchObject([
      { matchId: match?.matchId, status: 'running', turn: ['ann'] },
    ])
  })

  it('[LOBBY-943] has no host, code or settings', async () => {
    const { playAlone, matchOf, row } = await asyncCluster(TRIO)
    await playAlone('ann')
    const lobby = await row((await playAlone('bob')).match?.matchId ?? '')
    expect([isPrivate(lobby), findHost(lobby), lobby.lobby?.code]).toEqual([false, undefined, undefined])

    const { start, remove, updateLobby } = matchOf(lobby.matchId)
    await expect(start('ann')).rejects.toMatchObject({ code: 'forbidden' })
    await expect(remove('ann', 'bob')).rejects.toMatchObject({ code: 'forbidden' })
    await expect(updateLobby('ann', { settingsJson: '1' })).rejects.toMatchObject({ code: 'forbidden' })
  })

  it('[LOBBY-943] belongs to one pool, and is returned to a player who is already in it', async () => {
    const { put, playAlone, history } = await asyncCluster()
    const first = await playAlone('ann')
    await playAlone('ann', { pool: 'other' })

    expect(await put('ann')).toMatchObject({
      ticket: { number: 1 },
      match: { matchId: first.match?.matchId },
    })
    expect(await history('ann')).toMatchObject([
      { status: 'lobby', pool: 'other' },
      { status: 'lobby', pool: '' },
    ])
  })

  it.each([false, true])(
    '[LOBBY-944] gives 20 strangers on two servers one seat each (a server dies: %s)',
    async (hasCrash) => {
      const { main, regional, connect, connectToMain, faults, memory, runtime, context, advance, history } =
        await asyncCluster()
      const delay = () => runtime.sleep(between(runtime.random('latency'), 1, 20))
      faults.store.read = (...args) => delay().then(() => memory.read(...args))
      faults.store.compareAndSet = (...args) => delay().then(() => memory.compareAndSet(...args))
      const userIds = Array.from({ length: 20 }, (_, index) => `stranger-${index}`)

      // The matcher cannot pair players whose skills are this far apart.
      const created = userIds.map((userId, index) => {
        const request = { ...DAILY, skill: index * 10_000, pool: '', latenciesMs: { eu: 10 } }
        const [server, open] = index % 2 ? [main, connectToMain] : [regional, connect]
        open(userId)
        return server.appDeps.tickets.create({ userId, request }, context())
      })
      await advance(3_300)
      await Promise.all(created)
      if (hasCrash) {
        faults.isMainAlive = false
        void main.stop()
        for (const userId of userIds) connect(userId)
      }
      await advance(10_000)

      Object.assign(faults.store, memory)
      const lists = await Promise.all(userIds.map(history))
      expect(lists).toMatchObject(userIds.map(() => [{ status: 'running' }]))
      const matches = new Map(lists.flat().map((match) => [match.matchId, seated(match)]))
      expect([...matches.values()].flat().sort()).toEqual(userIds.toSorted())
    },
  )

  it.each([
    ['stores the empty lobby', 1],
    ['seats the player', 2],
  ])('[LOBBY-944] survives the loss of the write that %s', async (_name, lostWrite) => {
    const { put, get, playAlone, faults, memory, advance } = await asyncCluster()
    let writes = 0
    faults.store.compareAndSet = (...args) =>
      args[0] === 'matches' && ++writes === lostWrite ? unavailable() : memory.compareAndSet(...args)

    await put('ann')
    await advance(9_000)
    expect(await get('ann')).toMatchObject({ status: 'matched' })
    expect(seated((await playAlone('bob')).match)).toEqual(['ann', 'bob'])
  })

  it('[LOBBY-945] removes a waiting member whom the rules reject, and keeps the newcomer', async () => {
    const { playAlone, history } = await asyncCluster()
    await playAlone('eve', { dataJson: '"banned"' })

    expect(seated((await playAlone('ann')).match)).toEqual(['ann'])
    expect((await history('eve'))[0]?.members[0]?.departure).toMatchObject({ isRemoved: true })
    expect((await playAlone('eve')).match).toMatchObject({ status: 'running' })
  })

  it('[LOBBY-945] rejects a newcomer whom the rules name, and keeps the waiting member', async () => {
    const { playAlone, history } = await asyncCluster()
    await playAlone('ann')

    const rejected = await playAlone('eve', { dataJson: '"banned"' })
    expect(rejected).toMatchObject({ status: 'rejected', ticket: { reason: 'You are banned.' } })
    expect(await history('eve')).toEqual([])
    expect(seated((await playAlone('bob')).match)).toEqual(['ann', 'bob'])
  })

  it.each([
    ['throw', '"poison"'],
    ['name nobody', '"unlucky"'],
  ])('[LOBBY-945] keeps only the newcomer if the rules %s at its start', async (_name, dataJson) => {
    const { playAlone, history } = await asyncCluster()
    await playAlone('eve', { dataJson })

    expect(seated((await playAlone('ann')).match)).toEqual(['ann'])
    expect((await history('eve'))[0]?.members[0]?.departure).toMatchObject({ isRemoved: true })
    expect(seated((await playAlone('bob')).match)).toEqual(['ann', 'bob'])
  })

  it('[LOBBY-946] is replaced after its last member has left', async () => {
    const { playAlone, matchOf, history } = await asyncCluster()
    const matchId = (await playAlone('ann')).match?.matchId ?? ''
    await matchOf(matchId).leave('ann')
    expect(await history('ann')).toEqual([])

    const { match } = await playAlone('bob')
    expect(seated(match)).toEqual(['bob'])
    expect(match?.matchId).not.toBe(matchId)
  })

  it('[LOBBY-946] expires after 14 days without a webhook, and is replaced', async () => {
    const { playAlone, skip, history, deliveries } = await asyncCluster()
    await playAlone('ann')
    await skip(14 * DAY_MS)

    expect(await history('ann')).toMatchObject([{ status: 'ended', endReason: 'expired' }])
    expect(seated((await playAlone('bob')).match)).toEqual(['bob'])
    expect(deliveries).toEqual([])
  })

  it('[LOBBY-946] is replaced once visitors have filled its roster', async () => {
    const { playAlone, row, memory, context } = await asyncCluster(TRIO)
    const { version, ...lobby } = await row((await playAlone('ann')).match?.matchId ?? '')
    const visitors = Array.from({ length: MAX_MEMBERS - 1 }, (_, order) => ({
      ...lobby.members[0],
      userId: `visitor-${order}`,
      departure: { order, atMs: 0, isFromLobby: true },
    }))
    const full = {
      version: version + 1,
      data: JSON.stringify({ ...lobby, members: [...lobby.members, ...visitors] }),
    }
    await memory.compareAndSet('matches', lobby.matchId, version, full, context().deadline)

    expect(seated((await playAlone('bob')).match)).toEqual(['bob'])
    expect(await row(lobby.matchId)).toMatchObject({ status: 'ended' })
  })

  it('[LOBBY-946] does not seat a ticket that was canceled', async () => {
    const { put, cancel, advance, history } = await asyncCluster()
    await put('ann')
    await advance(2_900)
    await cancel('ann')
    await advance(SEATED_MS)
    expect(await history('ann')).toEqual([])
  })
})

describe('an asynchronous private lobby', () => {
  it('[LOBBY-947] starts in the write that fills its last seat, with everyone ready', async () => {
    const { lobby, put, skip } = await asyncCluster(TRIO)
    const { code, row } = await lobby('ann', 'bob')
    const { version } = await row()
    await skip(14 * DAY_MS - HOUR_MS)

    expect((await put('cid', { lobby: code })).match).toMatchObject({
      status: 'running',
      version: version + 1,
      members: [{ isReady: true }, { isReady: true }, { isReady: true }],
    })
    await expect(put('dan', { lobby: code })).rejects.toMatchObject({ code: 'lobby_closed' })
  })

  it('[LOBBY-947] can be started early by its host, who is not charged', async () => {
    const { lobby } = await asyncCluster({ teams: 3 })
    const lobbies = []
    for (let count = 0; count < 7; count++) lobbies.push(await lobby('ann', 'bob'))
    for (const { start } of lobbies) expect(await start('ann')).toMatchObject({ status: 'running' })
  })

  it('[LOBBY-947] fails the join if the rules reject the start, and removes nobody', async () => {
    const { put, history } = await asyncCluster()
    const { code } = (await put('ann', { lobby: 'new', dataJson: '"banned"' })).ticket

    expect(await put('bob', { lobby: code })).toMatchObject({ status: 'rejected' })
    expect((await history('ann')).map(seated)).toEqual([['ann']])
    expect(await history('bob')).toEqual([])
  })

  it('[LOBBY-947] expires after 14 days', async () => {
    const { lobby, put, skip } = await asyncCluster()
    const { code } = await lobby('ann')
    await skip(14 * DAY_MS)
    await expect(put('bob', { lobby: code })).rejects.toMatchObject({ code: 'lobby_closed' })
  })
})

describe('an asynchronous rematch', () => {
  async function endedMatch() {
    const cluster = await asyncCluster()
    const ended = await cluster.lobby('ann', 'bob')
    await ended.move('ann', { result: 'won' })
    const accept = (userId: string) => cluster.put(userId, { lobby: 'rematch', rematchOf: ended.matchId })
    return { ...cluster, ended, accept }
  }

  it('[LOBBY-948] is offered on the ended match, and starts when the opponent accepts 13 days later', async () => {
    const { accept, lobby, skip, history, events } = await endedMatch()
    const offer = await accept('ann')
    await lobby('ann')
    await skip(13 * DAY_MS)

    expect(await history('bob')).toMatchObject([{ rematchOffer: { userIds: ['ann'] } }])
    expect((await accept('bob')).match).toMatchObject({ matchId: offer.match?.matchId, status: 'running' })
    expect(events('match.ended')).toHaveLength(1)
  })

  it('[LOBBY-1800] cannot be started without everyone', async () => {
    const { lobby, put, skip, matchOf } = await asyncCluster({ teams: 3, minPlayers: 2 })
    const ended = await lobby('ann', 'bob', 'cy')
    await ended.move('ann', { result: 'won' })
    const rematch = { lobby: 'rematch', rematchOf: ended.matchId }
    await put('ann', rematch)
    const { match } = await put('bob', rematch)

    await skip(DAY_MS)
    await expect(matchOf(match?.matchId ?? '').start('ann')).rejects.toThrow('everyone has accepted')
  })

  it('[LOBBY-948] cannot be accepted twice by one player', async () => {
    const { accept, lobby } = await endedMatch()
    const { ticket } = await accept('ann')
    await lobby('ann')

    const again = await accept('ann')
    expect(again).toMatchObject({ ticket: { version: ticket.version }, match: { status: 'lobby' } })
    expect(seated(again.match)).toEqual(['ann'])
  })

  it('[LOBBY-948] is declined by ignoring it for 14 days', async () => {
    const { accept, skip, history } = await endedMatch()
    await accept('ann')
    await skip(14 * DAY_MS)

    await expect(accept('bob')).rejects.toMatchObject({ code: 'lobby_closed' })
    expect(await history('ann')).toMatchObject([{ status: 'ended' }, { status: 'ended' }])
  })

  it('[LOBBY-948] reaches the ended match even if the first attempt to record it is lost', async () => {
    const { accept, ended, faults, memory, advance } = await endedMatch()
    await advance(0)
    faults.store.compareAndSet = (...args) =>
      args[1] === ended.matchId ? unavailable() : memory.compareAndSet(...args)
    await accept('ann')
    await advance(1_000)
    expect(await ended.row()).not.toHaveProperty('rematchOffer')

    Object.assign(faults.store, memory)
    await advance(25_000)
    expect(await ended.row()).toMatchObject({ rematchOffer: { userIds: ['ann'] } })
  })
})
