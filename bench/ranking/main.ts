// `npm run bench -- ranking [<players> <changes>]` measures what dormant players add to the cost of the leaderboard on
// Cassandra. It compares a large game with a game of 1,000 players.
import { setTimeout as sleep } from 'node:timers/promises'
import { silentLogger } from '../../src/base/logger-port.ts'
import { connect } from '../../src/backend/storage/cassandra/connection/connect.ts'
import { runtime } from '../../test/support/cassandra/keyspaces.ts'
import { startCassandraStore } from '../../test/support/load/cassandra-store.ts'
import { median } from '../statistics.ts'
import { ACTIVE_PLAYERS, Game } from './game.ts'

const SMALL_GAME = 1_000
const MAX_MIB_PER_MINUTE = 1
const MAX_READ_RATIO = 1.5
const READS = 30
/** Cassandra purges tombstones within this time. */
const PURGE_SECONDS = 30

const players = Number(process.argv[2] ?? 1_000_000)
const changes = Number(process.argv[3] ?? 400_000)
if (!(players >= SMALL_GAME && changes >= 0))
  throw new Error(`usage: npm run bench -- ranking [<players, at least ${SMALL_GAME}> <changes>]`)

await using cleanup = new AsyncDisposableStack()

async function openGame(size: number): Promise<Game> {
  const { keyspace } = cleanup.use(await startCassandraStore())
  const store = await keyspace.open()
  cleanup.defer(() => store.close())
  const connection = await connect(keyspace.options, runtime, silentLogger)
  cleanup.defer(() => connection.close())

  const game = new Game(keyspace, connection.client, store.players, size)
  progress(`writing ${size} players`)
  await game.seed()
  return game
}

function progress(message: string): void {
  console.error(`${process.uptime().toFixed(0)} s: ${message}`)
}

const small = await openGame(SMALL_GAME)
const large = await openGame(players)
const inBothGames = <T>(work: (game: Game) => Promise<T>) => Promise.all([work(small), work(large)])

async function scoreOncePerSecond(seconds: number): Promise<void> {
  for (let second = 0; second < seconds; second++)
    await Promise.all([inBothGames((game) => game.changeScores(1)), sleep(1_000)])
}

/** Alternates between the games, so that both see the same machine. */
async function compareReads(when: string) {
  const smallMs = []
  const largeMs = []
  for (let read = 0; read < READS; read++) {
    smallMs.push(await small.timeTop())
    largeMs.push(await large.timeTop())
  }

  const ratio = median(largeMs) / median(smallMs)
  const times = `${median(smallMs).toFixed(1)} ms | ${median(largeMs).toFixed(1)} ms (${ratio.toFixed(2)} times)`
  return { ratio, row: `| Reading the top 100 ${when} | ${times} | at most ${MAX_READ_RATIO} times |` }
}

progress('waiting for the first cutoff')
await inBothGames((game) => game.waitForCutoff())

progress('measuring compaction')
await scoreOncePerSecond(PURGE_SECONDS)
const before = await inBothGames((game) => game.compactedBytes())
await scoreOncePerSecond(60)
const after = await inBothGames((game) => game.compactedBytes())
const smallMib = (after[0] - before[0]) / 2 ** 20
const largeMib = (after[1] - before[1]) / 2 ** 20

progress('changing scores')
// Only the store knows the stamp that deletes the entries of a refill, so it makes the first changes.
await inBothGames((game) => game.changeScores(ACTIVE_PLAYERS))
for (let done = ACTIVE_PLAYERS; done < changes; done += ACTIVE_PLAYERS)
  await inBothGames((game) => game.changeAllActiveScores())

progress('measuring reads')
const immediate = await compareReads(`after ${changes} changes`)
await scoreOncePerSecond(PURGE_SECONDS)
const later = await compareReads(`${PURGE_SECONDS} s later`)

console.log(`| | ${SMALL_GAME} players | ${players} players | Target |
|---|---|---|---|
| Compaction per minute at one score per second | ${smallMib.toFixed(2)} MiB | ${largeMib.toFixed(2)} MiB | under ${MAX_MIB_PER_MINUTE} MiB |
${immediate.row}
${later.row}`)
if (largeMib >= MAX_MIB_PER_MINUTE || Math.max(immediate.ratio, later.ratio) > MAX_READ_RATIO)
  process.exitCode = 1
