import { randomUUID } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect } from '@jest/globals'
import { eventually } from '#support/eventually.ts'
import type { Build } from './builds.ts'
import { Game, type Player, type Seat, type Types } from './game.ts'

/** The first ticket waits alone for this long, so that restarts also meet waiting tickets. */
const TICKET_GAP_MS = 500
/** Without storage, every login creates a guest. */
const NO_STORAGE = { getItem: () => null, setItem: () => {} }

export type Pair = readonly [Player, Player]

/** Creates players and their games. Any error that a client emits aborts `test`. */
export class Players implements Disposable {
  readonly #urls: readonly string[]
  readonly #test: AbortController
  readonly #sessions = new Set<Player['session']>()

  constructor(urls: readonly string[], test: AbortController) {
    this.#urls = urls
    this.#test = test
  }

  /** Logs in a new guest with the client of this build. Without a region, the main server places the session. */
  async add({ name, client }: Build, region?: string): Promise<Player> {
    const { userId, token } = await client.loginAsGuest(this.#urls, { storage: NO_STORAGE })
    const gamemesh = await client.connect(this.#urls, { token })
    const session = await gamemesh.start<Types>(userId, region ? { region } : {})
    this.#sessions.add(session)
    if (this.#test.signal.aborted) session.disconnect()

    const fail = (cause: unknown) => {
      if (this.#sessions.has(session)) this.#test.abort(new Error(`The client of ${name} failed.`, { cause }))
    }
    session.on('error', fail)
    session.on('ended', fail)
    return { session, token }
  }

  /** Tries new guests until one gets the region, because a client on a busy machine can fail over to the other one. */
  async addIn(build: Build, region: string): Promise<Player> {
    for (let attempt = 0; attempt < 10; attempt++) {
      const player = await this.add(build, region)
      if (player.session.region === region) return player
      await this.exit([player])
    }
    throw new Error(`No session starts in ${region}.`)
  }

  /** Matches the players through a queue. They have a pool of their own, so they get no other opponent. */
  async queue([first, second]: Pair, queue: 'live' | 'async'): Promise<Game> {
    const pool = randomUUID().slice(0, 8)
    const play = async (player: Player) => ({ ...player, match: await player.session.play(queue, { pool }) })

    const seats = await Promise.all([play(first), sleep(TICKET_GAP_MS, second).then(play)])
    return new Game(seats, this.#test)
  }

  async createLobby(host: Player, queue: 'live' | 'async'): Promise<Seat> {
    return { ...host, match: await host.session.createLobby(queue) }
  }

  async joinLobby(host: Seat, friend: Player): Promise<Game> {
    const match = await friend.session.joinLobby(host.match.code ?? '')
    // An asynchronous lobby starts when it is full.
    if (!match.isAsync) await host.match.start()
    return new Game([host, { ...friend, match }], this.#test)
  }

  async expectEndedMatches(pair: Pair, count: number): Promise<void> {
    for (const { session } of pair)
      await eventually(`${session.userId} has a list of ${count} results`, async () => {
        const list = await session.matches().catch((error) => this.#test.abort(error))
        if (list) expect(list.map(({ result }) => result)).toEqual(Array(count).fill('finished'))
        return true
      })
  }

  async exit(players: readonly Player[]): Promise<void> {
    for (const { session } of players) {
      this.#sessions.delete(session)
      await session.exit()
    }
  }

  [Symbol.dispose](): void {
    for (const session of this.#sessions) session.disconnect()
  }
}
