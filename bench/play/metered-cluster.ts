import { setTimeout as sleep } from 'node:timers/promises'
import type { GameSession } from '../../src/client/index.ts'
import { CapacityProxy, sumCounts } from '../../test/support/capacity-proxy.ts'
import type { ServerProcess } from '../../test/support/server-process.ts'
import { startCassandraStore } from '../../test/support/load/cassandra-store.ts'
import { POLL_CYCLE_SECONDS, TTL_SECONDS } from '../../test/support/load/deployment.ts'
import { Cluster } from '../../test/support/load/server-cluster.ts'
import { meshBytesReceived } from '../../test/support/load/server-usage.ts'
import { countMessages } from './message-counter.ts'
import { addGameRegion, connectPlayer, createMany, GAME_SETTINGS, startMatch } from './players.ts'
import { inRounds, type Pace, type Table } from './table.ts'

/** Enough to fill the leaderboard and its runners-up, so that nobody watches any other score. */
const BYSTANDERS = 120
const BYSTANDER_SCORE = 1_000_000
/** A server reads a new socket's session and ticket a second time after 2 s. */
const SETTLE_MS = 3_000
const SHORT_TURN_MS = 1_000
/** Covers the time after a timer in which another server could also try to fire it. */
const AFTER_TIMER_MS = 1_500
/**
 * Two such moves fill a chunk exactly as 22 moves with one entry do, so the log has as many pages as in a real game.
 */
const ENTRIES_PER_FILLING_MOVE = 11
/** Each of the two players stays below five moves per second. */
const FILLING_INTERVAL_MS = 110
/** Omits what a server without players also sends: its lease, its store probe, its settings and its session count. */
const PLAYER_STATEMENTS =
  /^(?!\w+ servers$|PROBE |SELECT (cluster_values|match_cursors|settings|active_session))/
/**
 * Includes the polls of a match. Subtracting their idle rate would understate the cost, because moves replace polls.
 */
const MOVE_STATEMENTS = new RegExp(`${PLAYER_STATEMENTS.source}(?!.*session)`)

interface Traffic {
  readonly seconds: number
  readonly oneServerStatements: number
  readonly twoServerStatements: number
  readonly involvedBytes: number
  readonly uninvolvedBytes: number
  readonly bystanderMessages: number
}

/**
 * Starts the given number of matches on one server, and as many between two other servers. Each of these groups has its
 * own proxy to Cassandra. An uninvolved server has the bystanders, who watch each other or the leaderboard.
 */
