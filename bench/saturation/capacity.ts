// Adds playing players to one system until its moves get slow.
import { formatValue } from '../load/scenario.ts'
import { openFileLimit } from './linux.ts'
import { type PacedRound, play } from './loads.ts'
import { type Machine, RunningSystem } from './running-system.ts'
import type { System } from './systems/system.ts'

export const MAX_P99_MS = 250
/** Before the warm-up, more concurrent joins can make Cassandra time out. */
const COLD_JOINS = 12
/** A single miss can be noise. */
const ATTEMPTS = 2
const MIN_GROWTH = 1.1
const MAX_GROWTH = 3
/** Each step aims for this share of the core, so the steps get smaller near saturation. */
const TARGET_SHARE = 0.95
/** The files that a process needs apart from those of its players. */
const RESERVED_FILES = 500

export interface Search {
  /** The first step. */
  readonly players: number
  readonly maxPlayers: number
  /** The duration of each step. */
  readonly seconds: number
  readonly warmUp: (running: RunningSystem) => Promise<unknown>
  /** The factor between two steps. By default, the server's CPU time decides it. */
  readonly growth?: number
}

export interface Step extends PacedRound {
  readonly players: number
}

export interface Capacity {
  readonly name: string
  /** The steps that met the target. The last one is the capacity. */
  readonly passed: readonly Step[]
  /** Undefined if the search reached `--max-players` or the limit on open files. */
  readonly failed: Step | undefined
}

export async function findCapacity(system: System, machine: Machine, options: Search): Promise<Capacity> {
  const { name, filesPerPlayer } = system
  const maxPlayers = Math.min(
    options.maxPlayers,
    Math.floor((openFileLimit() - RESERVED_FILES) / filesPerPlayer),
  )

  console.error(`Searching for the capacity of ${name}`)
  await using running = await RunningSystem.start(system, machine)
  await running.growTo(Math.min(options.players, maxPlayers), COLD_JOINS)
  await options.warmUp(running)

  const passed: Step[] = []
  let step = await measureStep(running, options.seconds)
  while (step.p99Ms < MAX_P99_MS) {
    passed.push(step)
    if (step.players >= maxPlayers) return { name, passed, failed: undefined }

    await running.growTo(Math.min(nextPlayers(step, options), maxPlayers))
    step = await measureStep(running, options.seconds)
  }
  return { name, passed, failed: step }
}

function nextPlayers({ players, shares }: Step, search: Search): number {
  const growth = search.growth ?? Math.min(MAX_GROWTH, Math.max(MIN_GROWTH, TARGET_SHARE / shares.server))
  return 100 * Math.ceil((players * growth) / 100)
}

async function measureStep(running: RunningSystem, seconds: number): Promise<Step> {
  for (let attempt = 1; ; attempt++) {
    const step = { ...(await play(running, seconds)), players: running.players }
    const p99 = formatValue(step.p99Ms, ' ms')
    console.error(`  ${step.players} players: p99 ${p99}, ${step.shares.server.toFixed(2)} cores`)
    running.printErrors()

    // A match that has lost a move cannot continue, so the search must end.
    if (step.lostMoves > 0) return { ...step, p99Ms: Infinity }
    if (step.p99Ms < MAX_P99_MS || attempt === ATTEMPTS) return step
  }
}
