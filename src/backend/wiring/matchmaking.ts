import type { Logger } from '../../base/logger-port.ts'
import type { Runtime } from '../../base/runtime-port.ts'
import type { BackgroundTracer } from '../../base/tracer-port.ts'
import type { ChangePublisher } from '../live/change-events.ts'
import { parseMatchMessage } from '../matches/routing/match-message.ts'
import { MatchRouter } from '../matches/routing/match-router.ts'
import { FollowedTickets } from '../live/tickets/followed-tickets.ts'
import { memberChange } from '../matches/routing/ticket-position.ts'
import { BackgroundTasks } from '../matches/background-tasks.ts'
import { MatchClock } from '../matches/rules/match-clock.ts'
import { OutageMonitor } from '../regions/outages/outage-monitor.ts'
import { PeerMonitor } from '../regions/outages/peer-monitor.ts'
import { FailedStarts } from '../matches/failed-starts.ts'
import { GameServers } from '../matches/hosting/game-servers.ts'
import { Heartbeats } from '../matches/hosting/heartbeats.ts'
import { RematchNotifier } from '../matches/lobbies/rematch-notifier.ts'
import { MatchRows } from '../matches/match-rows.ts'
import { MatchService } from '../matches/match-service.ts'
import type { Match } from '../matches/match.ts'
import type { Allocator, MatchListener, MatchStore, WebhookClient } from '../matches/ports.ts'
import { ReminderSweep } from '../matches/reminders/reminder-sweep.ts'
import { ReminderWriter } from '../matches/reminders/reminder-writer.ts'
import { TimerReminders } from '../matches/reminders/timer-reminders.ts'
import { RulesEngine } from '../matches/rules/rules-engine.ts'
import { SpectatorCache } from '../matches/spectators/spectator-cache.ts'
import { SpectatorViews } from '../matches/spectators/spectator-views.ts'
import { ResultReminders } from '../matches/webhooks/result-reminders.ts'
import { ResultSender } from '../matches/webhooks/result-sender.ts'
import { WriteArbiter } from '../matches/writes/write-arbiter.ts'
import { LobbyService } from '../matchmaking/lobby-service.ts'
import { MatchStarter } from '../matchmaking/match-starter.ts'
import { Matchmaker } from '../matchmaking/matchmaker.ts'
import { OfferSender, parseOffers, queueOf, queuesDigest, selectMatcher } from '../matchmaking/offers.ts'
import type { MatchmakingMetrics, TicketListener } from '../matchmaking/ports.ts'
import { QueueMonitor } from '../matchmaking/queue-monitor.ts'
import { mergeReports, type QueueOverview, type QueueReport } from '../matchmaking/queue-report.ts'
import type { Queues } from '../matchmaking/queue.ts'
import { TicketRows } from '../matchmaking/ticket-rows.ts'
import {
  type TicketGuard,
  type TicketLeases,
  TicketService,
  type TicketServiceDeps,
} from '../matchmaking/ticket-service.ts'
import type { KnownServers } from '../regions/discovery/known-servers.ts'
import type { ServerDiscovery } from '../regions/discovery/server-discovery.ts'
import type { RegionHealth } from '../regions/failover/region-health.ts'
import { serializeForSpectators } from '../schemas/spectator.ts'
import type { StoreLimit } from '../storage/store-limit.ts'

/** The parts of matchmaking that differ between production and the simulation. */
export interface MatchmakingPorts {
  /** Empty if MATCH_QUEUES is not set. */
  readonly queues: Queues
  readonly store: MatchStore
  readonly allocator: Allocator
  readonly webhooks: WebhookClient
  /** The cluster-wide key for the second signature of server tokens, and for the match IDs of lobbies. */
  readonly tokenKey: string
  readonly guardTicket?: TicketGuard | undefined
  readonly metrics?: MatchmakingMetrics | undefined
  readonly tracer?: BackgroundTracer | undefined
}

export interface MatchmakingDeps extends MatchmakingPorts {
  readonly region: string
  readonly storeLimit: Pick<StoreLimit, 'current' | 'lastHighShedAtMs'>
  readonly findRegion: TicketServiceDeps['findRegion']
  readonly runtime: Runtime
  readonly log: Logger
}

/** The parts of the cluster feature that matchmaking needs. */
export interface MatchmakingCluster {
  readonly servers: Pick<KnownServers, 'list'>
  readonly regionHealth: Pick<RegionHealth, 'storeAvailableSinceMs'>
  readonly discovery: Pick<
    ServerDiscovery,
    'runId' | 'peerName' | 'members' | 'isPartitioned' | 'canPeerUseStore' | 'send' | 'queryQueues'
  >
  readonly publisher: Pick<ChangePublisher, 'ticketChanged' | 'writeDelayed'>
}

