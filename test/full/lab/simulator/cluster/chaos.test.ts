import { expect, it } from '@jest/globals'
import { CHAOS_FAULTS } from '#src/lab/simulator/cluster/chaos/chaos-faults.ts'
import {
  checkMeshSeed,
  MESH_SEEDS_THAT_COVER,
  missedMeshFaults,
  summarizeMesh,
} from '#src/lab/simulator/cluster/chaos/mesh-seeds.ts'

it('[CLU-31] 100 meshes maintain their invariants and recover from every kind of fault', async () => {
  const checked = []
  for (let seed = 1; seed <= MESH_SEEDS_THAT_COVER; seed++)
    checked.push(await checkMeshSeed(seed, { twice: false }))

  const summary = summarizeMesh(checked)
  expect(summary.failed).toEqual([])
  expect(missedMeshFaults(summary)).toEqual([])
  expect(CHAOS_FAULTS.filter((kind) => (summary.faults[kind] ?? 0) <= 20)).toEqual([])
  expect(summary.broadcasts).toBeGreaterThan(1_000)
})
