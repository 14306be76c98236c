import { eventually } from '../../test/support/eventually.ts'
import type { TimedMatch } from '../load/timed-play/duel.ts'
import { hasResumed, summarize } from '../load/timed-play/experience.ts'
import type { Deployment } from './deployment.ts'
import type { Device } from './device.ts'
import type { Job, PlayResult } from './job.ts'
import { connectPairs, finishDuels, type Pair, type Player, startDuels } from './pairs.ts'

/** Outlasts a shutdown. A whole turn would only make the run longer. */
const DESERTER_TURN_MS = 4_000

export interface Players {
  /** The devices that the fault disconnects. */
  readonly devices: readonly Device[]
  /** Starts the deserters' turns, and returns a function that disconnects them for good. */
  prepareDeserters(): Promise<() => void>
  /** Returns true once every match has had a whole turn since that time, and every deserter has lost theirs. */
  hasResumed(sinceMs: number): boolean
  /** Stops the players, and compares what they saw with the stored matches. */
  finish(sinceMs: number): Promise<PlayResult | undefined>
}

/** Starts timed matches with the real client. With regions, half of the matches span two of them. */
export async function joinMatches(job: Job, deployment: Deployment): Promise<Players> {
  const { scenario, deserters, clientCheckout } = job
  const pairs = await connectPairs({
    count: Math.ceil(scenario.players / 2) + deserters,
    url: deployment.url,
    regions: deployment.regions,
    hasGuests: scenario.hasGuests,
    clientCheckout,
  })
  const desertingPairs = pairs.splice(0, deserters)
  const matches = await startDuels(pairs)

  const isAffected = ({ session }: Player) => scenario.fault !== 'freeze' || session.region === 'eu'
  let timers: { firedAtMs: number }[] = []

  return {
    devices: pairs
      .flat()
      .filter(isAffected)
      .map(({ device }) => device),

    async prepareDeserters() {
      timers = await Promise.all(desertingPairs.map(startDeserterTurn))
      return () => desertingPairs.forEach(([, deserter]) => deserter.session.disconnect())
    },

    hasResumed: (sinceMs) =>
      timers.every(({ firedAtMs }) => firedAtMs < Infinity) &&
      matches.every(({ duel }) => hasResumed(duel, sinceMs)),

    async finish(sinceMs) {
      // Players who are still reconnecting could keep the server from responding.
      const stuck = matches.filter(({ duel }) => !hasResumed(duel, sinceMs))
      for (const { duel } of stuck) duel[Symbol.dispose]()

      const played = await finishDuels(deployment.mainUrl, matches)
      const { matchesWithLostTurn, lostMoves, repeatedMoves, errors, maxOverchargeMs } = summarize(played)
      return {
        matchesWithLostTurn,
        lostOrRepeatedMoves: lostMoves + repeatedMoves,
        stuckMatches: stuck.length,
        errors,
        overchargeSeconds: maxOverchargeMs / 1_000,
        deserterSeconds: Math.max(0, ...timers.map(({ firedAtMs }) => firedAtMs - sinceMs)) / 1_000,
      }
    },
  }
}

/** Starts a match, and records when the first player sees that the second has run out of time. */
async function startDeserterTurn([opponent, deserter]: Pair): Promise<{ firedAtMs: number }> {
  const play = ({ device, session }: Player): Promise<TimedMatch> =>
    device.run(() => session.play('timed', { pool: opponent.session.userId }))
  const [match] = await Promise.all([play(opponent), play(deserter)])
  await eventually("a deserter's match has started", () => match.state)
  await opponent.device.run(() => match.move({ id: 0, turn: 0, nextTurnMs: DESERTER_TURN_MS }))

  const timer = { firedAtMs: Infinity }
  match.on('change', ({ state }) => {
    if (state?.turns[1]?.isLost) timer.firedAtMs = Math.min(timer.firedAtMs, performance.now())
  })
  return timer
}
