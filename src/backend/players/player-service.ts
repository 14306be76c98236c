import type { RequestContext } from '../../base/request-context.ts'
import type { Runtime } from '../../base/runtime-port.ts'
import { msToNanos } from '../../mesh/crdt/hlc.ts'
import type { PlayerState, RankedPlayer } from './player.ts'
import type { PlayerRecord, PlayerStore, PlayerWrite, WriteResult, SessionRef } from './player-store.ts'

export interface PlayerListener {
  playerChanged(id: string, state: PlayerState): void
  /** The player's states up to `timestamp` no longer exist. */
  playerRemoved(id: string, timestamp: bigint): void
}

/** Reads, writes and removes players' scores and metadata. */
export class PlayerService {
  readonly #store: PlayerStore
  readonly #runtime: Runtime
  readonly #listeners: () => readonly PlayerListener[]

  /** `listeners` is a function because the live feeds both depend on this service and listen to it. */
  constructor(store: PlayerStore, runtime: Runtime, listeners: () => readonly PlayerListener[]) {
    this.#store = store
    this.#runtime = runtime
    this.#listeners = listeners
  }

  async write(id: string, write: PlayerWrite, { deadline }: RequestContext): Promise<WriteResult> {
    const state = await this.#store.write(id, write, msToNanos(this.#runtime.wallNowMs()), deadline)
    for (const listener of this.#listeners()) listener.playerChanged(id, state)
    return state
  }

  /**
   * Deletes the player's score, metadata and ranking entries. Safe to retry. `endedSessions` can
   * never write again, so a socket that has not yet learned of its session's end cannot restore the player.
   */
  async remove(
    id: string,
    context: RequestContext,
    endedSessions: readonly SessionRef[] = [],
  ): Promise<void> {
    const nowNanos = msToNanos(this.#runtime.wallNowMs())
    const timestamp = await this.#store.remove(id, endedSessions, nowNanos, context.deadline)
    if (timestamp !== undefined)
      for (const listener of this.#listeners()) listener.playerRemoved(id, timestamp)
  }

  read(ids: readonly string[], { deadline }: RequestContext): Promise<ReadonlyMap<string, PlayerRecord>> {
    return this.#store.read(ids, deadline)
  }

  best(limit: number, { deadline }: RequestContext): Promise<readonly RankedPlayer[]> {
    return this.#store.best(limit, deadline)
  }
}
