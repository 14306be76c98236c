import type { Cluster, ConsoleRegion, DemoPlayer, DemoState } from '../backend/console/state.ts'
import type { SummaryMessages } from './messages.ts'

const MAX_NAMED_REGIONS = 5
/** A demo player counts as stalled if a score has not been acknowledged within this time. */
const STALLED_MS = 1_000
/**
 * Players often fail over before the server detects the outage, so relocations are counted from this long before the
 * detection.
 */
const FAILOVER_LEAD_MS = 10_000

/** Summarizes the cluster in a sentence. It uses a single snapshot, so it never mixes old and new data. */
export function overviewHeadline(
  cluster: Cluster,
  demo: DemoState | undefined,
  messages: SummaryMessages,
): string {
  const { regions, audit } = cluster
  const unavailable = unavailableRegions(cluster)
  if (unavailable.length > 0) return outageHeadline(unavailable, demo?.players ?? [], messages)
  if (audit.lost.length > 0) return messages.sessionsLost(audit.lost.length)
  if (demo && hasStalledPlayers(demo)) return messages.playersStalled
  if (demo && demo.players.length > 0) return demoHeadline(regions, demo.players, messages)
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
  return sessionCounts.length === 0 ? undefined : sessionCounts.reduce((sum, count) => sum + count, 0)
}

/**
 * Counts each region's sessions while demo players are online. A region updates its own count only every few seconds,
 * so that count is used only if the cluster has more sessions than the demo has players.
 */
export function sessionsByRegion(
  regions: readonly ConsoleRegion[],
  players: readonly DemoPlayer[],
): Map<string, number> {
  const counts = new Map<string, number>()
  for (const { region } of players) counts.set(region, (counts.get(region) ?? 0) + 1)
  if ((totalSessions(regions) ?? 0) > players.length)
    for (const { region, sessions = 0 } of regions)
      counts.set(region, Math.max(sessions, counts.get(region) ?? 0))
  return counts
}

function healthyHeadline(cluster: Cluster, messages: SummaryMessages): string {
  const regions = countedRegions(cluster)
  const sessionsOnMain = totalSessions(cluster.regions.filter(({ isMain }) => isMain))

  const sentences: string[] = []
  if (regions.length > 0) sentences.push(messages.allRegionsAvailable(totalSessions(regions), regions.length))
  if (sessionsOnMain) sentences.push(messages.sessionsOnMain(sessionsOnMain))
  return sentences.join(' ')
}

function outageHeadline(
  unavailable: readonly ConsoleRegion[],
  players: readonly DemoPlayer[],
  messages: SummaryMessages,
): string {
  const names = unavailable.map(({ region }) => region)
  const outage = messages.outage(
    names.slice(0, MAX_NAMED_REGIONS),
    Math.max(0, names.length - MAX_NAMED_REGIONS),
  )
  const isStranded = ({ region }: DemoPlayer) => names.includes(region)
  const hasFailedOver = ({ lastRelocation }: DemoPlayer) =>
    unavailable.some(
      ({ region, unavailableSinceMs = 0 }) =>
        lastRelocation?.from === region && lastRelocation.atMs >= unavailableSinceMs - FAILOVER_LEAD_MS,
    )
  const affected = players.filter((player) => isStranded(player) || hasFailedOver(player))
  const relocated = affected.filter((player) => !isStranded(player) && player.isLive)
  const to = [...new Set(relocated.map(({ region }) => region))].sort()
  const sentences = [outage]
  if (affected.length > 0) sentences.push(messages.failover(relocated.length, affected.length, to))
  // Omit the session count if all of the sessions belong to demo players, because the headline already mentions them.
  const sessions = totalSessions(unavailable)
  if (sessions !== undefined && (affected.length === 0 || sessions > affected.length - relocated.length))
    sentences.push(messages.sessionsStranded(sessions, names.length === 1 ? names[0] : undefined))
  return sentences.join(' ')
}

function demoHeadline(
  regions: readonly ConsoleRegion[],
  players: readonly DemoPlayer[],
  messages: SummaryMessages,
): string {
  const counts = [...sessionsByRegion(regions, players)].filter(([, count]) => count > 0)
  const places = counts
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([region, count]) => messages.playersInRegion(count, region))
    .join(', ')
  const sessions = counts.reduce((sum, [, count]) => sum + count, 0)
  return sessions > players.length
    ? messages.sessionsWithDemo(sessions, places, players.length)
    : messages.playersOnline(players.length, places)
}

export function countAliveServers({ servers }: Cluster): number {
  return servers.filter(({ status }) => status === 'alive').length
}
