import { describe, expect, it } from '@jest/globals'
import { type BeforeTicket, guardTickets } from '#src/backend/hooks.ts'
import { matchResponse } from '#src/backend/schemas/match.ts'
import { ALICE, BOB, MALLORY, matchServer, OPERATOR } from '#support/backend/match-fixture.ts'

const HTML = '<img src=x onerror="alert(1)">'

async function openLobby(beforeTicket: BeforeTicket = () => {}) {
  const { send } = matchServer('protected', { guardTicket: guardTickets(beforeTicket) })
  const { body } = await send(ALICE, 'PUT /game/players/alice/ticket', { queue: 'duel', lobby: 'new' })
  const path = `/game/matches/${body.match.match_id}`
  return {
    joinAsBob: (token: string, profile: unknown) =>
      send(token, 'PUT /game/players/bob/ticket', { lobby: body.match.code, profile }),
    update: (token: string, update: object) => send(token, `PUT ${path}/lobby`, update),
    read: async () => matchResponse.parse((await send(ALICE, `GET ${path}`)).body),
  }
}

describe('profiles and settings', () => {
  it('[LOBBY-740] are stored verbatim, and only their owner can change them', async () => {
    const { joinAsBob, update, read } = await openLobby()
    await joinAsBob(BOB, 'Bob').expect(201)
    await update(ALICE, { settings: HTML }).expect(200)
    await update(BOB, { ready: true }).expect(409)
    await update(BOB, { ready: true, settings_version: 1, profile: HTML }).expect(200)

    await update(BOB, { ready: false, version: 1 }).expect(409)
    await update(BOB, { ready: false, settings: 1 }).expect(403)
    await update(ALICE, { user_id: 'bob', profile: 1 }).expect(403)
    await update(MALLORY, { ready: true }).expect(404)
    expect(await read()).toMatchObject({
      profiles: [{ user_id: 'bob', profile: HTML }],
      ready: ['bob'],
      settings: HTML,
    })
  })

  it('[LOBBY-740] are rejected if they are too large, too deep or unsafe', async () => {
    const { joinAsBob, update } = await openLobby()
    const unsafe = [JSON.parse('['.repeat(40) + ']'.repeat(40)), JSON.parse('{"__proto__":1}'), '\ud800']

    for (const profile of [...unsafe, 'é'.repeat(128)]) {
      await joinAsBob(BOB, profile).expect(400)
      await update(ALICE, { profile }).expect(400)
    }
    for (const settings of [...unsafe, 'é'.repeat(512)]) await update(ALICE, { settings }).expect(400)
    await update(ALICE, { profile: 'é'.repeat(127), settings: 'é'.repeat(511) }).expect(200)
  })
})

describe('a profile from the studio', () => {
  it.each<[string, BeforeTicket, string, string | undefined]>([
    ['beforeTicket replaced', ({ profile }) => ({ profile: `${String(profile)} ✓` }), BOB, 'Bob ✓'],
    ['beforeTicket approved', ({ profile }) => ({ profile }), BOB, 'Bob'],
    ['beforeTicket removed', () => ({ profile: null }), BOB, undefined],
    ['a backend sent', () => {}, OPERATOR, 'Bob'],
  ])('[LOBBY-746] cannot be changed if %s it', async (_case, hook, token, expected) => {
    const { joinAsBob, update, read } = await openLobby(hook)
    await joinAsBob(token, 'Bob').expect(201)

    await update(BOB, { profile: 'Admin' }).expect(403)
    await update(BOB, { ready: true }).expect(200)
    expect((await read()).profiles?.find(({ user_id }) => user_id === 'bob')?.profile).toBe(expected)
  })

  it('[LOBBY-746] fails the ticket if beforeTicket returns an invalid one', async () => {
    const { joinAsBob } = await openLobby(({ profile }) => ({
      profile: `${String(profile)}!`.slice(1).repeat(2),
    }))
    for (const profile of ['x'.repeat(200), '😀'])
      expect((await joinAsBob(BOB, profile)).body.code).toBe('invalid_request')
  })
})
