import { describe, expect, it } from '@jest/globals'
import { Servers } from '#support/shared-store-servers.ts'

const NAMES = ['main', 'eu', 'us', 'asia']

type Server = ReturnType<Servers['start']>

const start = (world: Servers, name: string) => world.start(name, 0, { queueDigests: { duel: 'digest' } })

const alarms = (servers: readonly Server[]) =>
  servers.flatMap(({ logLines }) => logLines.filter((line) => line.includes('the mesh is blocked')))

/** Returns the servers that each server cannot reach, according to the leases that the observer has read. */
function reports(observer: Server | undefined): Record<string, string[]> {
  const entries = (observer?.discovery.leases ?? []).flatMap(({ descriptor, blockedPeers }) =>
    blockedPeers ? [[descriptor.region, blockedPeers.map((address) => address.replace(':7946', ''))]] : [],
  )
  return Object.fromEntries(entries)
}

describe.each<[string, Record<string, string[]>]>([
  ['around one server', { us: ['asia', 'eu', 'main'], asia: ['us'], eu: ['us'], main: ['us'] }],
  [
    'between two sites',
    { main: ['asia', 'us'], eu: ['asia', 'us'], us: ['eu', 'main'], asia: ['eu', 'main'] },
  ],
  ['between two servers that reach all others', { main: ['us'], us: ['main'] }],
])('a firewall %s', (_, blocked) => {
  it.each([0, 20_000])(
    '[DISC-7] is reported within 30 s and until it opens, if it closes at %i ms',
    async (atMs) => {
      const world = new Servers()
      const servers = NAMES.map((name) => start(world, name))
      await world.play(atMs)

      for (const [name, others] of Object.entries(blocked)) world.cut(name, others)
      await world.play(30_000)
      expect(reports(servers[0])).toEqual(blocked)

      const logged = alarms(servers)
      await world.play(60_000)
      expect(reports(servers[0])).toEqual(blocked)
      expect(alarms(servers)).toEqual(logged)

      for (const [name, others] of Object.entries(blocked)) world.heal(name, others)
      await world.play(30_000)
      expect(reports(servers[0])).toEqual({})
    },
  )
})

describe('a working mesh is not reported as blocked', () => {
  it.each<[string, (server: Server) => unknown, number]>([
    ['a rolling restart', ({ discovery }) => discovery.stop(), 1_000],
    ['crashes with quick restarts', ({ simProcess }) => simProcess.kill(), 0],
    ['crashes with slow restarts', ({ simProcess }) => simProcess.kill(), 30_000],
  ])('[DISC-7] during %s', async (_, stop, downMs) => {
    const world = new Servers()
    const servers = NAMES.map((name) => start(world, name))
    const replacements: Server[] = []
    for (const server of servers) {
      await world.play(5_000)
      stop(server)
      await world.play(downMs)
      replacements.push(start(world, server.simProcess.name))
    }
    await world.play(30_000)
    expect(alarms([...servers, ...replacements])).toEqual([])
  })

  it.each([600, 1_500, 3_000, 30_000])(
    '[DISC-7] while a busy server keeps stalling for %i ms',
    async (stallMs) => {
      const world = new Servers()
      const servers = NAMES.map((name) => start(world, name))
      const busy = start(world, 'busy')
      await world.play(5_000)
      while (world.scheduler.nowMs < 120_000) {
        busy.simProcess.pause()
        await world.play(stallMs)
        busy.simProcess.resume()
        await world.play(1)
      }
      await world.play(30_000)
      expect(alarms([...servers, busy])).toEqual([])
    },
  )
})
