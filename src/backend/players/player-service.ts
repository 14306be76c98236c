import { recordName, type ReportDiscard } from '../../base/discards.ts'
import type { RequestContext } from '../../base/request-context.ts'
import type { Deadline, Runtime } from '../../base/runtime-port.ts'
import { msToNanos } from '../../mesh/crdt/hlc.ts'
import { hasValidMetadata, MAX_BEST_PLAYERS, type PlayerState, type RankedPlayer } from './player.ts'
import { type PlayerRow, type PlayerWrite, toState } from './player-row.ts'
import type { PlayerStore, ScorePage } from './player-store.ts'

const TOP_CACHE_MS = 1_000

export interface PlayerListener {
  playerChanged(id: string, state: PlayerState): void
  /** The player was removed. Any state with a timestamp <= `timestamp` is obsolete. */
  playerRemoved(id: string, timestamp: bigint): void
}

/** Reads, writes and removes players' scores and metadata. */
export class PlayerService {
  readonly #store: PlayerStore
  readonly #runtime: Runtime
  readonly #listeners: readonly PlayerListener[]
  readonly #reportDiscard: ReportDiscard
  #cachedTop: { readonly players: Promise<readonly RankedPlayer[]>; untilMs: number } | undefined

  constructor(
    store: PlayerStore,
    runtime: Runtime,
    listeners: readonly PlayerListener[],
    reportDiscard: ReportDiscard = () => {},
  ) {
    this.#store = store
    this.#runtime = runtime
    this.#listeners = listeners
    this.#reportDiscard = reportDiscard
  }

  async write(id: string, write: PlayerWrite, { deadline }: RequestContext): Promise<PlayerRow> {
    const row = await this.#store.write(id, write, this.#nowNanos(), deadline)
    const state = toState(row)
    // A score that beat this write may not be durable yet. Its own writer announces it.
    if (state && state.timestamp === (write.stamp ?? state.timestamp))
      for (const listener of this.#listeners) listener.playerChanged(id, state)
    return row
  }

  /** Deletes the score and public metadata, but not the protected metadata. Safe to retry. */
  async removeScore(id: string, { deadline }: RequestContext): Promise<void> {
    await this.#finishRemoval(id, this.#store.removeScore(id, this.#nowNanos(), deadline))
  }

  /**
   * Runs `eraseSessions`, and then deletes all of the player's data. The erased sessions can no longer write, although
   * their WebSockets may still be open. Safe to retry.
   */
  async erase(
    id: string,
    eraseSessions: () => Promise<readonly { readonly startedAtMs: number }[]>,
    { deadline }: RequestContext,
  ): Promise<void> {
    let throughMs = this.#runtime.wallNowMs()
    // A session may have been started during the erasure, or by a server whose clock is ahead.
    for (const { startedAtMs } of await eraseSessions()) throughMs = Math.max(throughMs, startedAtMs)
    await this.#finishRemoval(id, this.#store.erase(id, msToNanos(throughMs), this.#nowNanos(), deadline))
  }

  read(ids: readonly string[], { deadline }: RequestContext): Promise<ReadonlyMap<string, PlayerState>> {
    return this.#store.read(ids, deadline)
  }

  best(limit: number, { deadline }: RequestContext): Promise<readonly RankedPlayer[]> {
    return this.#readBest(limit, deadline)
  }

  /** Like `best`, but calls share a read that is pending or began within the last second, even if it fails. */
  async cachedBest(limit: number, { deadline }: RequestContext): Promise<readonly RankedPlayer[]> {
    const nowMs = this.#runtime.monotonicNowMs()
    if (!this.#cachedTop || nowMs >= this.#cachedTop.untilMs) {
      // A caller who disconnects must not cancel the read for the others.
      deadline.throwIfExpired('reading the ranking')
      const players = deadline.shield(() => this.#readBest(MAX_BEST_PLAYERS, deadline))
      const top = { players, untilMs: Infinity }
      const setExpiry = () => {
        top.untilMs = nowMs + TOP_CACHE_MS
      }
      void players.then(setExpiry, setExpiry)
      this.#cachedTop = top
    }
    return (await this.#cachedTop.players).slice(0, limit)
  }

  listScores(cursor: string | undefined, { deadline }: RequestContext): Promise<ScorePage> {
    return this.#store.listScores(cursor, deadline)
  }

  readProtectedMetadata(id: string, { deadline }: RequestContext): Promise<string | undefined> {
    return this.#store.readProtectedMetadata(id, deadline)
  }

  writeProtectedMetadata(id: string, json: string | undefined, { deadline }: RequestContext): Promise<void> {
    return this.#store.writeProtectedMetadata(id, json, this.#nowNanos(), deadline)
  }

  /** Responses embed the metadata without parsing it, so one player's damaged metadata would spoil the whole list. */
  async #readBest(limit: number, deadline: Deadline): Promise<readonly RankedPlayer[]> {
    const players = await this.#store.best(limit, deadline)
    return players.filter(({ id, state }) => {
      if (hasValidMetadata(state)) return true
      this.#reportDiscard('record', { record: recordName('scores', id) })
      return false
    })
  }

  async #finishRemoval(id: string, removal: Promise<bigint | undefined>): Promise<void> {
    // A removal that fails may still have deleted the score.
    const timestamp = await removal.finally(() => {
      this.#cachedTop = undefined
    })
    if (timestamp === undefined) return
    for (const listener of this.#listeners) listener.playerRemoved(id, timestamp)
  }

  #nowNanos(): bigint {
    return msToNanos(this.#runtime.wallNowMs())
  }
}
