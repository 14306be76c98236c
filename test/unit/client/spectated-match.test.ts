import { randomUUID } from 'node:crypto'
import { afterEach, describe, expect, it } from '@jest/globals'
import { Gamemesh } from '#src/client/index.ts'
import { Servers } from '#src/client/servers.ts'
import { useFakeSockets } from './fake-socket.ts'
import { MATCH, type Reply, VirtualMatch } from './virtual-match.ts'

const atVersion =
  (version: number, fields = {}) =>
  (): Reply => [200, { ...MATCH, version, state: version, ...fields }]

let game: VirtualMatch
let controller: AbortController

useFakeSockets()
afterEach(() => {
  controller.abort()
  return game.close()
})

async function spectate() {
  game = new VirtualMatch(['eu'])
  game.session.disconnect()
  game.respond = atVersion(2)
  controller = new AbortController()

  const client = new Gamemesh(new Servers(['http://eu', 'http://us'], undefined))
  const watched = await client.spectate(randomUUID(), { signal: controller.signal })
  const events: unknown[] = []
  watched.on('change', ({ state }) => events.push(state))
  watched.on('error', ({ code }) => events.push(code))
  watched.on('ended', ({ reason }) => events.push(reason))
  return { watched, events }
}

describe('client.spectate()', () => {
  it('[MATCH-785] polls about once per second with jitter, until its signal aborts', async () => {
    const { events } = await spectate()
    await game.pass(20_000)
    controller.abort()
    await game.pass(5_000)

    const times = game.sent('public').map(({ atMs }) => atMs)
    const gaps = times.slice(1).map((atMs, index) => atMs - Number(times[index]))
    expect(gaps.filter((ms) => ms < 600 || ms > 1_200)).toEqual([])
    expect(new Set(gaps).size).toBeGreaterThan(1)
    expect(times.at(-1)).toBeLessThan(20_100)
    expect(events).toEqual([2])
  })

  it('[MATCH-785] fails over, and ignores a server that is behind', async () => {
    const { events } = await spectate()
    game.downHosts = ['eu']
    for (const version of [1, 3]) {
      game.respond = atVersion(version)
      await game.pass(1_300)
    }

    expect(events).toEqual([2, 3])
  })

  it.each<[string, Reply]>([
    ['store_unavailable', [503, { code: 'store_unavailable' }, '1']],
    ['rules_failed', [500, { code: 'rules_failed' }]],
  ])('[MATCH-785] backs off during a minute of %s, reports it once, and recovers', async (code, reply) => {
    const { events } = await spectate()
    game.respond = () => reply
    await game.pass(60_000)
    expect(game.sent('public').length).toBeLessThan(30)

    game.respond = atVersion(2)
    await game.pass(15_000)
    expect(events).toEqual([2, code, 2])
  })

  it('[MATCH-785] keeps the last state if the end has none, and stops polling', async () => {
    const { watched, events } = await spectate()
    game.respond = atVersion(2, { status: 'ended', end_reason: 'expired', state: undefined })
    await game.pass(5_000)

    expect(events).toEqual([2, 2, 'expired'])
    expect(watched.status).toBe('ended')
    expect(game.sent('public')).toHaveLength(2)
  })
})
