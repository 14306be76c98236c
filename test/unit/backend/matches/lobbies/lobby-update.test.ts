import { describe, expect, it } from '@jest/globals'
import type { Match } from '#src/backend/matches/match.ts'
import type { Rules } from '#src/backend/matches/rules/rules.ts'
import type { Queue } from '#src/backend/matchmaking/queue.ts'
import { directRules } from '#support/direct-rules.ts'
import { ALLOCATOR, createCluster, host, player } from '#support/backend/match-cluster.ts'

const READY = { isReady: true }
const BLITZ = { settingsJson: '"blitz"' }

const readyCheck: Rules = {
  reduce: (_state, _event, { players, settings }) =>
    players.every(({ ready }) => ready)
      ? { state: { settings, profiles: players.map(({ profile }) => profile) } }
      : { error: 'Not everyone is ready.' },
  view: () => null,
}

const readyIds = ({ members }: Match) => members.flatMap(({ userId, isReady }) => (isReady ? userId : []))
const expectCode = (promise: Promise<unknown>, code: string) =>
  expect(promise).rejects.toMatchObject({ code })

async function openLobby(queue: Partial<Queue> = {}, guestIds = ['bob']) {
  const cluster = createCluster({ teamSize: 50, ...queue })
  return { ...cluster, lobby: await cluster.lobby('ann', ...guestIds) }
}

describe('readiness', () => {
  it('[LOBBY-741] is cleared by new settings, but not by identical settings or a new profile', async () => {
    const { lobby } = await openLobby()
    await lobby.updateLobby('bob', READY)
    expect(readyIds(await lobby.updateLobby('ann', { ...BLITZ, ...READY }))).toEqual(['ann'])

    await lobby.updateLobby('bob', { ...READY, settingsVersion: 1 })
    expect(readyIds(await lobby.updateLobby('ann', { ...BLITZ, profileJson: '1' }))).toEqual(['ann', 'bob'])
    expect(readyIds(await lobby.updateLobby('ann', { settingsJson: 'null' }))).toEqual([])
  })

  it('[LOBBY-741] does not count for settings that another server stored first', async () => {
    const { lobby, main, context, beforeNextMatchWrite } = await openLobby()
    beforeNextMatchWrite(() =>
      main.appDeps.matches.updateLobby(lobby.matchId, { userId: 'ann', ...BLITZ }, context()),
    )

    await expectCode(lobby.updateLobby('bob', READY), 'settings_changed')
    expect(readyIds(await lobby.get())).toEqual([])
  })

  it('[LOBBY-742] is not restored by a delayed retry, even after the player has rejoined', async () => {
    const { lobby } = await openLobby()
    const first = { ...READY, version: (await lobby.get()).version }
    const { version } = await lobby.updateLobby('bob', first)
    expect(await lobby.updateLobby('bob', first)).toMatchObject({ version })

    await lobby.updateLobby('bob', { isReady: false, version })
    await expectCode(lobby.updateLobby('bob', first), 'version_conflict')

    await lobby.leave('bob')
    await expectCode(lobby.updateLobby('bob', READY), 'forbidden')
    await lobby.join('bob')
    await expectCode(lobby.updateLobby('bob', first), 'version_conflict')
  })
})