export async function startMeteredCluster(directory: string, matches: number) {
  await using stack = new AsyncDisposableStack()
  const { env } = stack.use(await startCassandraStore())
  const oneServerProxy = stack.use(await CapacityProxy.start(env.CASSANDRA_HOSTS))
  const twoServerProxy = stack.use(await CapacityProxy.start(env.CASSANDRA_HOSTS))
  const cluster = stack.use(new Cluster(directory, env))

  const SESSION_TTL_SECONDS = String(TTL_SECONDS)
  const main = await cluster.addServer({ ...GAME_SETTINGS, SESSION_TTL_SECONDS })
  // Without a player URL, a client cannot fail over to a server that another proxy meters, even on a busy machine.
  const addRegion = (region: string, settings = {}) =>
    addGameRegion(cluster, main, region, { PLAYER_URL: '', SESSION_TTL_SECONDS, ...settings })
  const [solo, first, second, uninvolved] = await Promise.all([
    addRegion('solo', { CASSANDRA_HOSTS: oneServerProxy.address }),
    addRegion('pair', { CASSANDRA_HOSTS: twoServerProxy.address }),
    addRegion('pair', { CASSANDRA_HOSTS: twoServerProxy.address }),
    addRegion('uninvolved'),
  ])
  const messages = stack.use(countMessages(uninvolved.port))
  await scoreAndWatch(await createMany(BYSTANDERS, () => connectPlayer(uninvolved, stack)))

  const players: GameSession[] = []
  const openTable = async (...servers: ServerProcess[]) => {
    const sessions = await Promise.all(servers.map((server) => connectPlayer(server, stack)))
    players.push(...sessions)
    return startMatch(sessions)
  }
  const oneServerTables = await createMany(matches, () => openTable(solo, solo))
  const twoServerTables = await createMany(matches, () => openTable(first, second))
  await sleep(SETTLE_MS)

  async function meter<T>(
    work: () => Promise<T>,
    statements = PLAYER_STATEMENTS,
  ): Promise<Traffic & { result: T }> {
    const [involvedBefore, uninvolvedBefore] = await Promise.all([
      meshBytesReceived(second),
      meshBytesReceived(uninvolved),
    ])
    const startMs = performance.now()
    oneServerProxy.takeCounts()
    twoServerProxy.takeCounts()
    messages.count = 0

    const result = await work()

    return {
      result,
      seconds: (performance.now() - startMs) / 1_000,
      oneServerStatements: sumCounts(oneServerProxy.takeCounts(), statements),
      twoServerStatements: sumCounts(twoServerProxy.takeCounts(), statements),
      bystanderMessages: messages.count,
      uninvolvedBytes: (await meshBytesReceived(uninvolved)) - uninvolvedBefore,
      involvedBytes: (await meshBytesReceived(second)) - involvedBefore,
    }
  }

  const idle = await meter(() => sleep(POLL_CYCLE_SECONDS * 1_000))
  const idleRate = (key: keyof Traffic) => idle[key] / idle.seconds
  const beyondIdle = (traffic: Traffic, key: keyof Traffic) => traffic[key] - idleRate(key) * traffic.seconds

  /** Returns the cost of one move. */
  async function measureMoves(pace: Pace, activeMatches = matches, logEntries = 0) {
    const move = (table: Table) => table.move({ logEntries })
    const traffic = await meter(
      () =>
        Promise.all([
          inRounds(twoServerTables.slice(0, activeMatches), pace, move),
          inRounds(oneServerTables.slice(0, activeMatches), pace, move),
        ]),
      MOVE_STATEMENTS,
    )
    const [timings] = traffic.result
    const movesPerGroup = activeMatches * pace.rounds

    return {
      oneServerStatements: traffic.oneServerStatements / movesPerGroup,
      twoServerStatements: traffic.twoServerStatements / movesPerGroup,
      involvedBytes: beyondIdle(traffic, 'involvedBytes') / movesPerGroup,
      uninvolvedBytes: beyondIdle(traffic, 'uninvolvedBytes') / (2 * movesPerGroup),
      isUninvolvedSilent: traffic.uninvolvedBytes === 0,
      opponentDelaysMs: timings.map(({ moverMs, opponentMs }) => opponentMs - moverMs),
    }
  }

  /** Returns the statements for one timer with players on two servers, without the move that sets it. */
  async function measureTimers(): Promise<number> {
    const { twoServerStatements } = await meter(async () => {
      await inRounds(twoServerTables, { rounds: 1, intervalMs: SHORT_TURN_MS }, (table) =>
        table.moveAndTimeOut(SHORT_TURN_MS),
      )
      await sleep(AFTER_TIMER_MS)
    }, MOVE_STATEMENTS)
    return twoServerStatements / matches - 1
  }

  /** Fills a new match's log with at least this many entries, and returns the time that a client needs to read it. */
  async function measureLogRead(entries: number): Promise<number> {
    using connections = new DisposableStack()
    const sessions = await Promise.all([first, second].map((server) => connectPlayer(server, connections)))
    const table = await startMatch(sessions)
    const rounds = Math.ceil(entries / ENTRIES_PER_FILLING_MOVE)
    await inRounds([table], { rounds, intervalMs: FILLING_INTERVAL_MS }, () =>
      table.move({ logEntries: ENTRIES_PER_FILLING_MOVE }),
    )

    const startMs = performance.now()
    const { length } = await Array.fromAsync(sessions[0]?.match?.readLog() ?? [])
    if (length < entries) throw new Error(`the log has only ${length} of ${entries} entries`)
    return performance.now() - startMs
  }

  let lastScore = 0
  /** Returns the bytes that the uninvolved server receives for one score. */
  async function measureScores(pace: Pace): Promise<number> {
    const traffic = await meter(() => inRounds(players, pace, (player) => saveScore(player, ++lastScore)))
    return beyondIdle(traffic, 'uninvolvedBytes') / traffic.result.length
  }

  const perIdlePlayerSecond = {
    oneServerStatements: idleRate('oneServerStatements') / (2 * matches),
    twoServerStatements: idleRate('twoServerStatements') / (2 * matches),
    bystanderMessages: idleRate('bystanderMessages') / BYSTANDERS,
  }
  return Object.assign(stack.move(), {
    perIdlePlayerSecond,
    measureMoves,
    measureTimers,
    measureLogRead,
    measureScores,
  })
}

async function scoreAndWatch(bystanders: readonly GameSession[]): Promise<void> {
  await Promise.all(bystanders.map((session) => saveScore(session, BYSTANDER_SCORE)))

  for (const [index, session] of bystanders.entries()) {
    const neighbor = bystanders[index + 1]
    session.watch(neighbor ? [neighbor.userId] : 'top')
  }
}

async function saveScore(session: GameSession, score: number): Promise<void> {
  session.setScore(score)
  if (!(await session.waitForSave()))
    throw new Error(`the session of ${session.userId} ended before its score was saved`)
}
