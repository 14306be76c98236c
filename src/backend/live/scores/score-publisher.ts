import type { Runtime } from '../../../base/runtime-port.ts'
import { MAX_SCORE, type PlayerState } from '../../players/player.ts'
import { MAX_KNOWN_SERVERS } from '../../regions/discovery/known-servers.ts'
import { ExpiringMap } from './expiring-map.ts'
import { LEASE_MS, MAX_REGISTERED_PLAYERS } from './registrations.ts'
import type { SendEvent } from './score-events.ts'

/** Long enough to cover a registration with retries, or the time that the mesh takes to suspect a dead home. */
const RECENT_MS = 10_000
const MAX_RECENT_SCORES = 20_000

/**
 * Sends the scores that this server writes to the servers that need them. A new watcher also gets the recent scores,
 * because they may have been written after its snapshot but before this server learned of the watcher.
 */
export class ScorePublisher {
  readonly #send: SendEvent
  readonly #recentScores: ExpiringMap<PlayerState>
  readonly #removalTimestamps: ExpiringMap<bigint>
  readonly #watchersByPlayer: ExpiringMap<readonly string[]>
  readonly #floorsByServer: ExpiringMap<bigint>

  constructor(runtime: Runtime, send: SendEvent) {
    this.#send = send
    this.#recentScores = new ExpiringMap(runtime, RECENT_MS, MAX_RECENT_SCORES)
    this.#removalTimestamps = new ExpiringMap(runtime, RECENT_MS, MAX_RECENT_SCORES)
    this.#watchersByPlayer = new ExpiringMap(runtime, LEASE_MS, MAX_REGISTERED_PLAYERS)
    this.#floorsByServer = new ExpiringMap(runtime, LEASE_MS, MAX_KNOWN_SERVERS)
  }

  publish(id: string, state: PlayerState): void {
    // Concurrent writes and removals can finish in any order.
    if (this.#isRemoved(id, state.timestamp)) return
    if (state.timestamp < (this.#recentScores.get(id)?.timestamp ?? 0n)) return
    this.#recentScores.set(id, state)

    const servers = new Set(this.#watchersByPlayer.get(id))
    for (const [server, floor] of this.#floorsByServer) if (state.score > floor) servers.add(server)
    this.#send([...servers], { type: 'score', id, state })
  }

  forget(id: string, throughTimestamp: bigint): void {
    if (!this.#isRemoved(id, throughTimestamp)) this.#removalTimestamps.set(id, throughTimestamp)

    const state = this.#recentScores.get(id)
    if (state && state.timestamp <= throughTimestamp) this.#recentScores.delete(id)
  }

  setWatchers(id: string, watchers: readonly string[]): void {
    const known = new Set(this.#watchersByPlayer.get(id))
    this.#watchersByPlayer.set(id, watchers)

    const state = this.#recentScores.get(id)
    if (!state) return
    const newWatchers = watchers.filter(
      (server) => !known.has(server) && state.score <= this.#floorOf(server),
    )
    this.#send(newWatchers, { type: 'score', id, state })
  }

  setFloor(server: string, floor: bigint | undefined): void {
    if (floor === undefined) return this.#floorsByServer.delete(server)

    const previous = this.#floorOf(server)
    this.#floorsByServer.set(server, floor)
    if (floor >= previous) return

    for (const [id, state] of this.#recentScores)
      if (state.score > floor && state.score <= previous) this.#send([server], { type: 'score', id, state })
  }

  /** Sends the scores that the servers missed while they were unknown or suspect. */
  catchUp(servers: ReadonlySet<string>): void {
    const floors = [...this.#floorsByServer].filter(([server]) => servers.has(server))

    for (const [id, state] of this.#recentScores) {
      const recipients = new Set(this.#watchersByPlayer.get(id)?.filter((server) => servers.has(server)))
      for (const [server, floor] of floors) if (state.score > floor) recipients.add(server)
      this.#send([...recipients], { type: 'score', id, state })
    }
  }

  sweep(): void {
    this.#recentScores.sweep()
    this.#removalTimestamps.sweep()
    this.#watchersByPlayer.sweep()
    this.#floorsByServer.sweep()
  }

  #isRemoved(id: string, timestamp: bigint): boolean {
    return timestamp <= (this.#removalTimestamps.get(id) ?? -1n)
  }

  #floorOf(server: string): bigint {
    return this.#floorsByServer.get(server) ?? MAX_SCORE
  }
}
