// Loads each system in turn. All systems stay up, so that a machine whose speed drifts affects them alike.
import { openFileLimit } from './linux.ts'
import { type Round, saturate } from './loads.ts'
import type { SaturationOptions } from './options.ts'
import { type Machine, RunningSystem } from './running-system.ts'
import type { System } from './systems/system.ts'

/** V8 compiles on the server's core, and would otherwise still be doing so during the first rounds. */
const WARM_UP_SECONDS = 15

type Load<R> = (running: RunningSystem, seconds: number) => Promise<R>

export interface Comparison<R extends Round = Round> {
  readonly name: string
  readonly rounds: readonly R[]
  readonly heapBytesPerPlayer: number | undefined
}

interface Entry<R> {
  readonly running: RunningSystem
  readonly emptyHeapBytes: number | undefined
  readonly rounds: R[]
}

export async function compareSystems<R extends Round>(
  systems: readonly System[],
  machine: Machine,
  { players, rounds, seconds }: SaturationOptions,
  load: Load<R>,
): Promise<Comparison<R>[]> {
  // The generator has at most two connections per player.
  if (2 * players * systems.length > openFileLimit())
    console.error('Warning: the players may exceed the limit on open files; raise `ulimit -n`')

  await using stack = new AsyncDisposableStack()
  const entries: Entry<R>[] = []
  for (const system of systems) {
    console.error(`Warming up ${system.name}`)
    const running = stack.use(await RunningSystem.start(system, machine))
    entries.push({ running, emptyHeapBytes: await running.heapBytes(), rounds: [] })
    await running.growTo(players)
    await takeTurn(running, machine, saturate, WARM_UP_SECONDS)
  }

  for (let round = 1; round <= rounds; round++) {
    console.error(`Round ${round} of ${rounds}`)
    // Reversing the order cancels a steady drift.
    for (const entry of round % 2 === 1 ? entries : entries.toReversed())
      entry.rounds.push(await takeTurn(entry.running, machine, load, seconds))
  }

  return await Promise.all(entries.map(summarize))
}

async function summarize<R extends Round>({
  running,
  emptyHeapBytes,
  rounds,
}: Entry<R>): Promise<Comparison<R>> {
  const heapBytes = await running.heapBytes()
  const hasHeap = heapBytes !== undefined && emptyHeapBytes !== undefined
  return {
    name: running.system.name,
    rounds,
    heapBytesPerPlayer: hasHeap ? (heapBytes - emptyHeapBytes) / running.players : undefined,
  }
}

/** A server has the core to itself during its turn, and shares the generator's core between turns. */
async function takeTurn<R>(
  running: RunningSystem,
  { cores }: Machine,
  load: Load<R>,
  seconds: number,
): Promise<R> {
  running.moveToCore(cores.server)
  const round = await load(running, seconds)
  running.moveToCore(cores.generator)
  running.printErrors()
  return round
}
