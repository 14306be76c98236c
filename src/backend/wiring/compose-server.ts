import { EventEmitter } from 'node:events'
import type { AppDeps } from '../app.ts'
import { PlayerService } from '../players/player-service.ts'
import { composeApi } from './api.ts'
import { composeAuth } from './auth.ts'
import { composeCluster } from './cluster.ts'
import { composeConsole } from './console.ts'
import type { ComposeDeps } from './deps.ts'
import type { ServerEvents } from './events.ts'
import { limitStores } from './limited-stores.ts'
import { composeLiveFeeds } from './live.ts'
import { composeMatchmaking } from './matchmaking.ts'
import { meshParticipant } from './mesh.ts'
import { composeRequests } from './requests.ts'
import { composeRole } from './roles.ts'
import { composeSessions } from './sessions.ts'

export interface ComposedServer {
  readonly appDeps: AppDeps
  /** Reads what the server must know before its first request. */
  prepare(): Promise<void>
  /** Starts the background work: session counts, the expiry sweep, server discovery and heartbeats. */
  start(): void
  /**
   * Finishes the waiting moves, for up to SHUTDOWN_TIMEOUT_SECONDS, and stops the background work. A regional server
   * also notifies the main server that it is shutting down. Calls `stopListening` once the WebSockets are closed.
   */
  stop(stopListening?: () => void): Promise<void>
}

/** Builds a main or regional server. Production and the simulation both call this function. */
export function composeServer(unlimitedDeps: ComposeDeps): ComposedServer {
  const deps = limitStores(unlimitedDeps)
  const { config, storeLimit, load, loadShedder, health, reportDiscard, runtime, log } = deps
  const events: ServerEvents = new EventEmitter()
  const auth = composeAuth(deps)
  const cluster = composeCluster(deps, events)
  const sessions = composeSessions(deps, events, cluster)
  const role = composeRole(deps, cluster, sessions)
  const players = new PlayerService(deps.players, runtime, [cluster.playerPublisher], reportDiscard)
  const findRegion = sessions.service.findRegion.bind(sessions.service)
  const matchmaking = composeMatchmaking(
    {
      ...deps.matchmaking,
      region: config.region,
      storeLimit,
      load,
      loadShedder,
      health,
      findRegion,
      reportDiscard,
      runtime,
      log,
    },
    cluster,
  )
  const requests = composeRequests(deps, events, cluster, matchmaking)
  const core = { auth, cluster, sessions, role, players, matchmaking, requests }
  const feeds = composeLiveFeeds(deps, events, core)
  const webConsole = composeConsole(deps, events, auth, cluster, sessions, matchmaking, feeds)
  const features = { ...core, feeds, webConsole }

  deps.metrics.observe({
    activeSessions: () => sessions.activeCount.current.activeSessions,
    liveFeeds: () => feeds.size,
    feedsByClient: () => feeds.countByClient(),
    storeLimit,
    load,
    discovery: cluster.discovery,
    health,
    regionAvailability: () => cluster.regionHealth.availabilityByRegion(),
    ...role.gauges,
  })

  const jobs = [...sessions.jobs, matchmaking, ...role.jobs]
  const sockets = [feeds, webConsole]
  return {
    appDeps: composeApi(deps, features),
    async prepare() {
      await cluster.prepare()
      await matchmaking.matches.prepare()
    },
    start() {
      cluster.start(meshParticipant(deps, events, features))
      cluster.scoreRouter.start(feeds.players)
      for (const service of [...jobs, ...sockets]) service.start()
    },
    async stop(stopListening) {
      // Ann's move arrived in time, and is still waiting when her turn ends. If it were dropped, her client would send
      // it again, but too late. The server finishes it while it still has her socket and the mesh.
      const deadline = runtime.deadline(config.shutdownTimeoutMs)
      await requests.movesInFlight.waitForPending(deadline)

      cluster.scoreRouter.stop()
      // Leave the mesh before closing the WebSockets, so that disconnected clients are not directed back here.
      await Promise.all([cluster, ...jobs].map((service) => service.stop()))
      await Promise.all(sockets.map((service) => service.stop()))
      // Ann can no longer see her match. Over HTTP, Bob could still move, and later fire her timer with any request.
      stopListening?.()
      // More moves may have arrived until the sockets closed.
      await requests.movesInFlight.waitForPending(deadline)
      deadline.dispose()
      cluster.outageMonitor.stop()

      // This comes last, so that no player waits for it before reconnecting.
      await matchmaking.matches.handOverTimers()
    },
  }
}
