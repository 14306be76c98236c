// Players who each have a device and the real client, and who play timed matches in pairs.
import { join } from 'node:path'
import type * as Client from '../../src/client/index.ts'
import { inParallel } from '../../test/support/load/server-cluster.ts'
import { type PlayedDuel, playerToken, readState } from '../load/timed-play/arena.ts'
import { Duel } from '../load/timed-play/duel.ts'
import { Device } from './device.ts'

const CHECKOUT = join(import.meta.dirname, '../..')
/** How many pairs connect at the same time. */
const CONCURRENCY = 16

export interface Player {
  readonly device: Device
  readonly session: Client.GameSession
  readonly token: string
}

/** In the order of their turns. */
export type Pair = readonly [Player, Player]

export interface PlayingPair {
  readonly pair: Pair
  readonly duel: Duel
}

interface PairOptions {
  readonly count: number
  readonly url: string
  /** Every combination of two of these regions is equally common, including the same region twice. */
  readonly regions: readonly string[]
  readonly hasGuests?: boolean | undefined
  readonly clientCheckout?: string | undefined
}

export async function connectPairs(options: PairOptions): Promise<Pair[]> {
  const { count, url, regions, hasGuests, clientCheckout = CHECKOUT } = options
  const { connect, loginAsGuest }: typeof Client = await import(join(clientCheckout, 'src/client/index.ts'))

  function connectPlayer(number: number, region: string | undefined): Promise<Player> {
    const device = new Device(hasGuests ? 0 : number, url.startsWith('https'))
    return device.run(async () => {
      const guest = hasGuests ? await loginAsGuest(url) : undefined
      const userId = guest?.userId ?? `player-${number}`
      const token = guest?.token() ?? playerToken(userId)
      const client = await connect(url, { token })
      return { device, token, session: await client.start(userId, region ? { region } : {}) }
    })
  }

  const pairs: Pair[] = []
  const numbers = Array.from({ length: count }, (_, number) => number)
  const connectPair = async (number: number) => {
    const [one, other] = await Promise.all([
      connectPlayer(2 * number, regions[number % regions.length]),
      connectPlayer(2 * number + 1, regions[Math.floor(number / regions.length) % regions.length]),
    ])
    pairs[number] = one.session.userId < other.session.userId ? [one, other] : [other, one]
  }
  await inParallel(numbers, connectPair, CONCURRENCY)
  return pairs
}

export async function startDuels(pairs: readonly Pair[], turnMs?: number): Promise<PlayingPair[]> {
  const matches = pairs.map((pair) => ({
    pair,
    duel: new Duel([pair[0].session, pair[1].session], false, turnMs),
  }))
  await inParallel(matches, async ({ pair, duel }) => {
    await Promise.all(pair.map(({ device, session }) => device.run(() => duel.join(session))))
    // In a longer match, these connections would have timed out before the measurement.
    for (const { device } of pair) device.closeIdleConnections()
  })
  return matches
}

/** Stops each duel just before it reads the match, so that no timer fires in between. */
export async function finishDuels(url: string, matches: readonly PlayingPair[]): Promise<PlayedDuel[]> {
  const played: PlayedDuel[] = []
  const finish = async ({ pair, duel }: PlayingPair) => {
    duel[Symbol.dispose]()
    played.push({ duel, state: await readState(url, duel, pair[0].token) })
  }
  await inParallel(matches, finish, CONCURRENCY)
  return played
}
