// The counts of the `play` benchmark, with fewer matches.
import { tmpdir } from 'node:os'
import { afterAll, beforeAll, describe, expect, it } from '@jest/globals'
import { type MeteredCluster, startMeteredCluster } from '../../support/load/play/metered-cluster.ts'
import { median } from '../../support/load/statistics.ts'
import { eventually } from '../../support/eventually.ts'

const MATCHES_PER_GROUP = 20
const SAMPLES = 7
const ONE_ROUND = { rounds: 1, intervalMs: 200 }

let cluster: MeteredCluster

beforeAll(async () => {
  cluster = await startMeteredCluster(tmpdir(), MATCHES_PER_GROUP)
})

afterAll(() => cluster.disposeAsync())

/** The tests use the median, because polls and the mesh's own traffic fall into some of the samples. */
async function sample<T>(measure: () => Promise<T>): Promise<T[]> {
  const samples: T[] = []
  while (samples.length < SAMPLES) samples.push(await measure())
  return samples
}

describe('the cost of play', () => {
  it('[LOAD-500] a move costs one statement, on one server or two', async () => {
    const moves = await sample(() => cluster.measureMoves(ONE_ROUND))

    for (const group of ['oneServerStatements', 'twoServerStatements'] as const) {
      const statements = median(moves.map((move) => move[group]))
      expect(statements).toBeGreaterThanOrEqual(1)
      expect(statements).toBeLessThanOrEqual(1.2)
    }
  })

  it('[LOAD-500] a move sends nothing to an uninvolved server', async () => {
    // The mesh's own traffic and the announcements of slow writes fall into any number of samples on a busy machine.
    // But if moves were broadcast, no sample would be silent.
    await eventually('moves during which the uninvolved server receives nothing', async () => {
      const move = await cluster.measureMoves({ rounds: 2, intervalMs: 250 }, 1)
      return move.involvedBytes > 100 && move.isUninvolvedSilent
    })
  })

  it('[LOAD-501] an unwatched score sends nothing to an uninvolved server', async () => {
    const bytes = await sample(() => cluster.measureScores(ONE_ROUND))

    expect(median(bytes)).toBeLessThanOrEqual(10)
  })

  it('[LOAD-502] an idle player in a match costs at most 0.3 statements per second', () => {
    expect(cluster.perIdlePlayerSecond.oneServerStatements).toBeLessThanOrEqual(0.3)
    expect(cluster.perIdlePlayerSecond.twoServerStatements).toBeLessThanOrEqual(0.3)
  })
})
