import type { ReportDiscard } from '../../../base/discards.ts'
import { every } from '../../../base/runtime-port.ts'
import { HashRing } from '../../../mesh/membership/hash-ring.ts'
import type { PlayerListener } from '../../players/player-service.ts'
import type { PlayerState } from '../../players/player.ts'
import type { ServerDiscovery } from '../../regions/discovery/server-discovery.ts'
import { PlayerDirectory } from './player-directory.ts'
import { Registrations, RENEWAL_INTERVAL_MS } from './registrations.ts'
import { parseScoreMessage, type ScoreEvent } from './score-events.ts'
import { ScoreOutbox, type ScoreOutboxDeps } from './score-outbox.ts'
import { ScorePublisher } from './score-publisher.ts'

const TICK_MS = 250
/** A rebuild rehashes every registered player, so membership changes in quick succession share one. */
const MIN_REBUILD_INTERVAL_MS = 2_000
/** Unused registrations are removed only this often, so a client that toggles a watch causes almost no messages. */
const SWEEP_INTERVAL_MS = 10_000
/** A server stays registered as a player's writer for this long after the last write. */
const WRITER_IDLE_MS = 60_000
/** A home does little work, so the ring need not be well balanced. */
const POINTS_PER_SERVER = 32

export interface ScoreRouterDeps extends ScoreOutboxDeps {
  readonly discovery: Pick<ServerDiscovery, 'runId' | 'peerRunIds' | 'peerName' | 'send'>
  /** Called with each score from another server. */
  readonly onScore: PlayerListener['playerChanged']
  readonly reportDiscard: ReportDiscard
}

/** The scores that this server's feeds need. */
export interface ScoreInterest {
  isWatched(id: string): boolean
  /** The players that feeds watch by ID. */
  readonly watchedIds: readonly string[]
  /** If set, the feeds also need every score above this one. */
  readonly floor: bigint | undefined
}

/**
 * Routes each score to the servers that need it. A hash of the player's ID selects one server as the player's home.
 * Writers and watchers register there, and the home sends the list of watchers to the writers. Scores then go straight
 * from writer to watcher. Servers are identified by run ID, so a restarted server counts as a new one.
 */
export class ScoreRouter implements PlayerListener {
  readonly #deps: ScoreRouterDeps
  readonly #stop = new AbortController()
  readonly #outbox: ScoreOutbox
  readonly #publisher: ScorePublisher
  readonly #directory: PlayerDirectory
  readonly #written: Registrations
  readonly #watched: Registrations
  #peers = new Set<string>()
  #homes = new HashRing()
  #isRingStale = false
  #nextRebuildAtMs = -Infinity
  #floor: bigint | undefined
  #renewFloorAtMs = Infinity

  constructor(deps: ScoreRouterDeps) {
    const { metrics, runtime } = deps
    const send = this.#send.bind(this)
    const homeOf = (id: string) => this.#homes.nodeOf(id)

    this.#deps = deps
    this.#outbox = new ScoreOutbox(deps, this.#stop.signal)
    this.#publisher = new ScorePublisher(runtime, this.#sendToLivePeers.bind(this))
    this.#directory = new PlayerDirectory({ send, metrics, runtime })
    this.#written = new Registrations('writer', { homeOf, send, metrics, runtime })
    this.#watched = new Registrations('watcher', { homeOf, send, metrics, runtime })
  }