describe('the start', () => {
  it('[LOBBY-743] gives the rules the settings, profiles and readiness, and gives the host their error', async () => {
    const { lobby } = await openLobby({ rules: directRules(readyCheck) })
    await lobby.updateLobby('ann', { ...BLITZ, ...READY, profileJson: '"Ann"' })
    await expect(lobby.start('ann')).rejects.toMatchObject({
      code: 'illegal_move',
      message: 'Not everyone is ready.',
    })

    const ready = { ...READY, settingsVersion: 1 }
    await lobby.updateLobby('bob', ready)
    expect((await lobby.start('ann')).stateJson).toBe('{"settings":"blitz","profiles":["Ann",null]}')

    expect(await lobby.updateLobby('bob', ready)).toMatchObject({ status: 'running' })
    await expectCode(lobby.updateLobby('ann', { settingsJson: '1' }), 'lobby_closed')
  })

  it('[LOBBY-743] counts the players of a public match as ready', async () => {
    const { put, get, advance } = createCluster({ rules: directRules(readyCheck) })
    for (const userId of ['ann', 'bob']) await put(userId, 1, { profileJson: '7' })
    await advance(500)
    expect((await get('ann')).match?.stateJson).toBe('{"settings":null,"profiles":[7,7]}')
  })

  it('[LOBBY-744] checks readiness again if the settings change before it is stored', async () => {
    const { lobby, main, context, beforeNextMatchWrite } = await openLobby({ rules: directRules(readyCheck) })
    for (const userId of ['ann', 'bob']) await lobby.updateLobby(userId, READY)
    beforeNextMatchWrite(() =>
      main.appDeps.matches.updateLobby(lobby.matchId, { userId: 'ann', ...BLITZ }, context()),
    )

    await expectCode(lobby.start('ann'), 'illegal_move')
    expect(await lobby.get()).toMatchObject({ status: 'lobby', ...BLITZ })
  })

  it('[LOBBY-743, LOBBY-744] freezes the settings that the allocator and the webhook receive, and needs no readiness', async () => {
    const { lobby, faults, advance, allocation, deliveries } = await openLobby({
      allocator: ALLOCATOR,
      webhook: 'http://studio',
    })
    faults.allocate = async () => ({ kind: 'starting' })
    await lobby.updateLobby('ann', { ...BLITZ, profileJson: '"Ann Lee"' })
    expect(await lobby.start('ann')).toMatchObject({ status: 'placing' })
    await expectCode(lobby.updateLobby('ann', { settingsJson: '1' }), 'lobby_closed')

    await advance(0)
    await lobby.ready(host(allocation(1)), {})
    await lobby.end(host(allocation(1)), 'draw')
    await advance(0)
    expect(allocation(1).settings).toBe('blitz')
    expect(deliveries.map(({ body }) => JSON.parse(body).data.settings)).toEqual(['blitz'])
    expect(JSON.stringify([allocation(1), deliveries])).not.toContain('Ann Lee')
  })
})

describe('many lobby updates', () => {
  it('[LOBBY-745] share writes when 100 members get ready within a second', async () => {
    const guestIds = Array.from({ length: 99 }, (_, index) => `guest${index}`)
    const { lobby, advance, runtime } = await openLobby({}, guestIds)
    const { version } = await lobby.get()

    const updates = ['ann', ...guestIds].map(async (userId, index) => {
      await runtime.sleep(index * 10)
      await lobby.updateLobby(userId, { ...READY, version })
    })
    await Promise.all([...updates, advance(1_200)])

    const match = await lobby.get()
    expect(readyIds(match)).toHaveLength(100)
    expect(match.version - version).toBeLessThanOrEqual(16)
  })

  it('[LOBBY-745] cannot block a start on a slow store', async () => {
    const guestIds = ['bob', 'cat', 'dan']
    const { lobby, faults, memory, advance, runtime } = await openLobby({}, guestIds)
    faults.store.read = (...args) => runtime.sleep(150).then(() => memory.read(...args))
    faults.store.compareAndSet = (...args) => runtime.sleep(150).then(() => memory.compareAndSet(...args))

    const flood = Promise.allSettled(
      guestIds.map(async (userId) => {
        for (let count = 0; ; count++) await lobby.updateLobby(userId, { profileJson: `${count}` })
      }),
    )
    const start = lobby.start('ann')
    await advance(3_000)

    expect(await Promise.race([start, Promise.resolve('pending')])).toMatchObject({ status: 'running' })
    await advance(1_000)
    await flood
  })

  it('[LOBBY-745] by one member are limited across servers, and leave the others unaffected', async () => {
    const { lobby, main, regional, context, advance } = await openLobby()
    const rename = (count: number) =>
      (count % 2 ? main : regional).appDeps.matches.updateLobby(
        lobby.matchId,
        { userId: 'bob', profileJson: `${count}` },
        context(),
      )

    for (let count = 0; count < 10; count++) await rename(count)
    await expect(rename(10)).rejects.toMatchObject({ code: 'rate_limited', limit: 'lobby_updates' })
    await advance(1_000)
    await rename(10)
    await expectCode(rename(11), 'rate_limited')

    await lobby.updateLobby('ann', READY)
    const flood = Promise.allSettled(Array.from({ length: 50 }, () => rename(12)))
    expect((await lobby.remove('ann', 'bob')).members[1]?.departure).toMatchObject({ isRemoved: true })
    await flood
  })
})

