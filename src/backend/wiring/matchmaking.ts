import type { Logger } from '../../base/logger-port.ts'
import type { Runtime } from '../../base/runtime-port.ts'
import type { BackgroundTracer } from '../../base/tracer-port.ts'
import type { ChangePublisher } from '../live/change-events.ts'
import { FollowedTickets, type TicketPosition } from '../live/followed-tickets.ts'
import { MatchRows } from '../matches/match-rows.ts'
import { MatchService } from '../matches/match-service.ts'
import { MatchStarter } from '../matches/match-starter.ts'
import type { Match } from '../matches/match.ts'
import { Matchmaker, type MatchmakerDeps } from '../matches/matchmaker.ts'
import { OfferSender, parseOffers, queuesDigest, selectMatcher } from '../matches/offers.ts'
import type { Allocator, MatchListener, MatchMetrics, MatchStore } from '../matches/ports.ts'
import { QueueMonitor } from '../matches/queue-monitor.ts'
import { mergeReports, type QueueOverview, type QueueReport } from '../matches/queue-report.ts'
import type { Queues } from '../matches/queue.ts'
import { TicketService } from '../matches/ticket-service.ts'
import type { KnownServers } from '../regions/discovery/known-servers.ts'
import type { ServerDiscovery } from '../regions/discovery/server-discovery.ts'

/** The parts of matchmaking that differ between production and the simulation. */
export interface MatchmakingPorts {
  /** Empty if MATCH_QUEUES is not set. */
  readonly queues: Queues
  readonly store: MatchStore
  readonly allocator: Allocator
  readonly metrics?: MatchMetrics | undefined
  readonly tracer?: BackgroundTracer | undefined
}

export interface MatchmakingDeps extends MatchmakingPorts {
  readonly region: string
  readonly storeLimit: MatchmakerDeps['storeLimit']
  readonly runtime: Runtime
  readonly log: Logger
}

/** The parts of the cluster feature that matchmaking needs. */
export interface MatchmakingCluster {
  readonly servers: Pick<KnownServers, 'list'>
  readonly discovery: Pick<ServerDiscovery, 'members' | 'send' | 'queryQueues'>
  readonly publisher: Pick<ChangePublisher, 'ticketChanged'>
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
  { servers, discovery, publisher }: MatchmakingCluster,
) {
  const { queues, store, storeLimit, allocator, metrics, tracer, runtime, log } = deps
  const isEnabled = queues.size > 0
  const digest = queuesDigest(queues)

  const monitor = new QueueMonitor({
    queues,
    waiting: (queue) => matchmaker.waiting(queue),
    metrics,
    runtime,
  })
  const listener = matchListener(monitor, (userId, position, match) => {
    followedTickets.changed(userId, position, match)
    publisher.ticketChanged(userId, position)
  })
  const rows = new MatchRows({ store, listener, runtime })
  const regions = () => availableRegions(servers, deps.region)
  const starter = new MatchStarter({ queues, rows, allocator, regions, metrics, tracer, runtime, log })
  const matchmaker: Matchmaker = new Matchmaker({ queues, starter, storeLimit, metrics, runtime })
  const { offers, receiveOffers } = exchangeOffers(deps, discovery, matchmaker, digest)
  const tickets: TicketService = new TicketService({
    queues,
    rows,
    starter,
    leases: {
      checkCapacity: (userId) => followedTickets.checkCapacity(userId),
      renew: (state) => isEnabled && followedTickets.renew(state),
    },
    runtime,
  })
  const followedTickets = new FollowedTickets({ tickets, offers, runtime, log })
  const matches = new MatchService({ rows, store, starter, runtime })
  const queueReport = (): QueueReport => ({ ...monitor.report(), digest })

  return {
    appDeps: { queues, queueOverview: sharedOverview(discovery, queueReport), tickets, matches },
    followedTickets: isEnabled ? followedTickets : undefined,
    descriptor: isEnabled ? { queuesDigest: digest } : {},
    receiveOffers,
    queueReport,
    start(): void {
      if (!isEnabled) return
      followedTickets.start()
      matchmaker.start()
    },
    async stop(): Promise<void> {
      followedTickets.stop()
      await matchmaker.stop()
      await starter.stop()
    },
  }
}

/** Counts each change, and calls `notify` for each player who can see it. */
function matchListener(
  monitor: QueueMonitor,
  notify: (userId: string, position: TicketPosition, match?: Match) => void,
): MatchListener {
  return {
    ticketChanged(ticket) {
      monitor.ticketChanged(ticket)
      notify(ticket.userId, [ticket.version, 0])
    },
    matchChanged(match, previous) {
      monitor.matchChanged(match, previous)
      if (isSave(match, previous)) return
      for (const { userId, ticketVersion } of match.teams.flat())
        notify(userId, [ticketVersion, match.version], match)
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
    if (changes[0]) metrics?.offersTransferred(changes[0].offer.request.queue, 'received')
    for (const change of changes) matchmaker.receive(change)
  }
  const offers = new OfferSender(runtime, (queue, json) => {
    metrics?.offersTransferred(queue, 'sent')
    const matcher = selectMatcher(queue, digest, mesh.members())
    if (matcher && !matcher.isSelf) mesh.send(matcher.name, json)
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
 * Returns true if the change is a state update by a game server. Players cannot see that state, so the update needs no
 * change event.
 */
function isSave(match: Match, previous: Match | undefined): boolean {
  return match.hosting !== undefined && previous !== undefined && match.stateVersion !== previous.stateVersion
}

/** Falls back to this server's region, so that a main server can host matches when there are no regional servers. */
function availableRegions(servers: MatchmakingCluster['servers'], region: string): string[] {
  const available = servers
    .list()
    .filter((server) => server.liveness === 'available' && server.isAuthenticated && !server.draining)
  return available.length > 0 ? [...new Set(available.map((server) => server.region))] : [region]
}
