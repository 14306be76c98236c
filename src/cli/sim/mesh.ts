import type { CheckedSeed } from '../../lab/simulator/campaign.ts'
import {
  checkMeshSeed,
  MESH_FAULT_KINDS,
  type MeshSummary,
  missedMeshFaults,
  runMeshSeed,
  summarizeMesh,
} from '../../lab/simulator/cluster/chaos/mesh-seeds.ts'
import type { ChaosReport } from '../../lab/simulator/cluster/chaos/run-chaos.ts'
import type { CheckOptions } from './check-options.ts'
import { runCheckedSeeds } from './checked-seeds.ts'

export function simMesh(options: CheckOptions): Promise<number> {
  return runCheckedSeeds(options, {
    name: 'mesh',
    module: import.meta.url,
    checkSeed,
    summarize: summarizeMesh,
    missedFaults: missedMeshFaults,
    summaryLines,
    runWithTrace: (show) => runMeshSeed(options.from, { show }),
  })
}

export function checkSeed(seed: number, { once }: CheckOptions): Promise<CheckedSeed<ChaosReport>> {
  return checkMeshSeed(seed, { twice: !once })
}

function summaryLines({ nodes, frames, broadcasts, virtualMs, faults }: MeshSummary): string[] {
  const occurred = Object.entries(faults).map(([kind, times]) => `${kind} ${times}`)
  return [
    `${nodes} nodes, ${frames} frames, ${broadcasts} broadcasts; ${Math.round(virtualMs / 1000)} s of virtual time in total`,
    `faults, ${occurred.length} of ${MESH_FAULT_KINDS.length} kinds: ${occurred.join(', ') || 'none'}`,
  ]
}
