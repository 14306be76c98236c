import type { Cluster, ConsoleRegion, DemoState } from '../backend/console/state.ts'
import type { SummaryMessages } from './messages.ts'

const MAX_NAMED_REGIONS = 5
/** A demo player counts as stalled if a score has not been acknowledged within this time. */
const STALLED_MS = 1_000

/** Summarizes the cluster in a sentence. It uses a single snapshot, so it never mixes old and new data. */
export function overviewHeadline(
  cluster: Cluster,
  demo: DemoState | undefined,
  messages: SummaryMessages,
): string {
  const { regions, audit } = cluster
  const unavailable = unavailableRegions(cluster)
  if (unavailable.length > 0) return outageHeadline(unavailable, messages)
  if (audit.lost.length > 0) return messages.sessionsLost(audit.lost.length)
  if (demo && hasStalledPlayers(demo)) return messages.playersStalled
  if (demo && regions.some(({ players }) => players)) return playersHeadline(regions, messages)
  if (demo && !totalSessions(regions)) return messages.noPlayers(countAliveServers(cluster))
  if (regions.length === 0) return messages.noRegions
  return healthyHeadline(cluster, messages)
}

/**
 * Returns the regions that the console counts. A main server is listed only while it has sessions or is unavailable,
 * so including it would change the total.
 */
export function countedRegions({ regions }: Cluster): ConsoleRegion[] {
  return regions.filter(({ isMain }) => !isMain)
}

export function unavailableRegions({ regions }: Cluster): ConsoleRegion[] {
  return regions.filter(({ status }) => status === 'unavailable')
}

/** Returns a sentence for each unhealthy server. */
export function describeUnhealthyServers(
  { unhealthyServers = [] }: Partial<Cluster>,
  messages: SummaryMessages,
): string[] {
  return unhealthyServers.map(({ name, region, problem }) =>
    messages.unhealthy(`${region} (${name})`, problem),
  )
}

export function hasStalledPlayers({ players, responseTimes }: DemoState): boolean {
  return players.length > 0 && (responseTimes.at(-1)?.[2] ?? 0) >= STALLED_MS
}

/** Returns the total number of sessions, or undefined if no region has reported a count yet. */
export function totalSessions(regions: readonly ConsoleRegion[]): number | undefined {
  const sessionCounts = regions.flatMap(({ sessions }) => sessions ?? [])
  return sessionCounts.length === 0 ? undefined : sum(sessionCounts)
}

/**
 * Counts the sessions in each region that is not unavailable. The counts of players are more recent than those of
 * sessions, so they take their place, unless some sessions have no connected player.
 */
export function sessionsByRegion(regions: readonly ConsoleRegion[]): Map<string, number | undefined> {
  const available = regions.filter(({ status }) => status !== 'unavailable')
  const hasOnlyPlayers = countPlayers(available) >= (totalSessions(available) ?? Infinity)

  const count = ({ players, sessions }: ConsoleRegion) => {
    if (players === undefined) return sessions
    return hasOnlyPlayers ? players : Math.max(players, sessions ?? 0)
  }
  return new Map(available.map((summary) => [summary.region, count(summary)]))
}

/** Returns true if players were connected to the unavailable regions, and all of them have relocated. */
export function hasFailoverSucceeded(cluster: Cluster): boolean {
  const { relocated, reconnecting } = followFailover(unavailableRegions(cluster))
  return relocated > 0 && reconnecting === 0 && cluster.audit.lost.length === 0
}

/** Returns true if players or sessions are waiting in an unavailable region, or may be. */
export function isFailoverPending(cluster: Cluster): boolean {
  return !hasFailoverSucceeded(cluster) && unavailableRegions(cluster).some(({ sessions }) => sessions !== 0)
}

const countPlayers = (regions: readonly ConsoleRegion[]) => sum(regions.map(({ players = 0 }) => players))
const sum = (counts: readonly number[]) => counts.reduce((total, count) => total + count, 0)

/** Compares the players that the unavailable regions last reported with the sessions that have left them since. */
function followFailover(unavailable: readonly ConsoleRegion[]) {
  const failover = { relocated: 0, reconnecting: 0, destinations: new Set<string>() }

  for (const { players = 0, relocations = [], sessions = Infinity } of unavailable) {
    // Without sockets, nothing says how many players are active, so the failover ends only when no session remains.
    if (players === 0 && sessions > 0) continue

    const departed = sum(relocations.map((relocation) => relocation.sessions))
    // A player who exited after the last report has no session to relocate.
    failover.reconnecting += Math.min(sessions, Math.max(0, players - departed))

    for (const { to, sessions: count } of relocations) {
      // If the destination has failed too, these players are among its own.
      if (unavailable.some(({ region }) => region === to)) continue
      failover.relocated += count
      failover.destinations.add(to)
    }
  }
  return failover
}

function healthyHeadline(cluster: Cluster, messages: SummaryMessages): string {
  const regions = countedRegions(cluster)
  const sessionsOnMain = totalSessions(cluster.regions.filter(({ isMain }) => isMain))

  const sentences: string[] = []
  if (regions.length > 0) sentences.push(messages.allRegionsAvailable(totalSessions(regions), regions.length))
  if (sessionsOnMain) sentences.push(messages.sessionsOnMain(sessionsOnMain))
  return sentences.join(' ')
}

function outageHeadline(unavailable: readonly ConsoleRegion[], messages: SummaryMessages): string {
  const names = unavailable.map(({ region }) => region)
  const outage = messages.outage(
    names.slice(0, MAX_NAMED_REGIONS),
    Math.max(0, names.length - MAX_NAMED_REGIONS),
  )
  const sentences = [outage]

  const { relocated, reconnecting, destinations } = followFailover(unavailable)
  const affected = relocated + reconnecting
  if (affected > 0) sentences.push(messages.failover(relocated, affected, [...destinations].sort()))

  // The headline has already mentioned the sessions of the players who are reconnecting.
  const sessions = totalSessions(unavailable) ?? 0
  if (sessions > reconnecting)
    sentences.push(messages.sessionsStranded(sessions, names.length === 1 ? names[0] : undefined))
  return sentences.join(' ')
}

function playersHeadline(regions: readonly ConsoleRegion[], messages: SummaryMessages): string {
  const places = regions.flatMap(({ region, players }) =>
    players ? messages.playersInRegion(players, region) : [],
  )
  const online = countPlayers(regions)
  const sentences = [messages.playersOnline(online, places.join(', '))]

  const otherSessions = (totalSessions(regions) ?? 0) - online
  if (otherSessions > 0) sentences.push(messages.sessionsWithoutPlayer(otherSessions))
  return sentences.join(' ')
}

export function countAliveServers({ servers }: Cluster): number {
  return servers.filter(({ status }) => status === 'alive').length
}
