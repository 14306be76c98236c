import type { MeshMember } from '../regions/discovery/mesh-port.ts'
import type { Explanation } from '../regions/placement/placer.ts'
import type { KnownRegion } from '../regions/region-names.ts'
import type { RegionInstance, RegionRegistration } from '../regions/region.ts'
import type { SessionPage } from '../sessions/ports.ts'
import type { ExplanationView } from '../schemas/placement.ts'
import type { GameRegionsView } from '../schemas/player.ts'
import type { RegionStatusView, RegionView, RegisterResponse, ServerView } from '../schemas/region.ts'
import { encodeCursor } from '../schemas/session-list.ts'
import { rfc3339, type SessionPageView, sessionView } from '../schemas/session.ts'

// Converts domain objects to response bodies.

export function sessionPageView({ sessions, next }: SessionPage): SessionPageView {
  return { sessions: sessions.map(sessionView), ...(next && { next_cursor: encodeCursor(next) }) }
}

/**
 * Lists the available regions and the URLs that players connect to.
 *
 * A client sends its token to the nearest URL, so an unauthenticated server could steal the token. If the cluster has
 * an authenticated server, even an unavailable one, the list therefore omits the URLs of unauthenticated servers.
 */
export function gameRegionsView(servers: readonly RegionInstance[]): GameRegionsView {
  const hasAuthenticatedServer = servers.some(({ isAuthenticated }) => isAuthenticated)
  const urls = new Map<string, string | undefined>()
  for (const { region, playerUrl, isAuthenticated, liveness, draining } of servers)
    if (liveness === 'available' && !draining)
      urls.set(
        region,
        urls.get(region) ?? (isAuthenticated || !hasAuthenticatedServer ? playerUrl : undefined),
      )
  return { regions: [...urls].map(([region, url]) => ({ region, ...(url !== undefined && { url }) })) }
}

export function registrationView({
  region,
  instance,
  baseUrl,
  intervalMs,
  isAuthenticated,
}: RegionRegistration): RegisterResponse {
  return {
    region,
    instance,
    base_url: baseUrl,
    status: 'registered',
    interval_seconds: intervalMs / 1000,
    authenticated: isAuthenticated,
  }
}

export function regionView(server: RegionInstance, activeSessions: number | undefined): RegionView {
  return {
    region: server.region,
    instance: server.instance,
    base_url: server.baseUrl,
    status: server.draining && server.liveness === 'available' ? 'draining' : server.liveness,
    last_seen: rfc3339(server.lastSeenAtMs),
    interval_seconds: server.intervalMs / 1000,
    ...(server.capacity !== undefined && { capacity: server.capacity }),
    ...(activeSessions !== undefined && { active_sessions: activeSessions }),
    ...(server.location && { location: server.location }),
  }
}

export function regionStatusView(
  { region, isDrained }: KnownRegion,
  runningServers: readonly RegionRegistration[],
  activeSessions: number,
): RegionStatusView {
  const isDraining = isDrained || runningServers.every(({ draining }) => draining)
  const capacity = runningServers.reduce((sum, server) => sum + (server.capacity ?? Infinity), 0)
  return {
    region,
    status: runningServers.length === 0 ? 'unavailable' : isDraining ? 'draining' : 'available',
    drained: isDrained,
    servers: runningServers.length,
    active_sessions: activeSessions,
    ...(runningServers.length > 0 && capacity !== Infinity && { capacity }),
  }
}

export function serverView({ name, address, status, isSelf, descriptor }: MeshMember): ServerView {
  return {
    name,
    status,
    is_self: isSelf,
    mesh_address: address,
    ...(descriptor && {
      role: descriptor.role,
      region: descriptor.region,
      instance: descriptor.instance,
      ...(descriptor.version !== undefined && { version: descriptor.version }),
      base_url: descriptor.baseUrl,
      draining: descriptor.draining,
      ...(descriptor.problem !== undefined && { problem: descriptor.problem }),
      ...(descriptor.capacity !== undefined && { capacity: descriptor.capacity }),
      ...(descriptor.activeSessions !== undefined && { active_sessions: descriptor.activeSessions }),
    }),
  }
}

export function explanationView({ policy, ranked, excluded }: Explanation): ExplanationView {
  return {
    policy,
    ranked: ranked.map(({ instance: { region, instance }, score, reason }) => {
      return { region, instance, score: Math.round(score * 10) / 10, reason: reason() }
    }),
    excluded: excluded.map(({ instance: { region, instance }, reason }) => ({ region, instance, reason })),
  }
}
