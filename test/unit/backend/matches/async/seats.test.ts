import { describe, expect, it } from '@jest/globals'
import { DUEL } from '#support/memory-matches.ts'
import { player } from '#support/backend/match-cluster.ts'
import { asyncCluster, DAY_MS, forMatches, HOUR_MS, SEATED_MS, seated, unavailable } from './fixture.ts'

describe('a seat in an asynchronous match', () => {
  it('[MATCH-935] does not hold the ticket', async () => {
    const { put, get, advance, listIds } = await asyncCluster()
    const ids = []
    for (const opponent of ['bob', 'cid', 'dan']) {
      await put('ann')
      await put(opponent)
      await advance(500)
      const { status, match } = await get('ann')
      expect({ status, match }).toMatchObject({
        status: 'matched',
        match: { status: 'running', isAsync: true },
      })
      ids.push(match?.matchId)
    }

    expect(new Set(await listIds('ann'))).toEqual(new Set(ids))
    expect(new Set(ids).size).toBe(3)
  })

  it('[MATCH-935] stays playable during a live match, which rejects new tickets', async () => {
    const { lobby, play, put, listIds } = await asyncCluster()
    const daily = await lobby('ann', 'bob')
    const live = await play('ann', 'cid')

    await expect(put('ann')).rejects.toMatchObject({ code: 'ticket_open' })
    expect(await daily.move('ann')).toMatchObject({ turn: ['bob'] })
    expect(await listIds('ann')).toEqual([daily.matchId, live.matchId])

    await live.end(player('ann'), 'won')
    const next = await lobby('ann')
    expect(await listIds('ann')).toEqual([daily.matchId, next.matchId, live.matchId])
  })

  it('[MATCH-935] stays listed after later tickets are canceled, rejected or time out', async () => {
    const { lobby, put, get, cancel, skip, listIds } = await asyncCluster()
    const { matchId } = await lobby('ann', 'bob')

    await cancel('ann', 2)
    await put('ann')
    await cancel('ann')
    const { code } = await lobby('cid')
    expect(await put('ann', { lobby: code, dataJson: '"banned"' })).toMatchObject({ status: 'rejected' })
    await put('ann', { queue: 'duel', isAsync: undefined })
    await skip(DUEL.timeoutMs)

    expect(await get('ann')).toMatchObject({ status: 'timed_out', ticket: { number: 5 } })
    expect(await listIds('ann')).toEqual([matchId])
  })

  it('[MATCH-936] is rejected beyond 50, including lobbies and the tickets of a backend', async () => {
    const { lobby, put, putAsBackend, skip, listIds } = await asyncCluster()
    const [game, waiting] = [await lobby('ann', 'bob'), await lobby('ann')]
    for (let count = 2; count < 50; count++) await lobby('ann')
    await skip(HOUR_MS)

    const tooMany = { code: 'too_many_matches' }
    await expect(put('ann')).rejects.toMatchObject(tooMany)
    await expect(putAsBackend('ann', { lobby: 'new' })).rejects.toMatchObject(tooMany)
    await expect(put('ann', { lobby: (await lobby('cid')).code })).rejects.toMatchObject(tooMany)
    expect(await put('ann', { lobby: game.code })).toMatchObject({ match: { matchId: game.matchId } })

    await game.move('ann', { result: 'won' })
    await waiting.leave('ann')
    await lobby('ann')
    await lobby('ann')
    await expect(put('ann')).rejects.toMatchObject(tooMany)
    expect(await listIds('ann')).toHaveLength(51)
    expect(await put('ann', { queue: 'duel', isAsync: undefined })).toMatchObject({ status: 'waiting' })
  })

  it('[MATCH-937] is returned without a write to a player who joins their own lobby or match', async () => {
    const { lobby, put, get, recordStatements } = await asyncCluster()
    const [waiting, running] = [await lobby('ann'), await lobby('ann', 'bob')]
    const statements = recordStatements()

    expect(await put('ann', { lobby: waiting.code }, 3)).toMatchObject({
      status: 'matched',
      ticket: { number: 1 },
      match: { matchId: waiting.matchId, status: 'lobby' },
    })
    expect(await put('ann', { lobby: running.code }, 3)).toMatchObject({ ticket: { number: 2 } })

    expect(statements.filter((one) => one.startsWith('compareAndSet'))).toEqual([])
    expect(seated(await waiting.row())).toEqual(['ann'])
    expect((await get('ann')).ticket.number).toBe(2)
  })

  it.each([
    ['the same number', 1],
    ['no number', undefined],
  ])('[MATCH-937] is taken once if two tabs on two servers play at once with %s', async (_name, number) => {
    const { main, put, get, context, advance, history } = await asyncCluster()
    const request = {
      queue: 'daily',
      skill: 0,
      pool: '',
      latenciesMs: { eu: 10, us: 50 },
      isAsync: true,
    } as const
    const putOnMain = () => main.appDeps.tickets.create({ userId: 'ann', number, request }, context())

    await Promise.allSettled([put('ann', {}, number), putOnMain()])
    await advance(SEATED_MS)
    await Promise.all([put('ann'), putOnMain()])

    expect((await history('ann')).map(seated)).toEqual([['ann']])
    expect((await get('ann')).ticket.number).toBe(1)
  })

  it('[MATCH-937] is checked again by the write that seats the player', async () => {
    const { lobby, put, memory, context, get } = await asyncCluster({ teams: 3, minPlayers: 3 })
    const { code, row } = await lobby('ann', 'bob')
    await memory.deleteTicket('bob', (await get('bob')).ticket.version, context().deadline)

    await expect(put('bob', { lobby: code })).rejects.toMatchObject({ code: 'already_matched' })
    expect(seated(await row())).toEqual(['ann', 'bob'])
  })

  it('[MATCH-938] counts once toward the cooldown, and neither its start nor leaving is charged', async () => {
    const { put, putAsBackend, matchOf, advance } = await asyncCluster()
    for (let count = 0; count < 5; count++) {
      const { matchId = '', code } = (await put('ann', { lobby: 'new' })).ticket
      await putAsBackend('bob', { lobby: code })
      await matchOf(matchId).leave('ann')
    }

    await expect(put('ann', { lobby: 'new' })).rejects.toMatchObject({ code: 'cooldown' })
    await advance(10_000)
    await put('ann', { lobby: 'new' })
    await expect(put('ann', { lobby: 'new' })).rejects.toMatchObject({ code: 'cooldown' })
  })

  it('[MATCH-938] counts toward the cooldown even if the player only visits a private lobby', async () => {
    const { put, lobby } = await asyncCluster({ teams: 3 })
    const { code, leave } = await lobby('ann')
    for (let count = 0; count < 5; count++) {
      await put('eve', { lobby: code })
      await leave('eve')
    }

    await expect(put('eve', { lobby: code })).rejects.toMatchObject({ code: 'cooldown' })
  })
})

