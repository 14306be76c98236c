import { join } from 'node:path'
import type * as Client from '../../src/client/index.ts'
import { eventually } from '../../test/support/eventually.ts'
import { inParallel } from '../../test/support/load/server-cluster.ts'
import { type PlayedDuel, playerToken, readState } from '../load/timed-play/arena.ts'
import { Duel, type TimedMatch } from '../load/timed-play/duel.ts'
import { hasResumed, summarize } from '../load/timed-play/experience.ts'
import type { Deployment } from './deployment.ts'
import { Device } from './device.ts'
import type { Job, PlayResult } from './job.ts'

const CHECKOUT = join(import.meta.dirname, '../..')
/** How many pairs connect at the same time. */
const CONCURRENCY = 16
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

interface Player {
  readonly device: Device
  readonly session: Client.GameSession
  readonly token: string
}

/** In the order of their turns. */
type Pair = readonly [Player, Player]

/** Starts timed matches with the real client. With regions, half of the matches span two of them. */
export async function joinMatches(job: Job, deployment: Deployment): Promise<Players> {
  const pairs = await connectPairs(job, deployment)
  const desertingPairs = pairs.splice(0, job.deserters)
  const matches = pairs.map((pair) => ({ pair, duel: new Duel([pair[0].session, pair[1].session], false) }))
  await inParallel(matches, async ({ pair, duel }) => {
    await Promise.all(pair.map(({ device, session }) => device.run(() => duel.join(session))))
    // In a longer match, these connections would have timed out before the fault.
    for (const { device } of pair) device.closeIdleConnections()
  })

  const isAffected = ({ session }: Player) => job.scenario.fault !== 'freeze' || session.region === 'eu'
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

      const played: PlayedDuel[] = []
      await inParallel(
        matches,
        async ({ pair, duel }) => {
          duel[Symbol.dispose]()
          played.push({ duel, state: await readState(deployment.mainUrl, duel, pair[0].token) })
        },
        CONCURRENCY,
      )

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

async function connectPairs(job: Job, { url, regions }: Deployment): Promise<Pair[]> {
  const { scenario, deserters, clientCheckout = CHECKOUT } = job
  const { connect, loginAsGuest }: typeof Client = await import(join(clientCheckout, 'src/client/index.ts'))

  function connectPlayer(number: number, region: string | undefined): Promise<Player> {
    const device = new Device(scenario.hasGuests ? 0 : number, url.startsWith('https'))
    return device.run(async () => {
      const guest = scenario.hasGuests ? await loginAsGuest(url) : undefined
      const userId = guest?.userId ?? `player-${number}`
      const token = guest?.token() ?? playerToken(userId)
      const client = await connect(url, { token })
      return { device, token, session: await client.start(userId, region ? { region } : {}) }
    })
  }

  const pairs: Pair[] = []
  const numbers = Array.from({ length: Math.ceil(scenario.players / 2) + deserters }, (_, number) => number)
  const connectPair = async (number: number) => {
    const [one, other] = await Promise.all([
      connectPlayer(2 * number, regions[number % 2]),
      connectPlayer(2 * number + 1, regions[Math.floor(number / 2) % 2]),
    ])
    pairs[number] = one.session.userId < other.session.userId ? [one, other] : [other, one]
  }
  await inParallel(numbers, connectPair, CONCURRENCY)
  return pairs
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