  start(interest: ScoreInterest): void {
    const { runtime } = this.#deps
    void every(runtime, this.#stop.signal, () => this.#tick(), TICK_MS)
    void every(runtime, this.#stop.signal, () => this.#renewOrExpire(interest), SWEEP_INTERVAL_MS)
  }

  stop(): void {
    this.#stop.abort()
  }

  /** Call this for the scores that this server writes. */
  playerChanged(id: string, state: PlayerState): void {
    this.#publisher.publish(id, state)
    this.#written.add(id)
  }

  /** Call this for removals on any server, so that a new watcher does not get a removed score. */
  playerRemoved(id: string, timestamp: bigint): void {
    this.#publisher.forget(id, timestamp)
  }

  /** Requests the players' scores, until shortly after the players stop being watched. */
  watch(ids: Iterable<string>): void {
    for (const id of ids) this.#watched.add(id)
  }

  /** Requests every score above `floor`. Only `#renewOrExpire` raises the floor. */
  watchAbove(floor: bigint): void {
    if (this.#floor === undefined || floor < this.#floor) this.#announceFloor(floor)
  }

  receive(json: string): void {
    const { from, events } = parseScoreMessage(json, this.#deps.reportDiscard)
    for (const event of events) this.#handle(from, event)
  }

  #handle(from: string, event: ScoreEvent): void {
    switch (event.type) {
      case 'score':
        return this.#deps.onScore(event.id, event.state)
      case 'floor':
        return this.#publisher.setFloor(from, event.score)
      case 'route':
        // A former home has an outdated list.
        if (from === this.#homes.nodeOf(event.id)) this.#publisher.setWatchers(event.id, event.watchers)
        return
      default:
        if (event.hasStopped) this.#directory.unregister(event.type, event.id, from)
        else this.#directory.register(event.type, event.id, from)
    }
  }

  #tick(): void {
    this.#publisher.sweep()
    this.#updatePeers()
    if (this.#isRingStale && this.#deps.runtime.monotonicNowMs() >= this.#nextRebuildAtMs) this.#rebuildRing()
  }

  #updatePeers(): void {
    const { peerRunIds } = this.#deps.discovery
    const newPeers = peerRunIds.filter((peer) => !this.#peers.has(peer))
    if (newPeers.length === 0 && peerRunIds.length === this.#peers.size) return

    this.#peers = new Set(peerRunIds)
    this.#isRingStale = true
    if (newPeers.length === 0) return

    if (this.#floor !== undefined) this.#send(newPeers, { type: 'floor', score: this.#floor })
    this.#publisher.catchUp(new Set(newPeers))
  }

  #rebuildRing(): void {
    const { discovery, runtime } = this.#deps
    this.#isRingStale = false
    this.#nextRebuildAtMs = runtime.monotonicNowMs() + MIN_REBUILD_INTERVAL_MS

    const servers = this.#peers.size > 0 ? [discovery.runId, ...this.#peers] : []
    this.#homes = new HashRing(servers, POINTS_PER_SERVER)
    this.#watched.moveToNewHomes()
    this.#written.moveToNewHomes()
  }

  #renewOrExpire(interest: ScoreInterest): void {
    this.#directory.sweep()
    this.#watched.renewOrExpire((id) => interest.isWatched(id))
    this.#written.renewOrExpire((_id, idleMs) => idleMs < WRITER_IDLE_MS)
    // Retry the watches that were rejected while the registrations were full.
    this.watch(interest.watchedIds)

    const isRenewalDue = this.#deps.runtime.monotonicNowMs() >= this.#renewFloorAtMs
    if (interest.floor !== this.#floor || isRenewalDue) this.#announceFloor(interest.floor)
  }

  #announceFloor(floor: bigint | undefined): void {
    this.#floor = floor
    this.#renewFloorAtMs =
      floor === undefined ? Infinity : this.#deps.runtime.monotonicNowMs() + RENEWAL_INTERVAL_MS
    this.#send([...this.#peers], { type: 'floor', score: floor })
  }

  #send(servers: readonly string[], event: ScoreEvent): void {
    const { runId } = this.#deps.discovery
    const peers = servers.filter((server) => server !== runId)
    this.#outbox.send(peers, event)
    if (servers.includes(runId)) this.#handle(runId, event)
  }

  /** A dead server stays in routes until its registrations expire. */
  #sendToLivePeers(servers: readonly string[], event: ScoreEvent): void {
    const peers = servers.filter((server) => this.#peers.has(server))
    this.#outbox.send(peers, event)
  }
}
