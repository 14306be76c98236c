import { describe, expect, it } from '@jest/globals'
import { guestToken, matchServer, OPERATOR } from '../../../backend/api/match-fixture.ts'
import { createCluster, player } from '../../../backend/matches/cluster.ts'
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
    ['POST', '/moves', { move: 1, state_version: 1 }],
    ['POST', '/start', {}],
    ['POST', '/leave', {}],
    ['PUT', '/lobby', { ready: true }],
  ])('[MATCH-788] causes one serial read of the match by repeating %s %s', async (method, action, body) => {
    const { id, path, send, move, readsOf } = await spectatedMatch()
    for (const userId of ['eve', 'eve', 'mallory'])
      expect((await send(guestToken(userId), `${method} ${path}${action}`, body)).status).toBe(404)

    expect(readsOf(id).filter(([, , level]) => level === 'serial')).toHaveLength(1)
    expect((await move('e4')).status).toBe(200)
  })

  it('[MATCH-788] can still join by the code, and act before the local replica has the new roster', async () => {
    const { lobby, faults, memory, context } = createCluster()
    const match = await lobby('ann')
    await expect(match.get(player('bob'))).rejects.toMatchObject({ code: 'match_not_found' })
    const oldRow = await memory.read('matches', match.matchId, 'local', context().deadline)
    await match.join('bob')

    faults.store.read = async (table, key, level, deadline) =>
      table === 'matches' && level === 'local' ? oldRow : memory.read(table, key, level, deadline)
    expect((await match.get(player('bob'))).members).toHaveLength(2)
  })
})
