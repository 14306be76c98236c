import { describe, expect, it } from '@jest/globals'
import { CHAOS_FAULTS } from '../../../../../src/lab/simulator/cluster/chaos/chaos-faults.ts'
import {
  checkMeshSeed,
  MESH_SEEDS_THAT_COVER,
  missedMeshFaults,
  summarizeMesh,
} from '../../../../../src/lab/simulator/cluster/chaos/mesh-seeds.ts'
import { runChaos, SETTLE_LIMIT_MS } from '../../../../../src/lab/simulator/cluster/chaos/run-chaos.ts'
import { addCounts, type Counts } from '../../../../../src/lab/simulator/world/trace.ts'

const SEEDS = 100

describe('100 meshes under random faults', () => {
  it('[CLU-31] maintain their invariants and recover within a minute after the faults end', () => {
    let faults: Counts = {}
    let broadcasts = 0
    for (let seed = 1; seed <= SEEDS; seed++) {
      const report = runChaos(seed)
      expect({ seed, violations: report.violations }).toEqual({ seed, violations: [] })
      expect(report.settledMs).toBeLessThan(SETTLE_LIMIT_MS)
      faults = addCounts(faults, report.faults)
      broadcasts += report.broadcasts
    }
    expect(CHAOS_FAULTS.filter((kind) => (faults[kind] ?? 0) <= 20)).toEqual([])
    expect(broadcasts).toBeGreaterThan(1_000)
  })

  it('[CLU-31] maintain their invariants and recover from every kind of fault', async () => {
    const checked = []
    for (let seed = 1; seed <= MESH_SEEDS_THAT_COVER; seed++)
      checked.push(await checkMeshSeed(seed, { twice: false }))
    const summary = summarizeMesh(checked)
    expect(summary.failed).toEqual([])
    expect(missedMeshFaults(summary)).toEqual([])
    expect(summary.broadcasts).toBeGreaterThan(1_000)
  })
})
