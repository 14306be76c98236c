import { z } from 'zod'
import { tryParseJson } from '../../base/exact-json.ts'
import type { Runtime } from '../../base/runtime-port.ts'
import type { PlayerState } from '../players/player.ts'
import { playerIn, storedText } from '../players/player-store.ts'
import type { Session } from '../sessions/session.ts'
import { Paced } from './paced.ts'

/** Changes of this time travel together. */
const BATCH_MS = 50
/** Half of what a message of the mesh can carry. */
const MAX_BATCH_BYTES = 30_000
/** More changes are dropped: feeds look at the store from time to time. */
const MAX_WAITING = 10_000
/** Pairs of regions between which sessions have moved. */
const MAX_MOVES = 100

/** Receives the news of all servers. */
export interface NewsReader {
  /** The session has this version now, or a later one. */
  sessionChanged(sessionId: string, version: number): void
  playerChanged(id: string, state: PlayerState): void
  sessionsMoved(from: string, to: string, sessions: number): void
}

const batchOfNews = z.object({
  sessions: z.array(z.tuple([z.string(), z.int()])),
  /** By id, the text of `storedText`. */
  players: z.array(z.tuple([z.string(), z.string()])),
  /** By the regions, how many sessions have moved. */
  moves: z.array(z.tuple([z.string(), z.string(), z.int().positive()])).default([]),
})

/**
 * Tells the other servers what has changed here, for the feeds of their clients. Everything in it may be lost: the store has the
 * truth, and feeds look there too.
 */
export class News {
  readonly #send: (text: string, isForAll: boolean) => void
  readonly #sending: Paced
  readonly #sessions = new Map<string, number>()
  readonly #players = new Map<string, string>()
  readonly #moves = new Map<string, [from: string, to: string, sessions: number]>()

  /** `send` broadcasts, to servers without readers too if `isForAll`. */
  constructor(runtime: Runtime, send: (text: string, isForAll: boolean) => void) {
    this.#send = send
    this.#sending = new Paced(runtime, BATCH_MS, () => this.#sendBatch())
  }

  sessionChanged({ sessionId, version, status, lastMove }: Session): void {
    if (status === 'active' && lastMove) {
      const { from, to } = lastMove
      const [, , before] = this.#moves.get(`${from} ${to}`) ?? [from, to, 0]
      this.#moves.set(`${from} ${to}`, [from, to, before + 1])
    }
    if (this.#sessions.size < MAX_WAITING) this.#sessions.set(sessionId, version)
    this.#sending.soon()
  }

  playerChanged(id: string, state: PlayerState): void {
    if (this.#players.size < MAX_WAITING) this.#players.set(id, storedText({ state, writes: [] }))
    this.#sending.soon()
  }

  #sendBatch(): void {
    let bytes = 0
    const take = <V>(from: Map<string, V>, bytesOf: (value: V) => number) => {
      const taken: [string, V][] = []
      for (const [id, value] of from) {
        bytes += 2 * Buffer.byteLength(id) + bytesOf(value)
        if (bytes > MAX_BATCH_BYTES) break
        from.delete(id)
        taken.push([id, value])
      }
      return taken
    }
    const batch: z.infer<typeof batchOfNews> = {
      sessions: take(this.#sessions, () => 20),
      players: take(this.#players, (text) => 2 * Buffer.byteLength(text)),
      moves: [...this.#moves.values()].slice(0, MAX_MOVES),
    }
    this.#moves.clear()
    this.#send(JSON.stringify(batch), batch.moves.length > 0)
    if (this.#sessions.size > 0 || this.#players.size > 0) this.#sending.soon()
  }
}

/** Passes the news of another server on. What is no news is ignored. */
export function readNews(text: string, reader: NewsReader): void {
  const { sessions = [], players = [], moves = [] } = batchOfNews.safeParse(tryParseJson(text)).data ?? {}
  for (const [id, version] of sessions) reader.sessionChanged(id, version)
  for (const [from, to, count] of moves) reader.sessionsMoved(from, to, count)
  for (const [id, stored] of players) {
    // The metadata is copied into messages to clients, so it has to be valid JSON.
    const player = tryParseJson(stored) === undefined ? undefined : playerIn(stored)
    if (player) reader.playerChanged(id, player.state)
  }
}
