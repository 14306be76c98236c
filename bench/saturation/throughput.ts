// Saturates each system in turn. All systems stay up, so that a machine whose speed drifts affects them alike.
import { setTimeout as sleep } from 'node:timers/promises'
import type { Table } from '../play/table.ts'
import { openFileLimit } from './linux.ts'
import type { SaturationOptions } from './options.ts'
import { type CoreShares, type Machine, RunningSystem } from './running-system.ts'
import type { System } from './systems/system.ts'

/** Enough to keep a server busy while it waits for the disk. */
const MOVES_IN_FLIGHT = 128
const SETTLE_MS = 700

export interface Round {
  readonly movesPerSecond: number
  readonly cpuMicrosPerMove: number
  readonly bytesPerMove: number
  readonly shares: CoreShares
}

export interface Throughput {
  readonly name: string
  readonly rounds: readonly Round[]
  readonly heapBytesPerPlayer: number | undefined
}

interface Entry {
  readonly running: RunningSystem
  readonly emptyHeapBytes: number | undefined
  readonly rounds: Round[]
}

export async function measureThroughput(
  systems: readonly System[],
  machine: Machine,
  { players, rounds, seconds }: SaturationOptions,
): Promise<Throughput[]> {
  // The generator has at most two connections per player.
  if (2 * players * systems.length > openFileLimit())
    console.error('Warning: the players may exceed the limit on open files; raise `ulimit -n`')

  await using stack = new AsyncDisposableStack()
  const entries: Entry[] = []
  for (const system of systems) {
    console.error(`Warming up ${system.name}`)
    const running = stack.use(await RunningSystem.start(system, machine))
    entries.push({ running, emptyHeapBytes: await running.heapBytes(), rounds: [] })
    await running.growTo(players)
    await takeTurn(running, machine, 2 * seconds)
  }

  for (let round = 1; round <= rounds; round++) {
    console.error(`Round ${round} of ${rounds}`)
    // Reversing the order cancels a steady drift.
    for (const entry of round % 2 === 1 ? entries : entries.toReversed())
      entry.rounds.push(await takeTurn(entry.running, machine, seconds))
  }

  return await Promise.all(entries.map(summarize))
}

async function summarize({ running, emptyHeapBytes, rounds }: Entry): Promise<Throughput> {
  const heapBytes = await running.heapBytes()
  const hasHeap = heapBytes !== undefined && emptyHeapBytes !== undefined
  return {
    name: running.system.name,
    rounds,
    heapBytesPerPlayer: hasHeap ? (heapBytes - emptyHeapBytes) / running.players : undefined,
  }
}

/** A server has the core to itself during its turn, and shares the generator's core between turns. */
async function takeTurn(running: RunningSystem, { cores }: Machine, seconds: number): Promise<Round> {
  running.moveToCore(cores.server)
  const round = await saturate(running, seconds)
  running.moveToCore(cores.generator)
  running.printErrors()
  return round
}

/** Keeps a fixed number of moves in flight. The matches take turns. */
export async function saturate(running: RunningSystem, seconds: number): Promise<Round> {
  const waiting = [...running.tables]
  const allHaveMoved = Promise.withResolvers<void>()
  const stop = new AbortController()
  let moves = 0

  async function keepMoving(): Promise<void> {
    while (!stop.signal.aborted) {
      const table = waiting.shift() as Table
      await table.move()
      waiting.push(table)
      if (++moves === running.tables.length) allHaveMoved.resolve()
    }
  }

  async function measure(): Promise<Round> {
    // The first move after a pause costs more. For example, workerd must load a match that it has evicted.
    await allHaveMoved.promise
    await sleep(SETTLE_MS)

    const movesBefore = moves
    const usage = await running.measureUsage(seconds)
    const measuredMoves = moves - movesBefore
    stop.abort()

    return {
      movesPerSecond: measuredMoves / usage.seconds,
      cpuMicrosPerMove: usage.serverMicros / measuredMoves,
      bytesPerMove: usage.bytesSent / measuredMoves,
      shares: usage.shares,
    }
  }

  using load = new DisposableStack()
  load.use(running.startPings())
  load.defer(() => stop.abort())

  const movers = Array.from({ length: Math.min(MOVES_IN_FLIGHT, running.tables.length) }, keepMoving)
  const [round] = await Promise.all([measure(), Promise.all(movers)])
  return round
}
