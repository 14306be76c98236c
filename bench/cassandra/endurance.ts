// Keeps a number of players online. Each is a new user, who starts a session, plays one match and leaves.
import { randomInt } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { errorMessage } from '../../src/base/errors.ts'
import { MOVE_INTERVAL_MS } from '../saturation/loads.ts'
import type { RunningSystem } from '../saturation/running-system.ts'
import { median, percentile } from '../statistics.ts'
import type { MeasuredNode } from './node.ts'

/** A match lasts up to ten minutes, so half of the sessions outlive their TTL. */
const MAX_MOVES = 150
const DISCONNECT_SHARE = 0.25
const ARRIVAL_MS = 60_000

interface Plan {
  readonly keyspace: string
  readonly players: number
  readonly minutes: number
}

/** One minute of the run. */
export interface Sample {
  readonly moves: number
  readonly finishedMatches: number
  readonly failedMatches: number
  readonly medianMs: number
  readonly p99Ms: number
  readonly serverMicros: number
  readonly cassandraMicros: number
  /** The part of `cassandraMicros` that Java's compiler used. */
  readonly compilerMicros: number
  /** The share of a core that other programs used. */
  readonly othersShare: number
  readonly diskWritesPerSecond: number
  readonly tablesMib: number
  readonly paxosMib: number
  readonly tombstonesPerRead: Readonly<Record<string, number>>
}

export async function runEndurance(
  running: RunningSystem,
  node: MeasuredNode,
  { keyspace, players, minutes }: Plan,
): Promise<Sample[]> {
  console.error(`Running ${players} players for ${minutes} minutes`)
  using load = new DisposableStack()
  load.use(running.startPings())
  const population = load.use(new Population(running, players))
  await sleep(ARRIVAL_MS)
  population.takeCounts()

  const samples: Sample[] = []
  while (samples.length < minutes) {
    const before = { cassandra: node.cpuMicros(), compiler: node.compilerMicros() }
    const usage = await running.measureUsage(60)
    const { latenciesMs, ...matches } = population.takeCounts()
    const sample = {
      moves: latenciesMs.length,
      ...matches,
      medianMs: median(latenciesMs),
      p99Ms: percentile(latenciesMs, 0.99),
      serverMicros: usage.serverMicros,
      cassandraMicros: node.cpuMicros() - before.cassandra,
      compilerMicros: node.compilerMicros() - before.compiler,
      othersShare: usage.shares.others,
      diskWritesPerSecond: usage.diskWrites / usage.seconds,
      tablesMib: node.sizeMib(keyspace),
      paxosMib: node.sizeMib('system', 'paxos'),
      tombstonesPerRead: await node.tombstonesPerRead(keyspace),
    }
    samples.push(sample)
    console.error(`  minute ${samples.length}: ${describe(sample)}`)
    running.printErrors()
  }
  return samples
}

function describe({ moves, p99Ms, cassandraMicros, paxosMib, tombstonesPerRead }: Sample): string {
  const [table, tombstones] = Object.entries(tombstonesPerRead).reduce((a, b) => (b[1] > a[1] ? b : a))
  return [
    `${moves} moves`,
    `p99 ${Math.round(p99Ms)} ms`,
    `Cassandra ${Math.round(cassandraMicros / moves)} µs per move`,
    `system.paxos ${paxosMib.toFixed(1)} MiB`,
    `${tombstones} tombstones per read of ${table}`,
  ].join(', ')
}

const newCounts = () => ({ latenciesMs: [] as number[], finishedMatches: 0, failedMatches: 0 })

class Population implements Disposable {
  readonly #running: RunningSystem
  #counts = newCounts()
  #isStopped = false

  constructor(running: RunningSystem, players: number) {
    this.#running = running
    for (let seated = 0; seated < players; seated += 2)
      void this.#playMatches((ARRIVAL_MS * seated) / players)
  }

  /** Returns what has happened since the previous call. */
  takeCounts() {
    const counts = this.#counts
    this.#counts = newCounts()
    return counts
  }

  [Symbol.dispose](): void {
    this.#isStopped = true
  }

  async #playMatches(delayMs: number): Promise<void> {
    await sleep(delayMs)
    while (!this.#isStopped) {
      try {
        await this.#playMatch()
        this.#counts.finishedMatches++
      } catch (error) {
        if (this.#isStopped) return
        if (this.#counts.failedMatches++ === 0) console.error(`Warning: ${errorMessage(error)}`)
        await sleep(MOVE_INTERVAL_MS)
      }
    }
  }

  /** Latency counts from when a move was due, so that a slow server cannot reduce its own load. */
  async #playMatch(): Promise<void> {
    const table = await this.#running.openTable()
    let dueAtMs = performance.now() + randomInt(MOVE_INTERVAL_MS)

    try {
      for (let movesLeft = randomInt(1, MAX_MOVES + 1); movesLeft > 0; movesLeft--) {
        await sleep(Math.max(0, dueAtMs - performance.now()))
        if (this.#isStopped) return
        await table.move({ endsMatch: movesLeft === 1 })
        this.#counts.latenciesMs.push(performance.now() - dueAtMs)
        dueAtMs += MOVE_INTERVAL_MS
      }
    } finally {
      await table.leave(this.#isStopped || Math.random() < DISCONNECT_SHARE ? 'disconnect' : 'exit')
    }
  }
}