describe('a player’s list', () => {
  it('[MATCH-939] has the player’s turns by deadline, the other open matches, and then the ended ones', async () => {
    const { lobby, advance, listIds } = await asyncCluster()
    const game = async (mover: string, plan: object) => {
      const match = await lobby('ann', 'bob')
      await match.move(mover, plan)
      await advance(100)
      return match.matchId
    }
    const endsLast = await lobby('ann', 'bob')
    const theirsSoon = await game('ann', { delayMs: HOUR_MS })
    const mineSoon = await game('bob', { delayMs: 2 * HOUR_MS })
    const olderLobby = await lobby('ann')
    const mineUntimed = await game('bob', { delayMs: null })
    const endedFirst = await game('bob', { result: 'won' })
    const mineLater = await game('bob', { delayMs: DAY_MS })
    const theirsLater = await game('ann', { delayMs: DAY_MS })
    const newerLobby = await lobby('ann')
    await (await lobby('ann')).leave('ann')
    await endsLast.leave('ann')

    expect(await listIds('ann')).toEqual([
      mineSoon,
      mineLater,
      mineUntimed,
      theirsSoon,
      theirsLater,
      newerLobby.matchId,
      olderLobby.matchId,
      endsLast.matchId,
      endedFirst,
    ])
  })

  it('[MATCH-939] keeps the 20 matches that ended last, and reads each match once', async () => {
    const { lobby, advance, listIds, recordStatements } = await asyncCluster()
    const [open, ended]: [string[], string[]] = [[], []]
    for (let count = 0; count < 20; count++) open.push((await lobby('ann', `open-${count}`)).matchId)
    for (let count = 0; count < 25; count++) {
      const match = await lobby('ann', `ended-${count}`)
      await match.move('ann', { result: 'won' })
      await advance(10)
      ended.unshift(match.matchId)
    }

    const statements = recordStatements()
    const ids = await listIds('ann')
    expect(new Set(ids.slice(0, 20))).toEqual(new Set(open))
    expect(ids.slice(20)).toEqual(ended.slice(0, 20))
    expect(statements).toEqual(['read tickets', ...Array(41).fill('read matches')])
  })

  it('[MATCH-939] fires no timer', async () => {
    const { lobby, advance, history } = await asyncCluster()
    const match = await lobby('ann', 'bob')
    await match.move('ann', { delayMs: 1_000 })
    await advance(5_000)

    expect(await history('ann')).toMatchObject([{ status: 'running' }])
    expect(await match.row()).toMatchObject({ status: 'running' })
  })

  it.each(['is missing', 'lacks the seat', 'shows an earlier seat that ended'])(
    '[MATCH-940] keeps a match whose local replica %s',
    async (replica) => {
      const { lobby, put, faults, memory, context, advance, listIds } = await asyncCluster({
        teams: 3,
        minPlayers: 3,
      })
      const { matchId, code, leave } = await lobby('ann')
      if (replica.endsWith('ended')) await put('bob', { lobby: code }).then(() => leave('bob'))
      const stale =
        replica === 'is missing'
          ? undefined
          : await memory.read('matches', matchId, 'local', context().deadline)
      await put('bob', { lobby: code })
      await lobby('bob')
      await advance(15_000)
      faults.store.read = async (table, key, level, deadline) =>
        key === matchId && level === 'local' ? stale : memory.read(table, key, level, deadline)

      expect(await listIds('bob')).toContain(matchId)
      await lobby('bob')
      Object.assign(faults.store, memory)
      expect(await listIds('bob')).toContain(matchId)
    },
  )

  it('[MATCH-940] keeps a match that cannot be read, and drops one that no longer exists', async () => {
    const { lobby, put, get, faults, memory, advance } = await asyncCluster()
    const [first, second] = [await lobby('ann', 'bob'), await lobby('ann', 'bob')]
    await advance(15_000)
    const failReads = (read: () => Promise<undefined>) => {
      faults.store.read = (...args) => (args[1] === first.matchId ? read() : memory.read(...args))
    }

    failReads(unavailable)
    await expect(put('ann')).rejects.toThrow('the store is down')
    expect((await get('ann')).ticket.history?.openMatchIds).toEqual([first.matchId])

    failReads(async () => undefined)
    expect((await put('ann')).ticket.history?.openMatchIds).toEqual([second.matchId])
  })

  it('[MATCH-940] admits a member to a match whose replica lacks the seat, after the ticket has moved on', async () => {
    const { main, lobby, put, faults, memory, context } = await asyncCluster()
    const { matchId, code } = await lobby('ann')
    const stale = await memory.read('matches', matchId, 'local', context().deadline)
    await main.appDeps.matches.get(matchId, player('ann'), context())
    faults.dropsEvents = true
    await put('bob', { lobby: code })
    await lobby('bob')
    faults.store.read = async (table, key, level, deadline) =>
      key === matchId && level === 'local' ? stale : memory.read(table, key, level, deadline)

    const getOnMain = (userId: string) => main.appDeps.matches.get(matchId, player(userId), context())
    expect(await getOnMain('bob')).toMatchObject({ status: 'running' })
    await expect(getOnMain('eve')).rejects.toMatchObject({ code: 'match_not_found' })
  })
})

