import type { RequestContext } from '../../base/request-context.ts'
import type { Runtime } from '../../base/runtime-port.ts'
import { msToNanos } from '../../mesh/crdt/hlc.ts'
import type { PlayerState, RankedPlayer } from './player.ts'
import type { PlayerStore, PlayerWrite, WriteResult } from './player-store.ts'

/** Reads and writes players' scores and metadata. */
export class PlayerService {
  readonly #store: PlayerStore
  readonly #runtime: Runtime
  readonly #onWritten: (id: string, state: PlayerState) => void

  constructor(store: PlayerStore, runtime: Runtime, onWritten: (id: string, state: PlayerState) => void) {
    this.#store = store
    this.#runtime = runtime
    this.#onWritten = onWritten
  }

  async write(id: string, write: PlayerWrite, { deadline }: RequestContext): Promise<WriteResult> {
    const state = await this.#store.write(id, write, msToNanos(this.#runtime.wallNowMs()), deadline)
    this.#onWritten(id, state)
    return state
  }

  read(ids: readonly string[], { deadline }: RequestContext): Promise<ReadonlyMap<string, PlayerState>> {
    return this.#store.read(ids, deadline)
  }

  best(limit: number, { deadline }: RequestContext): Promise<readonly RankedPlayer[]> {
    return this.#store.best(limit, deadline)
  }
}
