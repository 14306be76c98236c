// Measures honest moves in a region that is 150 ms from Cassandra, while guests flood it with large reads and writes.
import { setTimeout as sleep } from 'node:timers/promises'
import { DistantRegion, type Player } from '../../test/support/distant-region/distant-region.ts'
import {
  type Flood,
  FLOODS,
  reopenMatches,
  repeat,
  runFlood,
} from '../../test/support/distant-region/floods.ts'
import { startCassandraStore } from '../../test/support/load/cassandra-store.ts'
import type { Row } from '../matches/report.ts'
import { median, percentile } from '../statistics.ts'

const FLOOD_MS = 15_000
/** Lets the guests' budgets refill, so that every flood starts with a full burst. */
const PAUSE_MS = 9_000
const ACCOUNTS = 10
const ACCOUNT_INTERVAL_MS = 1_500
/**
 * Honest guests at the flood's address have only their reserves. They move at the pace that the sizing guide assumes.
 */
const NEIGHBORS = 5
const NEIGHBOR_INTERVAL_MS = 8_000
const TARGET_MS = 2_000

export interface DistantOptions {
  readonly stateKib: number
  readonly addresses: number
  /** Runs only the floods whose names match. */
  readonly floods: RegExp
}

interface TimedMove {
  readonly ms: number
  readonly outcome: number | string
  readonly isByNeighbor?: boolean
}

export async function* measureDistantRegion(options: DistantOptions): AsyncGenerator<Row> {
  await using store = await startCassandraStore()
  const cassandraHost = store.env['CASSANDRA_HOSTS'] ?? ''
  await using region = await DistantRegion.start({ ...options, storeEnv: store.env, cassandraHost })
  using sockets = new DisposableStack()

  const accounts = await Promise.all(
    Array.from({ length: ACCOUNTS }, (_, index) => region.addAccount(`honest-${index}`)),
  )
  const neighbors = await Promise.all(Array.from({ length: NEIGHBORS }, () => region.addNeighbor()))
  await Promise.all(accounts.map((player) => region.openSocket(player, sockets)))
  // The neighbors watch their matches, as a client does.
  // The accounts do not, so each of their moves also reads its row.
  for (const player of neighbors) reopenMatches(await region.openSocket(player, sockets), [player.matchId])

  async function play(flood: Flood | undefined): Promise<TimedMove[]> {
    const stop = AbortSignal.timeout(FLOOD_MS)
    const [byAccounts, byNeighbors] = await Promise.all([
      moveInTurn(region, accounts, ACCOUNT_INTERVAL_MS, stop),
      moveInTurn(region, neighbors, NEIGHBOR_INTERVAL_MS, stop),
      flood && runFlood(region, flood, stop),
    ])
    return [...byAccounts, ...byNeighbors.map((move) => ({ ...move, isByNeighbor: true }))]
  }

  yield toRow('No flood', await play(undefined))
  const allMoves: TimedMove[] = []
  for (const flood of FLOODS.filter(({ name }) => options.floods.test(name))) {
    if (allMoves.length > 0) await sleep(PAUSE_MS)
    const moves = await play(flood)
    allMoves.push(...moves)
    yield toRow(`${flood.guestCount} guests ${flood.name}`, moves)
  }

  const total = toRow(`All floods, with states of ${options.stateKib} KiB`, allMoves)
  const { failed, p99Ms = Infinity } = total.values
  yield {
    ...total,
    target: { description: 'None fails, p99 within 2 s', isMet: failed === 0 && p99Ms <= TARGET_MS },
  }
}

/** Each player moves once per interval, and their moves are spread over it. */
async function moveInTurn(
  region: DistantRegion,
  players: readonly Player[],
  intervalMs: number,
  stop: AbortSignal,
) {
  const timeMove = async (player: Player): Promise<TimedMove> => {
    const startedAtMs = performance.now()
    const outcome = await region.move(player).catch(String)
    return { ms: Math.round(performance.now() - startedAtMs), outcome }
  }
  const play = async (player: Player, index: number) => {
    await sleep((index * intervalMs) / players.length)
    return repeat(intervalMs, stop, () => timeMove(player))
  }
  return (await Promise.all(players.map(play))).flat().filter((move) => typeof move === 'object')
}

function toRow(scenario: string, moves: readonly TimedMove[]): Row {
  const timesMs = moves.map(({ ms }) => ms)
  const errors = moves.map(({ outcome }) => outcome).filter((outcome) => outcome !== 200)
  const p99Ms = percentile(timesMs, 0.99)
  const late = timesMs.filter((ms) => ms > TARGET_MS).length
  const neighborMs = Math.max(...moves.filter(({ isByNeighbor }) => isByNeighbor).map(({ ms }) => ms))
  const reasons = errors.length > 0 ? ` (${[...new Set(errors)].join(', ')})` : ''
  return {
    scenario,
    result: `${errors.length} of ${moves.length} moves failed${reasons}, ${late} took over 2 s, median ${median(timesMs)} ms, p99 ${p99Ms} ms, at the flood's address at most ${neighborMs} ms`,
    values: { moves: moves.length, failed: errors.length, late, p99Ms, neighborMs },
  }
}
