import { playerJson } from '../schemas/player.ts'
import { leaderboard, MAX_BEST_PLAYERS, type PlayerState, type RankedPlayer } from '../players/player.ts'
import type { Feed } from './feed.ts'
import { type PlayersMessage, playersMessages, topMessage } from './protocol.ts'

/** The players below the top take the places of those who drop out before the next read of the leaderboard. */
export const TOP_CANDIDATES = MAX_BEST_PLAYERS + 20

/**
 * A large update delays the next one, so that a client's traffic does not grow with the number of players who compete
 * for the top.
 */
const BYTES_PER_MS = 2

/**
 * Keeps the top of the leaderboard up to date from change events, and sends it to the feeds that watch it. All feeds
 * get the same messages, so a new feed needs neither a store read nor its own serialization.
 */
export class TopPlayers {
  readonly #accept: (id: string, state: PlayerState) => boolean
  readonly #feeds = new Set<Feed>()
  #candidates = new Map<string, PlayerState>()
  /** The players that the feeds have, best first. Undefined until the leaderboard has been read. */
  #sent: ReadonlyMap<string, string> | undefined
  #snapshot: { readonly ids: string; readonly players: readonly PlayersMessage[] } | undefined
  #sendAtMs = 0

  /** `accept` returns false for a state that is older than the player's last change or removal. */
  constructor(accept: (id: string, state: PlayerState) => boolean) {
    this.#accept = accept
  }

  get hasWatchers(): boolean {
    return this.#feeds.size > 0
  }

  get candidates(): ReadonlyMap<string, PlayerState> {
    return this.#candidates
  }

  add(feed: Feed): void {
    this.#feeds.add(feed)
    this.#sendSnapshot(feed)
  }

  remove(feed: Feed): void {
    if (!this.#feeds.delete(feed) || this.hasWatchers) return
    this.#candidates.clear()
    this.#sent = this.#snapshot = undefined
  }

  playerChanged(id: string, state: PlayerState): void {
    if (!this.hasWatchers || !this.#accept(id, state)) return
    this.#candidates.set(id, state)
    if (this.#candidates.size < 2 * TOP_CANDIDATES) return
    const best = leaderboard(this.#candidates, TOP_CANDIDATES)
    this.#candidates = new Map(best.map((player) => [player.id, player.state]))
  }

  playerRemoved(id: string, timestamp: bigint): void {
    const state = this.#candidates.get(id)
    if (state && state.timestamp <= timestamp) this.#candidates.delete(id)
  }

  /** Replaces the candidates with the stored leaderboard, except for those that change during the read. */
  async refresh(read: () => Promise<readonly RankedPlayer[]>): Promise<void> {
    const before = new Map(this.#candidates)
    const best = await read()
    if (!this.hasWatchers) return
    for (const { id } of best) before.delete(id)
    for (const [id, state] of before) if (this.#candidates.get(id) === state) this.#candidates.delete(id)
    for (const { id, state } of best) this.playerChanged(id, state)
    if (this.#sent) return
    this.#sent = this.#serializeTop()
    for (const feed of this.#feeds) this.#sendSnapshot(feed)
  }

  /**
   * Sends one message of changes, if an update is due. The other changes wait for the next update.
   * Called once a second.
   */
  tick(nowMs: number): void {
    const sent = this.#sent
    if (!sent || nowMs < this.#sendAtMs) return
    const top = this.#serializeTop()
    const changes = new Map<string, string | undefined>()
    for (const id of sent.keys()) if (!top.has(id)) changes.set(id, undefined)
    for (const [id, json] of top) if (sent.get(id) !== json) changes.set(id, json)
    const [message] = playersMessages(changes)
    if (!message) return
    // Inserting the top's IDs first keeps the players in ranked order.
    const updated = new Map<string, string | undefined>(top.keys().map((id) => [id, undefined]))
    for (const [id, json] of [...sent, ...message.players]) updated.set(id, json)
    this.#sent = new Map(
      updated.entries().filter((entry): entry is [string, string] => entry[1] !== undefined),
    )
    this.#snapshot = undefined
    this.#sendAtMs = nowMs + message.text.length / BYTES_PER_MS
    for (const feed of this.#feeds) feed.sendSharedPlayers([message])
  }

  #serializeTop(): Map<string, string> {
    const top = leaderboard(this.#candidates, MAX_BEST_PLAYERS)
    return new Map(top.map(({ id, state }) => [id, playerJson(id, state)]))
  }

  #sendSnapshot(feed: Feed): void {
    if (!this.#sent) return
    this.#snapshot ??= { ids: topMessage([...this.#sent.keys()]), players: [...playersMessages(this.#sent)] }
    feed.sendTop(this.#snapshot.ids, this.#snapshot.players)
  }
}