export type MatchmakingFeature = ReturnType<typeof composeMatchmaking>

/**
 * Creates the matchmaking services. If no queues are configured, no background work runs, but erasing a user still
 * deletes the user's ticket.
 *
 * Some callbacks refer to services that are created later, because the services form a cycle: a change to a ticket
 * leads to an offer, and the matcher that receives the offer changes the ticket.
 */
export function composeMatchmaking(
  deps: MatchmakingDeps,
  { servers, regionHealth, discovery, publisher }: MatchmakingCluster,
) {
  const { queues, store, storeLimit, metrics, runtime, log } = deps
  const isEnabled = queues.size > 0
  const digest = queuesDigest(queues)

  const monitor = new QueueMonitor({ ...deps, waiting: (queue) => matchmaker.waiting(queue) })
  const peers = new PeerMonitor({ discovery, runtime })
  const router = new MatchRouter({ discovery, peers, publisher, runtime })
  const listener: MatchListener & TicketListener = {
    ticketChanged(ticket) {
      monitor.ticketChanged(ticket)
      followedTickets.changed(ticket.userId, [ticket.version, 0])
      // A socket on this server may be dead, so it does not show where the player is.
      publisher.ticketChanged(ticket.userId, [ticket.version, 0])
    },
    matchChanged(match, previous) {
      // A rematch offer has its own notifications, and must not resend the webhook.
      if (previous?.status === 'ended') return
      monitor.matchChanged(match, previous)
      rematches.matchChanged(match, previous)
      sender.matchChanged(match)
      if (isSave(match, previous)) return
      router.publish(match, previous)
      followedTickets.matchChanged(match)
      followedTickets.remindUnlessFollowed(match)
    },
    matchMayHaveChanged(match, previous) {
      timerReminders.add(match)
      if (isSave(match, previous) || !router.requestRead(match, previous)) return
      for (const member of match.members) followedTickets.changed(...memberChange(match, member))
    },
  }
  const spectatorViews = new SpectatorViews({ queues, metrics, runtime, log })
  const outageMonitor = new OutageMonitor({
    store,
    isPartitioned: () => discovery.isPartitioned(),
    canPeerUseStore: () => discovery.canPeerUseStore(),
    rulesBusyMs: () => rules.busyMs + spectatorViews.busyMs,
    runtime,
    log,
  })
  const clock = new MatchClock(outageMonitor, peers, runtime)
  const rules: RulesEngine = new RulesEngine({ queues, clock, metrics, runtime, log })
  const viewer = { state: rules.view, clock, runtime }
  const spectators = new SpectatorCache(
    { store, views: spectatorViews, serialize: serializeForSpectators, clock, outageMonitor, runtime },
    queues,
  )
  const writeArbiter = new WriteArbiter(runtime, (notice) => publisher.writeDelayed(notice))
  const rows = new MatchRows({ store, listener, rules, clock, writeArbiter, runtime })
  const ticketRows = new TicketRows(store, listener)
  const tasks = new BackgroundTasks(runtime, log, deps.tracer)
  const regions = () => availableRegions(servers, deps.region)
  const failedStarts = new FailedStarts(runtime)
  const gameServers = new GameServers({ ...deps, rows, failedStarts, tasks, regions })
  const starter = new MatchStarter({
    rows,
    ticketRows,
    gameServers,
    rules,
    failedStarts,
    tasks,
    metrics,
    runtime,
  })
  const matchmaker: Matchmaker = new Matchmaker({ ...deps, starter, gameServers, failedStarts, regions })
  const lobbies = new LobbyService({ ...deps, rows, ticketRows, starter, gameServers, rules })
  const rematches: RematchNotifier = new RematchNotifier({
    rows,
    tasks,
    broadcast(match, member) {
      followedTickets.changed(...memberChange(match, member))
      publisher.ticketChanged(...memberChange(match, member))
    },
  })
  const { offers, receiveOffers } = exchangeOffers(deps, discovery, matchmaker, digest)
  const leases: TicketLeases = {
    checkCapacity: (userId) => followedTickets.checkCapacity(userId),
    renew: (state) => isEnabled && followedTickets.renew(state),
  }
  const runIdIfConnected = (userId: string): string | undefined =>
    followedTickets.hasFeed(userId) ? discovery.runId : undefined
  const tickets = new TicketService({
    ...deps,
    rows,
    ticketRows,
    gameServers,
    lobbies,
    rematches,
    rules,
    leases,
    runIdIfConnected,
  })
  const reminderWriter = new ReminderWriter({ store, tasks, runtime, log })
  const timerReminders = new TimerReminders({
    discovery,
    queues,
    rows,
    writer: reminderWriter,
    clock,
    peers,
    tasks,
    runtime,
  })
  const followedTickets = new FollowedTickets({
    presence: {
      runId: discovery.runId,
      queues,
      rows,
      tickets,
      rules,
      clock,
      peers,
      outageMonitor,
      tasks,
      runtime,
    },
    tickets,
    timerReminders,
    router,
    offers,
    viewer,
    outageMonitor,
    runtime,
    log,
  })
  const storeAvailableSinceMs = () =>
    Math.max(regionHealth.storeAvailableSinceMs, storeLimit.lastHighShedAtMs)
  const heartbeats = new Heartbeats({ store, storeAvailableSinceMs, runtime })
  const followedMatch = (userId: string) => followedTickets.followedMatch(userId)
  const matches = new MatchService({ queues, rows, followedMatch, gameServers, heartbeats, rules, runtime })
  const sender: ResultSender = new ResultSender({ ...deps, rows, tasks })
  const isAssigned = (shard: string) => selectMatcher(shard, digest, discovery.members())?.isSelf ?? true
  const resultReminders = new ResultReminders({ queues, store, rows, sender, tasks, runtime })
  const sweeps = [resultReminders, timerReminders].map(
    (handler) => new ReminderSweep({ handler, store, isAssigned, tasks, runtime }),
  )
  const queueReport = (): QueueReport => ({ ...monitor.report(), digest })

  return {
    appDeps: {
      queues,
      queueOverview: sharedOverview(discovery, queueReport),
      tickets,
      matches,
      lobbies,
      spectators,
      viewer,
      tokenKey: deps.tokenKey,
    },
    followedTickets: isEnabled ? followedTickets : undefined,
    descriptor: isEnabled ? { queuesDigest: digest } : {},
    outageMonitor,
    peerMonitor: isEnabled ? peers : undefined,
    writeArbiter,
    receiveOffers,
    receiveMatches: (json: string): void => {
      const { rows: received, versions } = parseMatchMessage(json)
      for (const match of received) followedTickets.matchChanged(match)
      for (const change of versions) followedTickets.changed(...change)
    },
    queueReport,
    start(): void {
      if (!isEnabled) return
      outageMonitor.start()
      followedTickets.start()
      matchmaker.start()
      reminderWriter.start()
      for (const sweep of sweeps) sweep.start()
    },
    async stop(): Promise<void> {
      outageMonitor.stop()
      followedTickets.stop()
      await matchmaker.stop()
      await tasks.stop()
    },
    /** Leaves the timers of this server's matches to the sweep. Call it after `stop`. */
    async handOverTimers(): Promise<void> {
      for (const match of followedTickets.matches()) timerReminders.add(match)
      await reminderWriter.stop()
    },
  }
}