describe('a profile', () => {
  it('[LOBBY-747] is sent to a feed only when it changes, and to every new feed', async () => {
    const { lobby, connect, advance } = await openLobby()
    const feed = connect('ann')
    await advance(500)
    const profiles = [{ user_id: 'bob', profile: 'Bob' }]

    await lobby.updateLobby('bob', { profileJson: '"Rob"' })
    await lobby.updateLobby('bob', { profileJson: '"Bob"' })
    expect(feed.latest()).toMatchObject({ match: { profiles } })
    await lobby.updateLobby('bob', READY)
    expect(feed.latest()).toMatchObject({ match: { ready: ['bob'] } })
    expect(feed.latest()).not.toHaveProperty('match.profiles')

    await lobby.start('ann')
    await lobby.update(player('bob'), { stateVersion: 0, state: 1 })
    await lobby.leave('bob')
    expect(feed.latest()).toMatchObject({ match: { state: 1, left: ['bob'] } })
    expect(JSON.stringify(feed.rawMessages.slice(-2))).not.toMatch(/profiles|ready|settings/)

    const secondTab = connect('ann')
    await advance(500)
    expect(secondTab.messages[0]).toMatchObject({ match: { profiles, ready: ['bob'], settings: null } })
  })

  it('[LOBBY-747] reaches a slow feed, which skips messages', async () => {
    const { lobby, connect, advance } = await openLobby()
    const feed = connect('ann')
    await advance(500)

    const resume = feed.stall()
    await lobby.updateLobby('bob', { profileJson: '"Bob"' })
    await lobby.updateLobby('bob', READY)
    resume()
    expect(feed.latest()).toMatchObject({ match: { profiles: [{ profile: 'Bob' }], ready: ['bob'] } })
  })

  it('[LOBBY-748] is dropped when its player leaves the lobby', async () => {
    const { lobby } = await openLobby()
    await lobby.updateLobby('bob', { profileJson: '"Bob Lee"' })
    expect(JSON.stringify(await lobby.leave('bob'))).not.toContain('Bob Lee')
  })

  it('[LOBBY-748] is kept for only the last 20 players who were replaced', async () => {
    const { lobby, put } = await openLobby()
    await lobby.start('ann')
    await lobby.backfill(player('ann'))
    for (let count = 0; count < 22; count++) {
      await put(`guest${count}`, 1, { lobby: lobby.code, profileJson: `${count}` })
      await lobby.leave(`guest${count}`)
    }
    await lobby.join('cat')

    const profiles = (await lobby.get()).members.flatMap(({ profileJson }) => profileJson ?? [])
    expect(profiles).toEqual(Array.from({ length: 20 }, (_, index) => `${index + 2}`))
  })

  it('[LOBBY-748] is erased from a public match that is waiting for its first game server', async () => {
    const { put, play, faults, regional, context } = createCluster({ allocator: ALLOCATOR })
    faults.allocate = async () => ({ kind: 'starting' })
    await put('bob', 1, { profileJson: '"Bob Lee"' })
    const match = await play('ann')
    expect(JSON.stringify(await match.get())).toContain('Bob Lee')

    await regional.appDeps.tickets.erase('bob', context())
    expect(JSON.stringify(await match.get())).not.toContain('Bob Lee')
  })

  it('[LOBBY-748] is erased from a running match and its feeds, but stays in an ended match', async () => {
    const { lobby, regional, context, connect, advance } = await openLobby()
    const erase = (userId: string) => regional.appDeps.tickets.erase(userId, context())
    for (const userId of ['ann', 'bob']) await lobby.updateLobby(userId, { profileJson: `"${userId} lee"` })
    await lobby.start('ann')
    const feed = connect('ann')
    await advance(500)

    await erase('bob')
    expect(JSON.stringify(await lobby.get())).not.toContain('bob lee')
    expect(feed.latest()).toMatchObject({ match: { profiles: [{ user_id: 'ann' }] } })

    await lobby.end(player('ann'), null)
    await erase('ann')
    expect(JSON.stringify(await lobby.get())).toContain('ann lee')
  })
})
