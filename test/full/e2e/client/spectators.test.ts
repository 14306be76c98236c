import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, it } from '@jest/globals'
import { inParallel, sumMetric } from '#support/load/server-cluster.ts'
import { connect } from '#src/client/index.ts'
import { Cluster, DUEL } from '#support/conformance/cluster.ts'
import { ProcessCluster } from '#support/cluster.ts'
import { eventually } from '#support/eventually.ts'
import { SECRET_RULES } from '#support/queues.ts'

const SOLO = { ...DUEL, teams: 1, rules: SECRET_RULES }
const MATCH_READS = /store_duration.*_count.*read_matches/
const LOOPING_RULES = `export const reduce = (state, { move = 'start' }) => ({ state: move })
export const view = (state) => state
export function spectate(state) {
  while (state === 'loop');
  return state
}`

async function startMatch(url: string, cleanup: AsyncDisposableStack, region = 'us') {
  const session = await (await connect(url)).start('ann', { region })
  cleanup.defer(() => session.disconnect())
  const match = await session.createLobby('solo')
  await match.start()
  return match
}

it('[MATCH-781] thousands of polls cause at most one read per second on a real server', async () => {
  await using cleanup = new AsyncDisposableStack()
  const cluster = cleanup.use(await Cluster.start({ solo: SOLO }))
  const match = await startMatch(cluster.url, cleanup)
  // The player's server also reads the match for the player, so the spectators use another.
  const url = cluster.urlOf('eu')
  const countReads = () => sumMetric({ url }, MATCH_READS)

  const startMs = performance.now()
  const readsBefore = await countReads()
  const poll = async () => {
    const response = await fetch(`${url}/game/matches/${match.id}/public`)
    expect(await response.json()).toMatchObject({ state: 'start' })
  }
  await inParallel(Array.from({ length: 3_000 }), poll, 16)

  const reads = (await countReads()) - readsBefore
  expect(reads).toBeGreaterThan(0)
  expect(reads).toBeLessThanOrEqual(Math.ceil((performance.now() - startMs) / 1_000))
})

it("[MATCH-784] a spectator's clock stands still while the store stalls for 20 s", async () => {
  await using cleanup = new AsyncDisposableStack()
  const cluster = cleanup.use(await Cluster.startMainOnly({ solo: SOLO }))
  const match = await startMatch(cluster.url, cleanup, 'main')
  const watched = await (await connect(cluster.url)).spectate(match.id)
  cleanup.defer(() => watched.stop())

  const resume = await cluster.stallStore()
  const stalledAtMs = Number(watched.nowMs())
  await sleep(20_000)
  expect(Number(watched.nowMs()) - stalledAtMs).toBeLessThan(3_000)

  await resume()
  await match.move('e4')
  await eventually('the spectator sees the move', () => watched.state === 'move ann')
})

it('[MATCH-782] a match and its spectators survive an endless loop in spectate', async () => {
  await using cleanup = new AsyncDisposableStack()
  const cluster = cleanup.use(new ProcessCluster({}))
  const rules = join(cluster.folder, 'rules.js')
  writeFileSync(rules, LOOPING_RULES)
  const { url } = await cluster.addServer({ MATCH_QUEUES: { solo: { ...SOLO, rules } } })
  const match = await startMatch(url, cleanup, 'main')
  const watched = await (await connect(url)).spectate(match.id)
  cleanup.defer(() => watched.stop())
  const codes: string[] = []
  watched.on('error', ({ code }) => codes.push(code))

  await match.move('loop')
  await eventually('the spectator gets an error', () => codes.includes('rules_failed'))

  await match.move('e4')
  await eventually('the spectator recovers', () => watched.state === 'e4')
})
