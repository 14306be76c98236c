import { type ChangeListener, dispatchChanges } from '../live/change-events.ts'
import type { MessageTopic } from '../regions/discovery/mesh-port.ts'
import type { MeshParticipant } from '../regions/discovery/server-discovery.ts'
import { describeServer } from './describe-server.ts'
import type { ServerEvents } from './events.ts'
import type { Features } from './features.ts'
import type { LimitedDeps } from './limited-stores.ts'

/** Returns what this server publishes to the mesh, and how it handles the other servers' messages. */
export function meshParticipant(
  { config, version, health, isStopping, reportDiscard }: LimitedDeps,
  events: ServerEvents,
  { cluster, sessions, role, matchmaking, feeds, webConsole }: Features,
): MeshParticipant {
  const receivers: Record<MessageTopic, (json: string) => void> = {
    matches: matchmaking.matches.receive,
    offers: matchmaking.receiveOffers,
    scores: (json) => cluster.scoreRouter.receive(json),
    chat: (json) => matchmaking.appDeps.chat.receive(json),
    // The acknowledgment is the response.
    ping: () => {},
  }
  const changes: ChangeListener = {
    sessionChanged: (...change) => feeds.sessions.changed(...change),
    ticketChanged: (...change) => matchmaking.followedTickets?.changed(...change),
    matchChanged: (...change) => matchmaking.matches.watchers.changed(...change),
    writeDelayed: (notice) => matchmaking.matches.writeArbiter.receive(notice),
    sessionsRelocated: (...change) => events.emit('sessionsRelocated', ...change),
    playerRemoved: (...change) => events.emit('playerRemoved', ...change),
  }
  return {
    openMesh: role.openMesh,
    describe: (origin) => ({
      ...describeServer(config, role.baseUrl() ?? origin, sessions.activeCount, isStopping()),
      role: config.role,
      version,
      ...matchmaking.descriptor,
      ...(health.problem && { problem: health.problem }),
      ...(config.retentionMs > 0 && { retentionMs: config.retentionMs }),
      ...(feeds.size + (matchmaking.followedTickets?.size ?? 0) > 0 && { hasFeeds: true }),
      ...(config.role === 'main' && !config.mainAcceptsSessions && { capacity: 0 }),
    }),
    onPeerChange: matchmaking.compareQueues,
    handlers: {
      onBroadcast: (json) => dispatchChanges(json, changes, reportDiscard),
      onMessage: (topic, json) => receivers[topic](json),
      onQueuesQuery: matchmaking.queueReport,
      onLobbiesQuery: matchmaking.respondAboutLobbies,
      onStoreQuery: () => cluster.discovery.isReliable,
      onFailuresQuery: (request) => webConsole.failures.respond(request),
      onStatsQuery: (request) => webConsole.stats?.report(request),
    },
  }
}
