import { drawExtendedPlan } from '../../../../src/lab/simulator/cluster/chaos/chaos-plan.ts'
import { type ChaosReport, runChaos } from '../../../../src/lab/simulator/cluster/chaos/run-chaos.ts'
import { ClusterWorld } from '../../../../src/lab/simulator/cluster/cluster-world.ts'
import type { EngineConfig } from '../../../../src/mesh/engine/config.ts'
import type { Engine } from '../../../../src/mesh/engine/engine.ts'

/** Changes every node that the mesh simulation starts. */
export interface EngineSabotage {
  config?(config: EngineConfig): EngineConfig
  /** Chooses the generation of a process that replaces `before` at the same address. */
  generation?(before: number): number
  /** Returns a replacement for the engine's `step` method. */
  step?(engine: Engine): Engine['step']
}

/**
 * Runs a seed of `gamemesh sim mesh` with a planted bug. Production code has no hooks for bugs, so this
 * function patches that code instead. The run is synchronous, so no other code sees the patch.
 */
export function runSabotagedMesh(seed: number, sabotage: EngineSabotage): ChaosReport {
  const plan = drawExtendedPlan(seed)
  // oxlint-disable-next-line typescript/unbound-method -- it is called with `call`
  const { start } = ClusterWorld.prototype
  ClusterWorld.prototype.start = function (name, address, options) {
    const before = this.at(address ?? `${name}:1`)
    const node = start.call(this, name, address, {
      ...options,
      ...(sabotage.config && { config: sabotage.config(options?.config ?? plan.config) }),
      ...(sabotage.generation && before && { generation: sabotage.generation(before.generation) }),
    })
    if (sabotage.step) node.engine.step = sabotage.step(node.engine)
    return node
  }
  try {
    return runChaos(seed, { plan })
  } finally {
    ClusterWorld.prototype.start = start
  }
}
