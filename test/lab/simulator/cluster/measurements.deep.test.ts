import { describe, expect, it } from '@jest/globals'
import { deathTime, falseDeaths, joinTime } from '../../../../bench/gossip/measures/membership.ts'
import {
  broadcastReach,
  bulkTime,
  idleTraffic,
  updateTime,
} from '../../../../bench/gossip/measures/spreading.ts'
import { presetConfig } from '../../../../src/mesh/engine/config.ts'
import { NO_DELAY } from '../../../../src/lab/simulator/cluster/cluster-world.ts'

/** What the mesh has to reach on virtual time; the benchmark measures the same with more of everything. */
const config = presetConfig('local')

describe('the figures of the local preset', () => {
  it('[MESH-59] a changed key is at all 64 nodes within 100 ms by the median and 200 ms at worst, with 5 frames per node', () => {
    const { ms, framesPerNode } = updateTime({ config, nodes: 64 }, 1, 8)
    expect(ms.p50).toBeLessThanOrEqual(100)
    expect(ms.max).toBeLessThanOrEqual(200)
    expect(framesPerNode).toBeLessThanOrEqual(5)
  })

  it('[MESH-60] an idle node sends at most 2 kB per second, and hardly more among 64 than among 16', () => {
    const few = idleTraffic({ config, nodes: 16 }, 1, 5).bytesPerSecondAndNode
    const many = idleTraffic({ config, nodes: 64 }, 1, 3).bytesPerSecondAndNode
    expect(few).toBeLessThanOrEqual(2_000)
    expect(many / few).toBeLessThanOrEqual(1.2)
  })

  it('[MESH-61] 64 nodes that join through one seed at once see each other within a second', () => {
    expect(joinTime({ config, nodes: 64 }, 1)).toBeLessThanOrEqual(1_000)
  })

  it('[MESH-62] a death is known to the last of 16 within 0.6 s by the median and 1.2 s at worst', () => {
    const { p50, max } = deathTime({ config, nodes: 16 }, 1, 5)
    expect(p50).toBeLessThanOrEqual(600)
    expect(max).toBeLessThanOrEqual(1_200)
  })

  it('[MEMB-62] with the lan preset a death among 64 is known to the last observer within 5 s', () => {
    expect(deathTime({ config: presetConfig('lan'), nodes: 64 }, 2, 3).max).toBeLessThanOrEqual(5_000)
  })

  it('[MESH-63] at 5 % loss and 200 ms delay there are no false deaths', () => {
    const links = { ...NO_DELAY, fastestMs: 200, slowestMs: 200, lossShare: 0.05 }
    expect(falseDeaths({ config, nodes: 16, links }, 1, 60)).toBe(0)
  })

  it('[MESH-64] at 10 % loss a broadcast is at each of 64 nodes once within 2 s, with 8 frames per node', () => {
    const links = { ...NO_DELAY, lossShare: 0.1 }
    const { ms, missed, duplicates, framesPerNode } = broadcastReach({ config, nodes: 64, links }, 1, 20)
    expect({ missed, duplicates }).toEqual({ missed: 0, duplicates: 0 })
    expect(ms.max).toBeLessThanOrEqual(2_000)
    expect(framesPerNode).toBeLessThanOrEqual(8)
  })

  it('[MESH-65] 10,000 keys of one writer are at all 16 nodes within 0.9 s, with 10 MB', () => {
    const { ms, megabytes } = bulkTime({ config, nodes: 16 }, 1, 10_000)
    expect(ms).toBeLessThanOrEqual(900)
    expect(megabytes).toBeLessThanOrEqual(10)
  })
})
