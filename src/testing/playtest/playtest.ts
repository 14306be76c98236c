import { RulesRejectedError } from '../../backend/matches/errors.ts'
import type { OnTask } from '../../backend/matches/tasks/on-task.ts'
import { silentLogger } from '../../base/logger-port.ts'
import { integerBelow, type RandomStream, seededStream } from '../../base/rng.ts'
import type { TestRules } from '../load-rules.ts'
import type { MatchOptions } from '../test-match.ts'
import { inRandomOrder } from './choices.ts'
import { type PlayedGame, playerName, type PlaytestQueue, RandomGame } from './random-game.ts'
import { bugKey, type Finding, record } from './recording.ts'
import { shrink } from './shrink.ts'
import { yieldOrAbort } from './yield.ts'

/** Further games would mostly repeat the same bugs, and each timeout takes real time. */
export const MAX_FAILED_GAMES = 10
/** The check repeats every call three times. The interval is odd, so that it covers both normal and hostile games. */
const MODULE_STATE_INTERVAL = 5
/** A few games show whether the players have different views. */
const VIEW_COMPARISON_GAMES = 10

export interface PlaytestOptions {
  readonly queue: PlaytestQueue
  readonly games: number
  /** No game starts after this time. */
  readonly durationMs?: number | undefined
  readonly seed: number
  /** The number of players at the start. By default, each game draws a number that the queue allows. */
  readonly players?: number | undefined
  readonly maxMoves?: number | undefined
  readonly data: unknown
  readonly profile?: unknown
  readonly settings?: unknown
  readonly onTask: OnTask | undefined
  /** Ends the playtest at once. The report omits the game that was running. */
  readonly signal: AbortSignal
  /** Called after each game, and again after its bug is shrunk. */
  readonly onProgress?: (progress: PlaytestProgress) => void
  /** Called once for each bug, as soon as it is shrunk. Bugs are numbered from 1. */
  readonly onFinding?: (finding: Finding, number: number) => void
}

export interface PlaytestProgress {
  readonly gameCount: number
  readonly bugCount: number
  /** The bug that was just found, while it is being shrunk. */
  readonly shrinking?: Finding
  /** An estimate of the time until the playtest ends, unless `durationMs` ends it sooner. */
  readonly remainingMs: number
}

export interface PlaytestReport {
  readonly gameCount: number
  /** The rules' message for each start that they rejected. */
  readonly rejectedStarts: readonly string[]
  /** The games in which no bug occurred. */
  readonly games: readonly PlayedGame[]
  readonly findings: readonly Finding[]
  readonly hasTooManyFailures: boolean
  /** True if the players have different views, but the module does not export `secrets`. */
  readonly mayHaveUncheckedSecrets: boolean
}

export async function runPlaytest(rules: TestRules, options: PlaytestOptions): Promise<PlaytestReport> {
  const { durationMs = Infinity, signal, onProgress, onFinding } = options
  const games: PlayedGame[] = []
  const findings: Finding[] = []
  const rejectedStarts: string[] = []
  const sharedRunner = rules.createRunner(silentLogger)
  const sharedRules = { ...rules, createRunner: () => sharedRunner }
  const endsAtMs = performance.now() + durationMs
  let failureCount = 0
  let playingMs = 0

  for (let index = 0; index < options.games && failureCount < MAX_FAILED_GAMES; index++) {
    // A new instance of the module is slow, so games share one, as on a server, unless hidden state could matter.
    const isIsolated = index % MODULE_STATE_INTERVAL === 0 || failureCount > 0
    const startedAtMs = performance.now()
    let failure: Finding | undefined
    try {
      await yieldOrAbort(signal)
      const played = await playGame(isIsolated ? rules : sharedRules, options, index)
      failure = played.failure
      if (failure) failureCount++
      else if (played.game) games.push(played.game)
    } catch (error) {
      if (signal.aborted) break
      if (!(error instanceof RulesRejectedError)) throw error
      rejectedStarts.push(error.message)
    }
    playingMs += performance.now() - startedAtMs

    const gameCount = games.length + failureCount
    const share = Math.max((index + 1) / options.games, failureCount / MAX_FAILED_GAMES)
    const remainingMs = playingMs / share - playingMs
    if (failure && !findings.map(bugKey).includes(bugKey(failure))) {
      onProgress?.({ gameCount, bugCount: findings.length + 1, shrinking: failure, remainingMs })
      const finding = await shrink(rules, failure, signal)
      findings.push(finding)
      onFinding?.(finding, findings.length)
    }
    onProgress?.({ gameCount, bugCount: findings.length, remainingMs })
    if (performance.now() >= endsAtMs) break
  }

  const mayHaveUncheckedSecrets = !rules.leakCheck && games.some(({ hadDifferentViews }) => hadDifferentViews)
  return {
    gameCount: games.length + failureCount,
    rejectedStarts,
    games,
    findings,
    hasTooManyFailures: failureCount === MAX_FAILED_GAMES,
    mayHaveUncheckedSecrets,
  }
}

async function playGame(rules: TestRules, options: PlaytestOptions, index: number) {
  const { queue, seed, data, profile, onTask, maxMoves, signal } = options
  const random = seededStream(seed, `game ${index}`)
  const hasMoves = rules.listMoves !== undefined
  const isHostile = !hasMoves || index % 2 === 1
  const matchOptions = drawMatchOptions(options, isHostile, random)

  let game: PlayedGame | undefined
  const failure = await record(rules, matchOptions, signal, async (act, match) => {
    game = await new RandomGame(match, act, {
      queue,
      data,
      profile,
      onTask,
      hasMoves,
      hasSecrets: rules.leakCheck !== undefined,
      comparesViews: index < VIEW_COMPARISON_GAMES,
      maxMoves,
      isHostile,
      random,
      signal,
    }).play()
    if (index % MODULE_STATE_INTERVAL === 0) await act('assertNoModuleState')
  })
  return { failure, game }
}

/** Omits the defaults, because a report prints these options. */
function drawMatchOptions(
  { queue, players: playerCount, data, profile, settings }: PlaytestOptions,
  isHostile: boolean,
  random: RandomStream,
): MatchOptions {
  const { teams, teamSize, minPlayers, backfill, isAsync } = queue
  const seats = teams * teamSize
  const length = playerCount ?? minPlayers + integerBelow(random, seats - minPlayers + 1)
  const evenTeams = Array.from({ length: seats }, (_, seat) => seat % teams)
  // If one player can start a lobby, its members can leave any of the teams empty.
  const choosesTeams = isHostile && minPlayers === 1 && teams > 1
  const seatOrder = choosesTeams ? [...inRandomOrder(random, evenTeams)] : evenTeams
  // The matcher lists the players team by team.
  const seatTeams = seatOrder.slice(0, length).sort((a, b) => a - b)

  const players = seatTeams.map((team, seat) =>
    teamSize === 1 && team === seat && data === undefined && profile === undefined
      ? playerName(seat)
      : { userId: playerName(seat), team, data, profile },
  )
  return {
    players,
    ...(queue.name !== undefined && { queue: queue.name }),
    ...(settings !== undefined && { settings }),
    seed: integerBelow(random, 1_000_000),
    ...(isAsync && { async: true }),
    ...(backfill && { backfill }),
    ...(queue.allowsRejoin && { rejoin: true }),
    ...(queue.maxStateBytes && { maxStateKib: queue.maxStateBytes / 1024 }),
    ...(length < seats && { seats }),
  }
}
