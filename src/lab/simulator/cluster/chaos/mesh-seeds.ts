import { type CheckedSeed, checkSeed, failedSeeds, total } from '../../campaign.ts'
import { addCounts } from '../../world/trace.ts'
import { FRAME_FAULTS } from '../cluster-world.ts'
import { CHAOS_FAULTS } from './chaos-faults.ts'
import { drawExtendedPlan, EXTRA_FAULTS } from './chaos-plan.ts'
import { type ChaosOptions, type ChaosReport, runChaos } from './run-chaos.ts'

/** Every fault that a campaign can inject. The report uses these names. */
export const MESH_FAULT_KINDS: readonly string[] = [
  ...CHAOS_FAULTS,
  ...EXTRA_FAULTS,
  'clock drift',
  ...FRAME_FAULTS,
]

/** A campaign with at least this many seeds must inject every kind of fault. */
export const MESH_SEEDS_THAT_COVER = 100

/** Runs a mesh under random faults derived from the seed. `show` receives each trace line. */
export function runMeshSeed(seed: number, options: Omit<ChaosOptions, 'plan'> = {}): ChaosReport {
  return runChaos(seed, { ...options, plan: drawExtendedPlan(seed) })
}

export function checkMeshSeed(
  seed: number,
  options: { readonly twice: boolean },
): Promise<CheckedSeed<ChaosReport>> {
  return checkSeed(seed, () => runMeshSeed(seed), options)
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

/** Returns the kinds of fault that the campaign never injected. Returns an empty list for a short campaign. */
export function missedMeshFaults({ seeds, faults }: MeshSummary): string[] {
  return seeds < MESH_SEEDS_THAT_COVER ? [] : MESH_FAULT_KINDS.filter((kind) => !faults[kind])
}
