import { BoundedMap } from '../../../base/bounded-map.ts'
import type { Deadline, Runtime } from '../../../base/runtime-port.ts'
import { currentEpoch, type Match } from '../match.ts'
import type { MatchStore } from '../ports.ts'

/** An epoch has one entry for each Gamemesh server that received its heartbeats. */
const MAX_WRITERS = 1_000
/** The maximum number of reported matches that one server keeps a timer for. */
const MAX_TIMERS = 50_000

export interface GameServerLivenessDeps {
  readonly store: Pick<MatchStore, 'putEntry' | 'listEntries'>
  /** Returns the time since which this server has had uninterrupted access to the store, or Infinity if it has none. */
  readonly storeAvailableSinceMs: () => number
  readonly runtime: Runtime
}

/**
 * Stores the heartbeats of game servers, and measures how long a game server has been silent. No clocks are compared.
 * Each Gamemesh server overwrites only its own entry, because in a shared entry, a write from a server with a fast
 * clock would hide the later heartbeats.
 */
export class GameServerLiveness {
  readonly #deps: GameServerLivenessDeps
  readonly #timers = new BoundedMap<
    string,
    { readonly beats: string; readonly stateVersion: number; readonly sinceMs: number }
  >(MAX_TIMERS)
  #writerId: string | undefined
  #count = 0

  constructor(deps: GameServerLivenessDeps) {
    this.#deps = deps
  }

  record(match: Match, deadline: Deadline): Promise<void> {
    const { store, runtime } = this.#deps
    const entry = { key: (this.#writerId ??= runtime.newId()), value: String(++this.#count) }
    return store.putEntry('match_heartbeats', partition(match), entry, deadline)
  }

  /**
   * Returns how long this server has seen neither a new heartbeat nor a new save. The first call returns 0.
   * `match` must come from a read that began at `readAtMs`.
   */
  async silenceMs(match: Match, readAtMs: number, deadline: Deadline): Promise<number> {
    const { store, storeAvailableSinceMs, runtime } = this.#deps
    const key = partition(match)
    const entries = await store.listEntries('match_heartbeats', key, '', MAX_WRITERS, deadline)
    const beats = JSON.stringify(entries)
    const timer = this.#timers.get(key)
    const stateVersion = Math.max(match.stateVersion, timer?.stateVersion ?? 0)
    // While the store was unavailable, the game server could not prove that it was alive.
    if (timer?.beats === beats && timer.stateVersion === stateVersion)
      return readAtMs - Math.max(timer.sinceMs, storeAvailableSinceMs())
    this.#timers.setAsNewest(key, { beats, stateVersion, sinceMs: runtime.monotonicNowMs() })
    return 0
  }
}

function partition(match: Match): string {
  return `${match.matchId} ${currentEpoch(match)}`
}
