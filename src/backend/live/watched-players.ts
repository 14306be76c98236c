import type { Runtime } from '../../base/runtime-port.ts'
import type { PlayerState } from '../players/player.ts'
import { playerJson } from '../api/schemas/player.ts'
import type { Feed } from './feed.ts'
import { Paced } from './paced.ts'
import { playersMessages } from './protocol.ts'

/** Changes of this time go out together. */
const BATCH_MS = 50
const MAX_PLAYERS_PER_MESSAGE = 100
const MAX_REMEMBERED = 10_000

/** Tells feeds of the players that they watch: each change once, and never an older state after a newer one. */
export class WatchedPlayers {
  readonly #watchers = new Map<string, Set<Feed>>()
  readonly #watchingAll = new Set<Feed>()
  readonly #namesOf = new Map<Feed, readonly string[]>()
  /** The newest states that any watcher has got, latest last. `isForAll`: all have got them, or will with the next message. */
  readonly #newest = new Map<string, { readonly timestamp: bigint; readonly isForAll: boolean }>()
  readonly #changed = new Map<string, string>()
  readonly #flush: Paced

  constructor(runtime: Runtime) {
    this.#flush = new Paced(runtime, BATCH_MS, () => this.#tell())
  }

  get hasWatchers(): boolean {
    return this.#watchingAll.size > 0 || this.#watchers.size > 0
  }

  get isAllWatched(): boolean {
    return this.#watchingAll.size > 0
  }

  /** The players that are watched by name. */
  get names(): readonly string[] {
    return [...this.#watchers.keys()]
  }

  watch(feed: Feed, players: 'all' | readonly string[]): void {
    this.leave(feed)
    if (players === 'all') return void this.#watchingAll.add(feed)
    this.#namesOf.set(feed, players)
    for (const id of players) {
      const watchers = this.#watchers.get(id) ?? new Set()
      this.#watchers.set(id, watchers.add(feed))
    }
  }

  leave(feed: Feed): void {
    this.#watchingAll.delete(feed)
    for (const id of this.#namesOf.get(feed) ?? []) {
      const watchers = this.#watchers.get(id)
      watchers?.delete(feed)
      if (watchers?.size === 0) this.#watchers.delete(id)
    }
    this.#namesOf.delete(feed)
  }

  /** Sends the present states to one feed that has begun to watch them. */
  show(feed: Feed, players: Iterable<readonly [string, PlayerState]>): void {
    const texts = new Map<string, string>()
    for (const [id, state] of players) {
      const { timestamp } = this.#newest.get(id) ?? { timestamp: -1n }
      if (timestamp > state.timestamp) continue
      texts.set(id, playerJson(id, state))
      // News of an earlier state may still come, or wait in `#changed`.
      if (this.#changed.has(id)) this.changed(id, state)
      else if (timestamp < state.timestamp) this.#note(id, state, false)
    }
    feed.sendPlayers(playersMessages(texts))
  }

  changed(id: string, state: PlayerState): void {
    if (!this.#watchingAll.size && !this.#watchers.has(id)) return
    const { timestamp, isForAll } = this.#newest.get(id) ?? { timestamp: -1n, isForAll: false }
    if (timestamp > state.timestamp || (timestamp === state.timestamp && isForAll)) return
    this.#note(id, state, true)
    this.#changed.delete(id)
    this.#changed.set(id, playerJson(id, state))
    this.#flush.soon()
  }

  #note(id: string, { timestamp }: PlayerState, isForAll: boolean): void {
    this.#newest.delete(id)
    this.#newest.set(id, { timestamp, isForAll })
    const [oldest] = this.#newest.keys()
    if (this.#newest.size > MAX_REMEMBERED && oldest !== undefined) this.#newest.delete(oldest)
  }

  #tell(): void {
    const batch = new Map([...this.#changed].slice(0, MAX_PLAYERS_PER_MESSAGE))
    for (const id of batch.keys()) this.#changed.delete(id)
    if (this.#changed.size > 0) this.#flush.soon()
    if (this.#watchingAll.size > 0) {
      const messages = playersMessages(batch)
      for (const feed of this.#watchingAll) feed.sendPlayers(messages)
    }
    const byFeed = new Map<Feed, Map<string, string>>()
    for (const [id, text] of batch)
      for (const feed of this.#watchers.get(id) ?? []) {
        const texts = byFeed.get(feed) ?? new Map<string, string>()
        byFeed.set(feed, texts.set(id, text))
      }
    for (const [feed, texts] of byFeed) feed.sendPlayers(playersMessages(texts))
  }
}
