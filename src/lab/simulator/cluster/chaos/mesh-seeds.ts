import { type CheckedSeed, checkSeed, failedSeeds, total } from '../../campaign.ts'
import { addCounts } from '../../world/trace.ts'
import { type EngineSabotage, FRAME_FAULTS } from '../cluster-world.ts'
import { CHAOS_FAULTS } from './chaos-faults.ts'
import { drawExtendedPlan, EXTRA_FAULTS } from './chaos-plan.ts'
import { type ChaosOptions, type ChaosReport, runChaos } from './run-chaos.ts'

export interface MeshSeedOptions {
  readonly twice: boolean
  /** Called for each run: a planted bug may have state. */
  readonly sabotage?: () => EngineSabotage
}

/** All faults of the campaigns, by the name under which they are counted. */
export const MESH_FAULT_KINDS: readonly string[] = [
  ...CHAOS_FAULTS,
  ...EXTRA_FAULTS,
  'clock drift',
  ...FRAME_FAULTS,
]

/** This number of seeds meets every fault. */
export const MESH_SEEDS_THAT_COVER = 100

/** A mesh under random faults that follow from the seed. `show` gets every line of its trace. */
export function runMeshSeed(seed: number, options: Omit<ChaosOptions, 'plan'> = {}): ChaosReport {
  return runChaos(seed, { ...options, plan: drawExtendedPlan(seed) })
}

export function checkMeshSeed(
  seed: number,
  { twice, sabotage }: MeshSeedOptions,
): Promise<CheckedSeed<ChaosReport>> {
  return checkSeed(seed, () => runMeshSeed(seed, sabotage && { sabotage: sabotage() }), { twice })
}

export function summarizeMesh(checked: ReadonlyArray<CheckedSeed<ChaosReport>>) {
  const reports = checked.flatMap(({ report }) => report ?? [])
  return {
    seeds: checked.length,
    nodes: total(reports, ({ plan }) => plan.nodes),
    frames: total(reports, ({ frames }) => frames),
    broadcasts: total(reports, ({ broadcasts }) => broadcasts),
    virtualMs: total(reports, ({ virtualMs }) => virtualMs),
    faults: addCounts(...reports.map(({ faults }) => faults)),
    failed: failedSeeds(checked),
  }
}

export type MeshSummary = ReturnType<typeof summarizeMesh>

/** Faults that a campaign should have met and has not. A short campaign need not meet them all. */
export function missedMeshFaults({ seeds, faults }: MeshSummary): string[] {
  return seeds < MESH_SEEDS_THAT_COVER ? [] : MESH_FAULT_KINDS.filter((kind) => !faults[kind])
}
