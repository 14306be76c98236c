import { setTimeout as sleep } from 'node:timers/promises'
import { expect, it } from '@jest/globals'
import { ProcessCluster } from '#support/cluster.ts'
import { startCassandraStore } from '#support/load/cassandra-store.ts'
import { PLAYER_KEY, startLoadtest, writeGame } from '#support/loadtest.ts'
import { freePorts } from '#support/ports.ts'

it('[LOADTEST-3] a region that hangs and dies shows as an interruption, and loses no move', async () => {
  await using store = await startCassandraStore()
  await using cluster = new ProcessCluster({ ...store.env, PLAYER_KEY })
  const MATCH_QUEUES = writeGame(cluster.folder)
  const main = await cluster.addServer({ MATCH_QUEUES })
  async function addRegion(name: string) {
    const PORT = String(await freePorts(1))
    return cluster.addRegion(main, name, { MATCH_QUEUES, PORT, PLAYER_URL: `http://127.0.0.1:${PORT}` })
  }
  const eu = await addRegion('eu')
  await addRegion('us')

  using run = startLoadtest(cluster.folder, `--url ${main.url} --players 8`)
  await run.waitForMoves(50)
  eu.freeze()
  await sleep(3_000)
  await eu.kill()
  await run.waitForMoves()
  await run.waitForMoves(50)
  const { status, report } = await run.interrupt()

  expect(status).toBe(0)
  expect(report.moves.checked).toBeGreaterThan(0)
  expect(report.moves.lost).toBe(0)
  expect(report.longest_interruption_ms).toBeGreaterThan(1_000)
})
