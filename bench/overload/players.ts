import type { PlayedDuel } from '../load/timed-play/arena.ts'
import { summarize } from '../load/timed-play/experience.ts'
import type { Traffic } from '../restart/device.ts'
import { connectPairs, finishDuels, type Player, startDuels } from '../restart/pairs.ts'
import { mean, median, percentile } from '../statistics.ts'
import type { Deployment } from './deployment.ts'
import type { Job, PlayResult } from './job.ts'

/** In normal play, no move waits for longer than this. */
const NORMAL_WAIT_MS = 1_000

export type Players = Awaited<ReturnType<typeof joinMatches>>

/** The time of the overload. */
interface Period {
  readonly startMs: number
  readonly endMs: number
}

/** Starts timed matches with the real client. In a cluster, two thirds of the matches span two servers. */
export async function joinMatches(job: Job, { url, regions }: Deployment) {
  const pairs = await connectPairs({
    count: Math.ceil(job.players / 2),
    url,
    regions,
    hasGuests: job.hasGuests,
  })
  const matches = await startDuels(pairs, job.turnMs)
  const players = pairs.flat()

  const reconnecting = new Set<Player>()
  const relocated = new Set<Player>()
  for (const player of players) {
    player.session.on('moved', () => relocated.add(player))
    player.session.on('connection', ({ status }) => {
      if (status === 'live') reconnecting.delete(player)
      else reconnecting.add(player)
    })
  }

  return {
    resetCounts(): void {
      relocated.clear()
      for (const { device } of players) device.resetTraffic()
    },

    trafficPerPlayer(): Traffic {
      const all = players.map(({ device }) => device.traffic)
      const kinds = Object.keys(all[0] ?? {}) as (keyof Traffic)[]
      return Object.fromEntries(
        kinds.map((kind) => [kind, mean(all.map((traffic) => traffic[kind]))]),
      ) as Traffic
    },

    /** Returns true if every player is connected, and no move has been waiting for long. */
    isPlayNormal(): boolean {
      const overdueMs = performance.now() - NORMAL_WAIT_MS
      const hasOverdueMove = matches.some(({ duel }) =>
        duel.turns
          .values()
          .some(({ movedAtMs, confirmedAtMs }) => movedAtMs < overdueMs && confirmedAtMs === Infinity),
      )
      return reconnecting.size === 0 && !hasOverdueMove
    },

    /** Stops the players, and compares what they saw with the stored matches. */
    async finish(period: Period): Promise<PlayResult> {
      // Stopping a player ends their wait, so the waits come first.
      const waits = matches
        .flatMap(({ duel }) => [...duel.turns.values()])
        .filter(({ movedAtMs }) => isWithin(period, movedAtMs))
        .map(({ movedAtMs, confirmedAtMs }) => (confirmedAtMs - movedAtMs) / 1_000)

      const played = await finishDuels(url, matches)
      const { lostMoves, repeatedMoves, errors } = summarize(played)
      const moves = played.flatMap(moveTimesMs).filter((atMs) => isWithin(period, atMs))
      return {
        movesPerSecond: (1_000 * moves.length) / (period.endMs - period.startMs),
        lostTurns: played.flatMap(({ state }) => state.turns).filter(({ isLost }) => isLost).length,
        lostMoves,
        repeatedMoves,
        errors,
        waitSeconds: { median: median(waits), p99: percentile(waits, 0.99), max: percentile(waits, 1) },
        playersWhoChangedServer: players.filter(({ device }) => device.serverChanges > 0).length,
        playersWhoChangedRegion: relocated.size,
      }
    },
  }
}

/** Returns, for each turn that was not lost, when either player first saw its move applied. */
function moveTimesMs({ duel: { turns }, state }: PlayedDuel): number[] {
  return [...turns.values()]
    .filter(({ number }) => state.turns[number]?.isLost === false)
    .map(({ number, confirmedAtMs }) => Math.min(confirmedAtMs, turns.get(number + 1)?.seenAtMs ?? Infinity))
}

function isWithin({ startMs, endMs }: Period, atMs: number): boolean {
  return atMs >= startMs && atMs < endMs
}
