import { setTimeout as sleep } from 'node:timers/promises'
import { type RandomStream, integerBelow } from '#src/base/rng.ts'
import type { Client } from './client.ts'
import { REGIONAL_NAMES, type ServerName } from './server-names.ts'

/** Many clients share a few users, so that their calls race. */
const CLIENTS = 12
const START_SHARE = 0.4
const KEYED_SHARE = 0.5
const EXIT_SHARE = 0.35
const NEW_USER_SHARE = 0.85
/** Without a pause, a client would spin on refused connections. */
const PAUSE_MS = 20

export interface Places {
  /** The servers to call. Repeat a name to make that server more likely. */
  readonly servers: readonly ServerName[]
  /** The preferred regions to request. */
  readonly regions: readonly (string | undefined)[]
}

/** Half of the calls go through main. Some request an unknown region, and some request no region. */
const EVERYWHERE: Places = {
  servers: ['main', ...REGIONAL_NAMES, 'main'],
  regions: [...REGIONAL_NAMES, 'nowhere', undefined],
}

interface Player {
  readonly userId: string
  readonly keys: string[]
  readonly sessions: string[]
}

/** Generates concurrent load for many users: starts with and without idempotency keys, exits, and retried starts. */
export class Players {
  readonly #client: Client
  readonly #random: RandomStream
  readonly #places: Places
  readonly #players: Player[] = []
  #newest = 0
  /** How long clients pause after every call. */
  pauseMs = 0

  constructor(client: Client, random: RandomStream, places: Places = EVERYWHERE) {
    this.#client = client
    this.#random = random
    this.#places = places
  }

  /** Adds users. Most later calls are for these users, and the rest are for earlier users. */
  join(count: number): void {
    this.#newest = this.#players.length
    for (let index = 0; index < count; index++) {
      this.#players.push({ userId: `user-${this.#players.length}`, keys: [], sessions: [] })
    }
  }

  get users(): string[] {
    return this.#players.map(({ userId }) => userId)
  }

  async play(until: AbortSignal): Promise<void> {
    await Promise.all(Array.from({ length: CLIENTS }, () => this.#playAlone(until)))
  }

  async #playAlone(until: AbortSignal): Promise<void> {
    while (!until.aborted) {
      const player = this.#anyPlayer()
      const answered = await this.#turn(player)
      if (this.pauseMs > 0) await sleep(this.pauseMs)
      else if (!answered) await sleep(PAUSE_MS)
    }
  }

  #turn(player: Player): Promise<boolean> {
    const draw = this.#random.next()
    const session = this.#latest(player.sessions)
    if (draw < EXIT_SHARE && session !== undefined) return this.#exit(player, session)
    const usedKey = this.#pickRandom(player.keys)
    if (draw > EXIT_SHARE + START_SHARE && usedKey !== undefined) return this.#start(player, usedKey)
    if (this.#random.next() >= KEYED_SHARE) return this.#start(player)
    const key = `key-${player.keys.length}`
    player.keys.push(key)
    return this.#start(player, key)
  }

  async #start(player: Player, key?: string): Promise<boolean> {
    const region = this.#pickRandom(this.#places.regions)
    const outcome = await this.#client.start(this.#server(), {
      userId: player.userId,
      ...(key !== undefined && { key }),
      ...(region !== undefined && { region }),
    })
    if (outcome.kind !== 'answered') return false
    const { sessionId } = outcome.session
    if (!player.sessions.includes(sessionId)) player.sessions.push(sessionId)
    return true
  }

  async #exit(player: Player, session: string): Promise<boolean> {
    const outcome = await this.#client.exit(this.#server(), player.userId, session)
    return outcome.kind === 'answered'
  }

  #anyPlayer(): Player {
    const from = this.#random.next() < NEW_USER_SHARE ? this.#newest : 0
    const player = this.#players[from + integerBelow(this.#random, this.#players.length - from)]
    if (!player) throw new Error('no player has joined')
    return player
  }

  /**
   * Usually picks the latest session, which may be active. Sometimes picks an ended session, to test that exits are
   * idempotent.
   */
  #latest(sessions: readonly string[]): string | undefined {
    return this.#random.next() < 0.8 ? sessions.at(-1) : this.#pickRandom(sessions)
  }

  #server(): ServerName {
    return this.#pickRandom(this.#places.servers) ?? 'main'
  }

  #pickRandom<T>(choices: readonly T[]): T | undefined {
    return choices[integerBelow(this.#random, choices.length)]
  }
}