/** Sends each offer to its queue's matcher, which can be this server. */
function exchangeOffers(
  { metrics, runtime }: MatchmakingDeps,
  mesh: MatchmakingCluster['discovery'],
  matchmaker: Matchmaker,
  digest: string,
) {
  const receiveOffers = (json: string) => {
    const changes = parseOffers(json)
    if (changes[0]) metrics?.offersTransferred(queueOf(changes[0].offer), 'received')
    for (const change of changes) matchmaker.receive(change)
  }
  const offers = new OfferSender(runtime, (queue, json) => {
    metrics?.offersTransferred(queue, 'sent')
    const matcher = selectMatcher(queue, digest, mesh.members())
    if (matcher && !matcher.isSelf) void mesh.send(matcher.name, 'offers', json)
    else receiveOffers(json)
  })
  return { offers, receiveOffers }
}

/**
 * Concurrent overview requests share one mesh query. The mesh limits the number of queries in flight, and matchmaking
 * offers count toward that limit. Without sharing, many overview requests could block matchmaking.
 */
function sharedOverview(mesh: MatchmakingCluster['discovery'], ownReport: () => QueueReport) {
  let pending: Promise<QueueOverview> | undefined
  return () =>
    (pending ??= mesh
      .queryQueues()
      .then((responses) => mergeReports(ownReport(), responses, mesh.members()))
      .finally(() => (pending = undefined)))
}

/**
 * Returns true if the change is only a state update by a game server. Players cannot see that state, so the update needs no
 * change event.
 */
function isSave(match: Match, previous: Match | undefined): boolean {
  if (!match.hosting || !previous || match.stateVersion === previous.stateVersion) return false
  // The save's batch can contain other changes.
  return (['status', 'members', 'rosterVersion', 'backfill'] as const).every(
    (field) => match[field] === previous[field],
  )
}

/** Falls back to this server's region, so that a main server can host matches when there are no regional servers. */
function availableRegions(servers: MatchmakingCluster['servers'], region: string): string[] {
  const available = servers
    .list()
    .filter((server) => server.liveness === 'available' && server.isAuthenticated && !server.draining)
  return available.length > 0 ? [...new Set(available.map((server) => server.region))] : [region]
}
