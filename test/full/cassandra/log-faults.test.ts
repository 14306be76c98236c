import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, it } from '@jest/globals'
import { startCassandraStore } from '#support/load/cassandra-store.ts'
import { startSession } from '#support/load/population.ts'
import { PLAYER_KEY } from '#support/server-environment.ts'
import { signPlayerToken } from '#src/backend/auth/player-tokens.ts'
import type { GameSession } from '#src/client/index.ts'
import { ROOT } from '#support/project-files.ts'
import { CapacityProxy, sumCounts } from '#support/capacity-proxy.ts'
import { ProcessCluster, waitForRegions } from '#support/cluster.ts'
import { eventually } from '#support/eventually.ts'
import { freePorts } from '#support/ports.ts'
import type { LogData } from './log-rules.ts'

/** The region of each player. */
const REGIONS = ['eu', 'eu', 'us', 'us', 'asia', 'asia']
const QUEUE = {
  teams: REGIONS.length,
  team_size: 1,
  latency_ms: [10_000, 10_000],
  rules: join(ROOT, 'test/full/cassandra/log-rules.ts'),
}
const MOVE_INTERVAL_MS = 250
const MOVES_PER_PHASE = 10
/** Longer than a request's timeout, so that writes have unknown outcomes. */
const STALL_MS = 8_000

interface Entry {
  readonly data: LogData
}

async function joinMatch(session: GameSession) {
  const match = await session.play<{ log: LogData }>('party')
  const player = { userId: session.userId, match, entries: [] as Entry[], moves: [] as number[] }
  match.on('log', (entry) => player.entries.push(entry))
  return player
}

async function keepMoving({ match, moves }: Awaited<ReturnType<typeof joinMatch>>, signal: AbortSignal) {
  for (let move = 1; !signal.aborted; move++) {
    await match.move(move)
    moves.push(move)
    await sleep(MOVE_INTERVAL_MS)
  }
}

const ofType = (type: LogData['type'], entries: readonly Entry[]) =>
  entries.filter(({ data }) => data.type === type)

it('[RULES-841] six clients get exactly their log entries although a server is killed and the store stalls', async () => {
  await using store = await startCassandraStore()
  using proxy = await CapacityProxy.start(store.env.CASSANDRA_HOSTS)
  await using cluster = new ProcessCluster({
    ...store.env,
    CASSANDRA_HOSTS: proxy.address,
    PLAYER_KEY,
    MATCH_QUEUES: { party: QUEUE },
  })
  using cleanup = new DisposableStack()

  const main = await cluster.addServer()
  const addRegion = async (region: string) => {
    const PORT = String(await freePorts(1))
    return cluster.addRegion(main, region, { PORT, PLAYER_URL: `http://127.0.0.1:${PORT}` })
  }
  const [eu, us, asia] = await Promise.all([addRegion('eu'), addRegion('us'), addRegion('asia')])
  for (const { url } of [eu, us, asia]) await waitForRegions(url, REGIONS)

  const players = await Promise.all(
    REGIONS.map(async (region, index) => {
      const userId = `${region}-${index}`
      const session = await startSession([main.url], userId, region, {
        token: signPlayerToken(PLAYER_KEY, userId),
      })
      cleanup.defer(() => session.disconnect())
      return joinMatch(session)
    }),
  )

  const stop = cleanup.adopt(new AbortController(), (controller) => controller.abort())
  async function waitForMoves(): Promise<void> {
    const target = Math.max(...players.map(({ moves }) => moves.length)) + MOVES_PER_PHASE
    await eventually('every player has moved', () => players.every(({ moves }) => moves.length >= target))
  }
  async function injectFaults(): Promise<void> {
    await waitForMoves()
    await eu.kill()
    await waitForMoves()

    proxy.capacity = 0
    await sleep(STALL_MS)
    proxy.capacity = Infinity
    await waitForMoves()
    stop.abort()
  }
  await Promise.all([injectFaults(), ...players.map((player) => keepMoving(player, stop.signal))])

  await players[0]?.match.move('end')
  const totalMoves = players.reduce((sum, { moves }) => sum + moves.length, 0)
  await eventually('every player has seen the end and caught up', () =>
    players.every(
      ({ match, entries, moves }) => match.status === 'ended' && entries.length >= totalMoves + moves.length,
    ),
  )

  const publicEntries = ofType('played', players[0]?.entries ?? [])
  expect(publicEntries).toHaveLength(totalMoves)
  for (const { userId, match, entries, moves } of players) {
    const played = publicEntries.filter(({ data }) => data.userId === userId)
    expect(played.map(({ data }) => data.move)).toEqual(moves)
    expect(ofType('played', entries)).toEqual(publicEntries)
    expect(ofType('drew', entries).map(({ data }) => [data.userId, data.move])).toEqual(
      moves.map((move) => [userId, move]),
    )
    expect(await Array.fromAsync(match.readLog())).toEqual(entries)
  }
  expect(sumCounts(proxy.takeCounts(), /^(INSERT|UPDATE) match_log$/)).toBeGreaterThan(10)
})
