// Plays the same game on one process of each system. They run at the same time, so a noisy machine affects all alike.
import { setTimeout as sleep } from 'node:timers/promises'
import { POLL_CYCLE_SECONDS } from '../load/deployment.ts'
import { formatValue } from '../load/scenario.ts'
import { cpuMicros, liveHeapBytes, peakMemoryMiB } from '../server-usage.ts'
import { percentile } from '../statistics.ts'
import { createMany } from './players.ts'
import { startColyseus } from './systems/colyseus.ts'
import { startGamemesh } from './systems/gamemesh.ts'
import type { System } from './systems/system.ts'
import { startWs } from './systems/ws.ts'
import { inRounds, type Table } from './table.ts'

const MATCHES = 500
const PLAYERS = 2 * MATCHES
const MOVE_INTERVAL_MS = 5_000
/** A new process compiles code in the background for a while. */
const STARTUP_MS = 3_000
const EMPTY_SECONDS = 10
const WARM_UP_SECONDS = 30

const COLUMNS = [
  { key: 'cpuMicrosPerMove', title: 'CPU per move', unit: ' µs' },
  { key: 'cpuMicrosPerIdleSecond', title: 'CPU per idle player per second', unit: ' µs' },
  { key: 'heapKiBPerPlayer', title: 'Heap per player', unit: ' KiB' },
  { key: 'peakMemoryMiB', title: 'Peak memory', unit: ' MiB' },
  { key: 'medianLatencyMs', title: 'Median latency', unit: ' ms' },
  { key: 'p99LatencyMs', title: 'p99 latency', unit: ' ms' },
] as const

type SystemCosts = { readonly name: string } & Record<(typeof COLUMNS)[number]['key'], number>

export async function compareSystems(directory: string): Promise<SystemCosts[]> {
  await using stack = new AsyncDisposableStack()
  const systems: System[] = []
  for (const start of [startWs, startColyseus, startGamemesh]) systems.push(await start(directory, stack))
  await sleep(STARTUP_MS)

  const empty = await Promise.all(systems.map(measureEmpty))
  const full = await Promise.all(empty.map(addPlayers))
  const measured = await Promise.all(full.map(measureUsage))

  const costs: SystemCosts[] = []
  for (const { tables, ...usage } of measured) costs.push({ ...usage, ...(await measureLatency(tables)) })
  return costs
}

export function formatComparison(systems: readonly SystemCosts[]): string {
  const header = ['System', ...COLUMNS.map(({ title }) => title)]
  const rows = systems.map((costs) => [
    costs.name,
    ...COLUMNS.map(({ key, unit }) => formatValue(costs[key], unit)),
  ])
  return [header, header.map(() => '---'), ...rows].map((cells) => `| ${cells.join(' | ')} |`).join('\n')
}

interface EmptySystem extends System {
  readonly emptyMicrosPerSecond: number
  readonly emptyHeapBytes: number
}

interface FullSystem extends EmptySystem {
  readonly tables: readonly Table[]
}

async function measureEmpty(system: System): Promise<EmptySystem> {
  const { microsPerSecond } = await measureCpu(system, () => sleep(EMPTY_SECONDS * 1_000))
  return {
    ...system,
    emptyMicrosPerSecond: microsPerSecond,
    emptyHeapBytes: await liveHeapBytes(system.server),
  }
}

async function addPlayers(system: EmptySystem): Promise<FullSystem> {
  return { ...system, tables: await createMany(MATCHES, system.openTable) }
}

async function measureUsage(system: FullSystem) {
  const { name, server, tables, emptyMicrosPerSecond, emptyHeapBytes } = system
  const playFor = (seconds: number) => {
    const pace = { rounds: (seconds * 1_000) / MOVE_INTERVAL_MS, intervalMs: MOVE_INTERVAL_MS }
    return inRounds(tables, pace, (table) => table.move())
  }

  await playFor(WARM_UP_SECONDS)
  const busy = await measureCpu(system, () => playFor(POLL_CYCLE_SECONDS))
  const idle = await measureCpu(system, () => sleep(POLL_CYCLE_SECONDS * 1_000))
  const movesPerSecond = busy.result.length / busy.seconds

  return {
    name,
    tables,
    cpuMicrosPerMove: (busy.microsPerSecond - idle.microsPerSecond) / movesPerSecond,
    cpuMicrosPerIdleSecond: (idle.microsPerSecond - emptyMicrosPerSecond) / PLAYERS,
    heapKiBPerPlayer: ((await liveHeapBytes(server)) - emptyHeapBytes) / PLAYERS / 1_024,
    peakMemoryMiB: await peakMemoryMiB(server),
  }
}

async function measureCpu<T>({ server }: System, work: () => Promise<T>) {
  const microsBefore = await cpuMicros(server)
  const startMs = performance.now()
  const result = await work()
  const seconds = (performance.now() - startMs) / 1_000
  return { result, seconds, microsPerSecond: ((await cpuMicros(server)) - microsBefore) / seconds }
}

/** Sends one move at a time, because all clients share this process and would delay each other. */
async function measureLatency(tables: readonly Table[]) {
  const latenciesMs: number[] = []
  for (const table of tables) latenciesMs.push((await table.move()).opponentMs)
  return { medianLatencyMs: percentile(latenciesMs, 0.5), p99LatencyMs: percentile(latenciesMs, 0.99) }
}
