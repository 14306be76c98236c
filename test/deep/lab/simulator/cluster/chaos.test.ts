import { describe, expect, it } from '@jest/globals'
import { MESH_FAULT_KINDS, runMeshSeed } from '#src/lab/simulator/cluster/chaos/mesh-seeds.ts'
import { runChaos } from '#src/lab/simulator/cluster/chaos/run-chaos.ts'

/** The first seeds generate large meshes. The full tests run those, and many more. */
const FIRST_SEED = 9
const LAST_SEED = 100

/** Seeds that exposed a bug, each with a description of the bug. */
const FOUND: ReadonlyArray<readonly [seed: number, what: string]> = [
  [4, 'a broadcast sent after a join was treated as history, because its delta began before the join'],
  [
    45,
    'a delayed join from an earlier generation was rejected, and the next generation accepted the rejection',
  ],
  [70, 'a leaving node rejoined when a member did not recognize it'],
  [
    73,
    'a delayed join from an earlier generation was rejected, and the next generation accepted the rejection',
  ],
  [491, 'two nodes that considered each other dead exchanged messages forever'],
  [1105, 'phi never suspected a member that had never sent a message'],
]

/** Seeds that exposed a bug with the extended plans that campaigns use. */
const FOUND_BY_CAMPAIGN: ReadonlyArray<readonly [seed: number, what: string]> = [
  [120, 'a rejection of an earlier generation was accepted when it arrived twice'],
  [181, 'a rejection of an earlier generation was accepted when it arrived twice'],
  [750, 'a rejection of an earlier generation was accepted when the network duplicated it'],
]

describe('meshes under random faults', () => {
  it('[CLU-31] recover with other presets, more nodes, clock drift, slow nodes, duplicate names, lost generations and clean restarts of seeds', () => {
    let missing = MESH_FAULT_KINDS
    for (let seed = FIRST_SEED; seed <= LAST_SEED && missing.length > 0; seed++) {
      const { violations, faults } = runMeshSeed(seed)
      expect({ seed, violations }).toEqual({ seed, violations: [] })
      missing = missing.filter((kind) => !faults[kind])
    }
    expect(missing).toEqual([])
  })
})

describe('regressions found by seeds', () => {
  it.each(FOUND_BY_CAMPAIGN)('[CLU-31] seed %i: %s', (seed) => {
    expect(runMeshSeed(seed).violations).toEqual([])
  })

  it.each(FOUND)('[CLU-31] seed %i: %s', (seed) => {
    expect(runChaos(seed).violations).toEqual([])
  })
})