describe('erasing a user', () => {
  it('[MATCH-941] leaves 50 matches while the opponents move, and then deletes the ticket', async () => {
    const { main, lobby, context, listIds, faults, memory, runtime, advance } = await asyncCluster()
    const games = []
    for (let count = 0; count < 50; count++) games.push(await lobby('ann', `opponent-${count}`))
    faults.store.compareAndSet = (...args) => runtime.sleep(20).then(() => memory.compareAndSet(...args))

    const moves = Promise.all(games.map((game, index) => game.move(`opponent-${index}`)))
    const erased = main.appDeps.tickets.erase('ann', context())
    await advance(1_000)
    await Promise.all([moves, erased])

    for (const game of games)
      expect(await game.row()).toMatchObject({ resultJson: '"resigned"', summaryJson: '1' })
    expect(await main.appDeps.tickets.find('ann', context().deadline)).toBeUndefined()
    expect(await listIds('opponent-7')).toEqual([games[7]?.matchId])
  })

  it('[MATCH-941] keeps the ticket until every match has been left, so that a retry finds them', async () => {
    const { regional, lobby, put, playAlone, row, context, listIds, beforeNextMatchWrite } =
      await asyncCluster({
        teams: 3,
        minPlayers: 3,
      })
    const game = await lobby('bob', 'cid')
    await put('ann', { lobby: game.code, profileJson: '"Ann Smith"' })
    const waitingId = (await playAlone('ann', { profileJson: '"Ann Smith"' })).match?.matchId ?? ''
    const erase = () => regional.appDeps.tickets.erase('ann', context())

    beforeNextMatchWrite(unavailable)
    await expect(erase()).rejects.toThrow('the store is down')
    expect(await listIds('ann')).not.toEqual([])
    await erase()

    const rows = [await game.row(), await row(waitingId)]
    expect(rows.map(seated)).toEqual([['bob', 'cid'], []])
    expect(JSON.stringify(rows)).not.toContain('Ann Smith')
    expect(await listIds('ann')).toEqual([])
  })
})

it('[MATCH-942] a player who creates lobbies all day causes no background work and no growing row', async () => {
  const { put, get, matchOf, skip, skipAndSweep, advance, recordStatements } = await asyncCluster()
  const statements = recordStatements()
  for (let count = 0; count < 120; count++) {
    const { matchId = '' } = (await put('ann', { lobby: 'new' })).ticket
    if (count >= 40) await matchOf(matchId).leave('ann')
    await skip(12 * 60_000)
  }
  expect((await get('ann')).ticket.history).toMatchObject({ openMatchIds: { length: 40 }, endedMatchIds: [] })
  expect(statements).not.toContain('putEntry match_reminders')

  await advance(15_000)
  statements.length = 0
  await skipAndSweep(15 * DAY_MS)
  expect(forMatches(statements)).toEqual([])
})
