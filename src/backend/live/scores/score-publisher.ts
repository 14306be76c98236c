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
  readonly #watchersByPlayer: ExpiringMap<readonly string[]>
  readonly #floorsByServer: ExpiringMap<bigint>

  constructor(runtime: Runtime, send: SendEvent) {
    this.#send = send
    this.#recentScores = new ExpiringMap(runtime, RECENT_MS, MAX_RECENT_SCORES)
    this.#watchersByPlayer = new ExpiringMap(runtime, LEASE_MS, MAX_REGISTERED_PLAYERS)
    this.#floorsByServer = new ExpiringMap(runtime, LEASE_MS, MAX_KNOWN_SERVERS)
  }

  publish(id: string, state: PlayerState): void {
    // Concurrent writes can finish in any order.
    if (state.timestamp < (this.#recentScores.get(id)?.timestamp ?? 0n)) return
    this.#recentScores.set(id, state)

    const servers = new Set(this.#watchersByPlayer.get(id))
    for (const [server, floor] of this.#floorsByServer) if (state.score > floor) servers.add(server)
    this.#send([...servers], { type: 'score', id, state })
  }

  forget(id: string, throughTimestamp: bigint): void {
    const state = this.#recentScores.get(id)
    if (state && state.timestamp <= throughTimestamp) this.#recentScores.delete(id)
  }

  setWatchers(id: string, watchers: readonly string[]): void {
    const known = new Set(this.#watchersByPlayer.get(id))
    this.#watchersByPlayer.set(id, watchers)

    const state = this.#recentScores.get(id)
    if (!state) return
    const unaware = watchers.filter((server) => !known.has(server) && state.score <= this.#floorOf(server))
    this.#send(unaware, { type: 'score', id, state })
  }

  setFloor(server: string, floor: bigint | undefined): void {
    if (floor === undefined) return this.#floorsByServer.delete(server)

    const previous = this.#floorOf(server)
    this.#floorsByServer.set(server, floor)
    if (floor < previous) this.#sendRecent(server, (_id, score) => score > floor && score <= previous)
  }

  /** Sends the scores that a server missed while it was unknown or suspect. */
  catchUp(server: string): void {
    const floor = this.#floorOf(server)
    this.#sendRecent(
      server,
      (id, score) => score > floor || (this.#watchersByPlayer.get(id) ?? []).includes(server),
    )
  }

  sweep(): void {
    this.#recentScores.sweep()
    this.#watchersByPlayer.sweep()
    this.#floorsByServer.sweep()
  }

  #sendRecent(server: string, isNeeded: (id: string, score: bigint) => boolean): void {
    for (const [id, state] of this.#recentScores)
      if (isNeeded(id, state.score)) this.#send([server], { type: 'score', id, state })
  }

  #floorOf(server: string): bigint {
    return this.#floorsByServer.get(server) ?? MAX_SCORE
  }
}
