// Adds playing players to one system until its moves get slow.
import { setTimeout as sleep } from 'node:timers/promises'
import { errorMessage } from '../../src/base/errors.ts'
import { Pacer } from '../../test/support/load/pacer.ts'
import { formatValue } from '../load/scenario.ts'
import type { Table } from '../play/table.ts'
import { percentile } from '../statistics.ts'
import { openFileLimit } from './linux.ts'
import type { SaturationOptions } from './options.ts'
import { type CoreShares, type Machine, PACER_TICK_MS, RunningSystem } from './running-system.ts'
import type { System } from './systems/system.ts'
import { saturate } from './throughput.ts'

export const MAX_P99_MS = 250
const MOVE_INTERVAL_MS = 4_000
/** A single miss can be noise. */
const ATTEMPTS = 2
const MIN_GROWTH = 1.1
const MAX_GROWTH = 3
/** Each step aims for this share of the core, so the steps get smaller near saturation. */
const TARGET_SHARE = 0.95
/** The files that a process needs apart from those of its players. */
const RESERVED_FILES = 500

export interface Step {
  readonly players: number
  readonly p99Ms: number
  readonly shares: CoreShares
}

export interface Capacity {
  readonly name: string
  /** The largest step that met the target. */
  readonly passed: Step | undefined
  /** Undefined if the search reached `--max-players` or the limit on open files. */
  readonly failed: Step | undefined
}

export async function findCapacity(
  system: System,
  machine: Machine,
  options: SaturationOptions,
): Promise<Capacity> {
  const { name, filesPerPlayer } = system
  const maxPlayers = Math.min(
    options.maxPlayers,
    Math.floor((openFileLimit() - RESERVED_FILES) / filesPerPlayer),
  )

  console.error(`Searching for the capacity of ${name}`)
  await using running = await RunningSystem.start(system, machine)
  await running.growTo(Math.min(options.players, maxPlayers))
  await saturate(running, 2 * options.seconds)

  let passed: Step | undefined
  let step = await measureStep(running, options.seconds)
  while (step.p99Ms < MAX_P99_MS) {
    passed = step
    if (step.players >= maxPlayers) return { name, passed, failed: undefined }

    await running.growTo(Math.min(nextPlayers(step), maxPlayers))
    step = await measureStep(running, options.seconds)
  }
  return { name, passed, failed: step }
}

function nextPlayers({ players, shares }: Step): number {
  const growth = Math.min(MAX_GROWTH, Math.max(MIN_GROWTH, TARGET_SHARE / shares.server))
  return 100 * Math.ceil((players * growth) / 100)
}

async function measureStep(running: RunningSystem, seconds: number): Promise<Step> {
  for (let attempt = 1; ; attempt++) {
    const { step, lostMoves } = await play(running, Math.max(seconds, MOVE_INTERVAL_MS / 1_000))
    const p99 = formatValue(step.p99Ms, ' ms')
    console.error(`  ${step.players} players: p99 ${p99}, ${step.shares.server.toFixed(2)} cores`)
    running.printErrors()

    // A match that has lost a move cannot continue, so the search must end.
    if (lostMoves > 0) return { ...step, p99Ms: Infinity }
    if (step.p99Ms < MAX_P99_MS || attempt === ATTEMPTS) return step
  }
}

/** Sends moves on a schedule. Latency counts from when a move was due, so that a slow server cannot reduce its own load. */
async function play(running: RunningSystem, seconds: number): Promise<{ step: Step; lostMoves: number }> {
  const inFlight = new Map<Table, Promise<void>>()
  let latenciesMs: number[] = []
  let lostMoves = 0

  async function move(table: Table, dueAtMs: number): Promise<void> {
    // A move belongs to the phase in which it was due.
    const latencies = latenciesMs
    try {
      await table.move()
      latencies.push(performance.now() - dueAtMs)
      inFlight.delete(table)
    } catch (error) {
      if (lostMoves++ === 0) console.error(`Warning: ${running.system.name}: ${errorMessage(error)}`)
    }
  }

  function onDue(table: Table, dueAtMs: number): void {
    if (inFlight.has(table)) latenciesMs.push(Infinity)
    else inFlight.set(table, move(table, dueAtMs))
  }

  using load = new DisposableStack()
  load.use(running.startPings())
  load.use(new Pacer(running.tables, MOVE_INTERVAL_MS, onDue, PACER_TICK_MS))

  // Every match moves once before the measurement.
  await sleep(MOVE_INTERVAL_MS)
  latenciesMs = []
  const usage = await running.measureUsage(seconds)
  load.dispose()
  await Promise.all(inFlight.values())

  const step = {
    players: running.players,
    p99Ms: percentile(latenciesMs, 0.99),
    shares: usage.shares,
  }
  return { step, lostMoves }
}
