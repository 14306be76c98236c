import { describe, expect, it } from '@jest/globals'
import { guestToken, matchServer, OPERATOR } from '#support/backend/match-fixture.ts'
import { createCluster, player } from '#support/backend/match-cluster.ts'
import { spectatedLobby, spectatedMatch } from './fixture.ts'

describe('a player who knows only the match ID', () => {
  it("[MATCH-787] cannot test guesses of the code without the cluster's key", async () => {
    const { id, code, send } = await spectatedLobby()
    const line = `GET /api/lobby-codes/${code.toLowerCase()}`
    expect((await send(OPERATOR, line)).body).toEqual({ match_id: id })
    expect((await send(guestToken('fan'), line)).status).toBe(403)

    const { body } = await matchServer('protected', { tokenKey: 'another key' })
      .send(OPERATOR, line)
      .expect(200)
    expect(body.match_id).not.toBe(id)
  })

  it.each([
    ['GET', '', undefined],
    ['GET', '/log', undefined],
    ['POST', '/moves', { move: 1, state_version: 1 }],
    ['POST', '/start', {}],
    ['POST', '/leave', {}],
    ['PUT', '/lobby', { ready: true }],
  ])('causes one serial read of the match by repeating %s %s', async (method, action, body) => {
    const { id, path, send, move, readsOf } = await spectatedMatch()
    for (const userId of ['eve', 'eve', 'mallory'])
      expect((await send(guestToken(userId), `${method} ${path}${action}`, body)).status).toBe(404)

    expect(readsOf(id).filter(([, , level]) => level === 'serial')).toHaveLength(1)
    expect((await move('e4')).status).toBe(200)
  })

  it.each<[string, (id: string) => [line: string, body?: object]]>([
    ['a read', (id) => [`GET /game/matches/${id.toUpperCase()}`]],
    ['a read of the log', (id) => [`GET /game/matches/${id}/log`]],
    ['a move', (id) => [`POST /game/matches/${id}/moves`, { move: 1, state_version: 1 }]],
    ['a report', (id) => [`POST /game/matches/${id}/unreachable`, { epoch: 1 }]],
    ['a rematch', (id) => ['PUT /game/players/eve/ticket', { rematch_of: id }]],
  ])('[MATCH-890] does not fire a due timer with %s', async (_name, request) => {
    const { id, path, send, store, memory, runtime, readsOf } = await spectatedMatch()
    const { version = 0, data = '' } = (await memory.read('matches', id, 'local', runtime.deadline(1))) ?? {}
    const due = { version, data: JSON.stringify({ ...JSON.parse(data), timerAtMs: 0 }) }
    await memory.compareAndSet('matches', id, version, due, runtime.deadline(1))

    for (let attempt = 0; attempt < 3; attempt++)
      expect((await send(guestToken('eve'), ...request(id))).status).toBe(404)

    expect(store.compareAndSet.mock.calls.length).toBe(0)
    // A request that begins with a local read needs no serial one.
    expect(readsOf(id).filter(([, , level]) => level === 'serial').length).toBeLessThanOrEqual(1)
    expect((await send(guestToken('bob'), `GET ${path}`)).body.state.last).toBe('timer')
  })

  it('can still join by the code, and act before the local replica has the new roster', async () => {
    const { main, lobby, faults, memory, context } = createCluster()
    const match = await lobby('ann')
    // Bob joins through the other server, so this one still has the old row in memory.
    const readOnMain = () => main.appDeps.matches.get(match.matchId, player('bob'), context())
    await expect(readOnMain()).rejects.toMatchObject({ code: 'match_not_found' })
    const oldRow = await memory.read('matches', match.matchId, 'local', context().deadline)
    await match.join('bob')

    faults.store.read = async (table, key, level, deadline) =>
      table === 'matches' && level === 'local' ? oldRow : memory.read(table, key, level, deadline)
    expect((await readOnMain()).members).toHaveLength(2)
  })
})
