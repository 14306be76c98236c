import { drawExtendedPlan } from '#src/lab/simulator/cluster/chaos/chaos-plan.ts'
import { type ChaosReport, runChaos } from '#src/lab/simulator/cluster/chaos/run-chaos.ts'
import { ClusterWorld } from '#src/lab/simulator/cluster/cluster-world.ts'
import type { EngineConfig } from '#src/mesh/engine/config.ts'
import type { Engine } from '#src/mesh/engine/engine.ts'

/** A larger mesh costs much more, and no bug needs one. */
const MAX_NODES = 6

/** Changes every node that the mesh simulation starts. */
export interface EngineSabotage {
  config?(config: EngineConfig): EngineConfig
  /** Returns a replacement for the engine's `step` method. */
  step?(engine: Engine): Engine['step']
}

/**
 * Runs a seed of `gamemesh sim mesh` with a planted bug. Production code has no hooks for bugs, so this
 * function patches that code instead. The run is synchronous, so no other code sees the patch.
 */
export function runSabotagedMesh(seed: number, sabotage: EngineSabotage): ChaosReport {
  const drawn = drawExtendedPlan(seed)
  const plan = { ...drawn, nodes: Math.min(drawn.nodes, MAX_NODES) }
  // oxlint-disable-next-line typescript/unbound-method -- it is called with `call`
  const { start } = ClusterWorld.prototype
  ClusterWorld.prototype.start = function (name, address, options) {
    const node = start.call(this, name, address, {
      ...options,
      ...(sabotage.config && { config: sabotage.config(options?.config ?? plan.config) }),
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
