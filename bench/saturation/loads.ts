// The two ways to load a system: as many moves as it can take, or as many as real players make.
import { setTimeout as sleep } from 'node:timers/promises'
import { errorMessage } from '../../src/base/errors.ts'
import { Pacer } from '../../test/support/load/pacer.ts'
import type { Table } from '../play/table.ts'
import { median, percentile } from '../statistics.ts'
import { type CoreShares, PACER_TICK_MS, type RunningSystem, type Usage } from './running-system.ts'

/** Enough to keep a server busy while it waits for the disk. */
const MOVES_IN_FLIGHT = 128
const SETTLE_MS = 700
export const MOVE_INTERVAL_MS = 4_000

export interface Round {
  readonly movesPerSecond: number
  readonly cpuMicrosPerMove: number
  readonly bytesPerMove: number
  readonly diskWritesPerMove: number
  readonly shares: CoreShares
}

export interface PacedRound extends Round {
  readonly medianMs: number
  readonly p99Ms: number
  readonly lostMoves: number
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

    return perMove(usage, measuredMoves)
  }

  using load = new DisposableStack()
  load.use(running.startPings())
  load.defer(() => stop.abort())

  const movers = Array.from({ length: Math.min(MOVES_IN_FLIGHT, running.tables.length) }, keepMoving)
  const [round] = await Promise.all([measure(), Promise.all(movers)])
  return round
}

/**
 * Sends moves on a schedule. Latency counts from when a move was due, so that a slow server cannot reduce its own load.
 */
export async function play(running: RunningSystem, seconds: number): Promise<PacedRound> {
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
  const usage = await running.measureUsage(Math.max(seconds, MOVE_INTERVAL_MS / 1_000))
  load.dispose()
  await Promise.all(inFlight.values())

  return {
    ...perMove(usage, latenciesMs.length),
    medianMs: median(latenciesMs),
    p99Ms: percentile(latenciesMs, 0.99),
    lostMoves,
  }
}

function perMove({ seconds, serverMicros, bytesSent, diskWrites, shares }: Usage, moves: number): Round {
  return {
    movesPerSecond: moves / seconds,
    cpuMicrosPerMove: serverMicros / moves,
    bytesPerMove: bytesSent / moves,
    diskWritesPerMove: diskWrites / moves,
    shares,
  }
}
