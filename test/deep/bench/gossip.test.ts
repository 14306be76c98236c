import { describe, expect, it } from '@jest/globals'
import { deathTime, falseDeaths, joinTime } from '../../../bench/gossip/measures/membership.ts'
import {
  broadcastReach,
  bulkTime,
  idleTraffic,
  updateTime,
} from '../../../bench/gossip/measures/spreading.ts'
import { presetConfig } from '#src/mesh/engine/config.ts'
import { NO_DELAY } from '#src/lab/simulator/cluster/cluster-world.ts'

/** Performance targets for the mesh, on virtual time. The benchmark measures the same metrics at a larger scale. */
const config = presetConfig('local')

describe('the local preset', () => {
  it('spreads a write to 64 nodes in 100 ms (median) and 200 ms (max), with 5 frames per node', () => {
    const { ms, framesPerNode } = updateTime({ config, nodes: 64 }, 1, 8)
    expect(ms.p50).toBeLessThanOrEqual(100)
    expect(ms.max).toBeLessThanOrEqual(200)
    expect(framesPerNode).toBeLessThanOrEqual(5)
  })

  it('[MESH-60] sends at most 2 kB/s per idle node, and barely more with 64 nodes than with 16', () => {
    const few = idleTraffic({ config, nodes: 16 }, 1, 5).bytesPerSecondAndNode
    const many = idleTraffic({ config, nodes: 64 }, 1, 3).bytesPerSecondAndNode
    expect(few).toBeLessThanOrEqual(2_000)
    expect(many / few).toBeLessThanOrEqual(1.2)
  })

  it('forms a mesh of 64 nodes within a second when they all join through one seed', () => {
    expect(joinTime({ config, nodes: 64 }, 1)).toBeLessThanOrEqual(1_000)
  })

  it('[MESH-62] detects a death on all of 16 nodes in 0.6 s (median) and 1.2 s (max)', () => {
    const { p50, max } = deathTime({ config, nodes: 16 }, 1, 5)
    expect(p50).toBeLessThanOrEqual(600)
    expect(max).toBeLessThanOrEqual(1_200)
  })

  it('[MESH-62] detects a death on all of 64 nodes within 5 s when switched to lan timing', () => {
    expect(deathTime({ config: presetConfig('lan'), nodes: 64 }, 2, 3).max).toBeLessThanOrEqual(5_000)
  })

  it('[MESH-63] does not declare a live node dead at 5% loss and 200 ms latency', () => {
    const links = { ...NO_DELAY, fastestMs: 200, slowestMs: 200, lossShare: 0.05 }
    expect(falseDeaths({ config, nodes: 16, links }, 1, 60)).toBe(0)
  })

  it('delivers a broadcast exactly once to 64 nodes within 2 s at 10% loss, with 8 frames per node', () => {
    const links = { ...NO_DELAY, lossShare: 0.1 }
    const { ms, missed, duplicates, framesPerNode } = broadcastReach({ config, nodes: 64, links }, 1, 20)
    expect({ missed, duplicates }).toEqual({ missed: 0, duplicates: 0 })
    expect(ms.max).toBeLessThanOrEqual(2_000)
    expect(framesPerNode).toBeLessThanOrEqual(8)
  })

  it('replicates 10,000 keys to 16 nodes within 0.9 s, using 10 MB', () => {
    const { ms, megabytes } = bulkTime({ config, nodes: 16 }, 1, 10_000)
    expect(ms).toBeLessThanOrEqual(900)
    expect(megabytes).toBeLessThanOrEqual(10)
  })
})
