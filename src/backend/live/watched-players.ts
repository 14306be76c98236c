import { fnv1a } from '../../base/rng.ts'
import type { Runtime } from '../../base/runtime-port.ts'
import type { PlayerState } from '../players/player.ts'
import { playerJson } from '../api/schemas/player.ts'
import type { Feed } from './feed.ts'
import { Throttle } from './throttle.ts'
import { playersMessages } from './protocol.ts'

/** Changes within this interval are sent as one batch. */
const BATCH_INTERVAL_MS = 50
const MAX_PLAYERS_PER_MESSAGE = 100
const MAX_TRACKED_PLAYERS = 10_000

/**
 * Sends player updates to the feeds that watch those players. Duplicate and out-of-order updates are dropped.
 */
export class WatchedPlayers {
  readonly #watchers = new Map<string, Set<Feed>>()
  readonly #watchingAll = new Set<Feed>()
  readonly #idsByFeed = new Map<Feed, readonly string[]>()
  /**
   * The timestamp of the newest state sent for each player, ordered from least to most recently updated.
   * `broadcastHash` identifies the state that every watcher received. It is absent if the state was sent only
   * as one feed's snapshot.
   */
  readonly #newestByPlayer = new Map<
    string,
    { readonly timestamp: bigint; readonly broadcastHash?: number }
  >()
  readonly #pendingUpdates = new Map<string, string>()
  readonly #throttle: Throttle

  constructor(runtime: Runtime) {
    this.#throttle = new Throttle(runtime, BATCH_INTERVAL_MS, () => this.#sendBatch())
  }

  get hasWatchers(): boolean {
    return this.#watchingAll.size > 0 || this.#watchers.size > 0
  }

  get isAllWatched(): boolean {
    return this.#watchingAll.size > 0
  }

  /** The IDs of the players that are watched individually. */
  get watchedIds(): readonly string[] {
    return [...this.#watchers.keys()]
  }

  watch(feed: Feed, players: 'all' | readonly string[]): void {
    this.remove(feed)
    if (players === 'all') return void this.#watchingAll.add(feed)
    this.#idsByFeed.set(feed, players)
    for (const id of players) {
      const watchers = this.#watchers.get(id) ?? new Set()
      this.#watchers.set(id, watchers.add(feed))
    }
  }

  remove(feed: Feed): void {
    this.#watchingAll.delete(feed)
    for (const id of this.#idsByFeed.get(feed) ?? []) {
      const watchers = this.#watchers.get(id)
      watchers?.delete(feed)
      if (watchers?.size === 0) this.#watchers.delete(id)
    }
    this.#idsByFeed.delete(feed)
  }

  /** Sends the players' current states to a feed that has just started watching them. */
  sendSnapshot(feed: Feed, players: Iterable<readonly [string, PlayerState]>): void {
    const serializedPlayers = new Map<string, string>()
    for (const [id, state] of players) {
      const { timestamp } = this.#newestByPlayer.get(id) ?? { timestamp: -1n }
      if (timestamp > state.timestamp) continue
      serializedPlayers.set(id, playerJson(id, state))
      // Replace any queued state, or record the timestamp, so that an older state is never sent after this
      // snapshot.
      if (this.#pendingUpdates.has(id)) this.changed(id, state)
      else if (timestamp < state.timestamp) this.#recordTimestamp(id, state)
    }
    feed.sendPlayers(playersMessages(serializedPlayers))
  }

  changed(id: string, state: PlayerState): void {
    if (!this.#watchingAll.size && !this.#watchers.has(id)) return
    const { timestamp, broadcastHash } = this.#newestByPlayer.get(id) ?? { timestamp: -1n }
    if (timestamp > state.timestamp) return
    // A write that reaches the store late can change a player without raising the timestamp.
    const json = playerJson(id, state)
    const hash = fnv1a(json)
    if (hash === broadcastHash && timestamp === state.timestamp) return
    this.#recordTimestamp(id, state, hash)
    this.#pendingUpdates.delete(id)
    this.#pendingUpdates.set(id, json)
    this.#throttle.schedule()
  }

  #recordTimestamp(id: string, { timestamp }: PlayerState, broadcastHash?: number): void {
    this.#newestByPlayer.delete(id)
    this.#newestByPlayer.set(id, { timestamp, ...(broadcastHash !== undefined && { broadcastHash }) })
    const [oldest] = this.#newestByPlayer.keys()
    if (this.#newestByPlayer.size > MAX_TRACKED_PLAYERS && oldest !== undefined)
      this.#newestByPlayer.delete(oldest)
  }

  #sendBatch(): void {
    const batch = new Map([...this.#pendingUpdates].slice(0, MAX_PLAYERS_PER_MESSAGE))
    for (const id of batch.keys()) this.#pendingUpdates.delete(id)
    if (this.#pendingUpdates.size > 0) this.#throttle.schedule()
    if (this.#watchingAll.size > 0) {
      const messages = playersMessages(batch)
      for (const feed of this.#watchingAll) feed.sendPlayers(messages)
    }
    const byFeed = new Map<Feed, Map<string, string>>()
    for (const [id, json] of batch)
      for (const feed of this.#watchers.get(id) ?? []) {
        const serializedPlayers = byFeed.get(feed) ?? new Map<string, string>()
        byFeed.set(feed, serializedPlayers.set(id, json))
      }
    for (const [feed, serializedPlayers] of byFeed) feed.sendPlayers(playersMessages(serializedPlayers))
  }
}
