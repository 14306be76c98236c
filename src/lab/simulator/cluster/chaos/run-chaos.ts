import { between, type RandomStream, seededStream } from '../../../../base/rng.ts'
import { Trace } from '../../world/trace.ts'
import { ClusterWorld, NO_DELAY, NO_FRAME_FAULTS } from '../cluster-world.ts'
import { supervise } from '../supervisor.ts'
import { isSettled } from '../checks.ts'
import { ChaosFaults } from './chaos-faults.ts'
import { type ChaosPlan, drawChaosPlan } from './chaos-plan.ts'
import { Programs } from './programs.ts'
import { Safety, unsettled } from './safety.ts'

/** The recovery deadline after healing: 600 probe intervals of the `local` preset. */
export const SETTLE_LIMIT_MS = 60_000
const STEP_MS = 500
/** The maximum number of frames in a run. A normal run sends far fewer. */
const MAX_FRAMES = 3_000_000

export interface ChaosOptions {
  readonly plan?: ChaosPlan
  readonly show?: (line: string) => void
}

export type ChaosReport = ReturnType<typeof runChaos>

/**
 * Runs a mesh under random faults, then ends the faults and checks that it recovers. Deterministic for a given seed.
 */
export function runChaos(seed: number, options: ChaosOptions = {}) {
  const { plan = drawChaosPlan(seed), show } = options
  const { config, links, nodes, reportsDown, pace, driftShare } = plan
  const world = new ClusterWorld({
    seed,
    nodes,
    config,
    links,
    maxFrames: MAX_FRAMES,
    reportsDown,
    driftShare,
  })
  const trace = new Trace(() => world.nowMs, show)
  world.trace = trace
  if (driftShare > 0) world.injectedFaults.add('clock drift', nodes)
  const programs = new Programs(world, seededStream(seed, 'programs'), (node) => safety.recordWrite(node))
  const safety = new Safety(programs, plan)
  const faults = new ChaosFaults({
    world,
    random: seededStream(plan.seed, 'faults'),
    plan,
    onContested: (name) => void safety.contested.add(name),
  })
  // Only the extra faults can make the mesh reject a process.
  if (plan.extras.length > 0) supervise(world, (node) => faults.join(node))
  world.onEvent((node, event, nowMs) => safety.see(node, event, nowMs))
  world.frameFaults = plan.frames
  for (const node of world.nodes) faults.join(node)
  world.play(plan.quietMs)
  const endMs = world.nowMs + plan.faultsMs
  const random = seededStream(seed, 'pace')
  repeat(world, plan.faultPauseMs, endMs, random, () => faults.injectRandomFault())
  repeat(world, plan.workPauseMs, endMs, random, () => programs.runRandomAction())
  world.play(plan.faultsMs)

  world.frameFaults = NO_FRAME_FAULTS
  world.links.quality = NO_DELAY
  faults.heal()
  const healedMs = world.nowMs
  const hasConverged = () => isSettled(world.live) && unsettled(world.live, programs).length === 0
  world.playUntil(hasConverged, SETTLE_LIMIT_MS * pace, STEP_MS * pace)
  return {
    seed,
    plan,
    violations: [
      ...safety.violations,
      ...programs.broadcasts.violations(),
      ...unsettled(world.live, programs),
    ],
    settledMs: world.nowMs - healedMs,
    virtualMs: world.nowMs,
    faults: world.injectedFaults.counts(),
    broadcasts: programs.broadcasts.report().sent,
    frames: world.frames(),
    traceHash: trace.hash(),
    traceLength: trace.length,
  }
}

function repeat(
  world: ClusterWorld,
  pauseMs: number,
  endMs: number,
  random: RandomStream,
  act: () => void,
): void {
  const next = between(random, 0, 2 * pauseMs)
  world.scheduler.after(next, () => {
    if (world.nowMs >= endMs) return
    act()
    repeat(world, pauseMs, endMs, random, act)
  })
}
