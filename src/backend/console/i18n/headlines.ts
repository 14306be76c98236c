import type { Cluster, ConsoleRegion, DemoState } from '../state.ts'
import type { MeshView } from '../../regions/mesh-port.ts'
import type { Messages } from './messages.ts'

/**
 * The headline of each console page. A headline is computed from a single snapshot, so it never mixes old and
 * new data.
 */

export function overviewHeadline(
  cluster: Cluster,
  demo: DemoState | undefined,
  messages: Messages['now'],
): string {
  if (demo && demo.down.length > 0) return outageHeadline(demo, messages)
  if (demo && demo.players.length > 0)
    return messages.playing(demo.players.length, formatPlayersByRegion(demo, messages.inRegion))
  const regions = cluster.regions
  const sessions = totalSessions(regions)
  if (demo && !sessions) return messages.noPlayers(countAliveServers(cluster))
  if (regions.length === 0) return messages.noRegions
  const unavailable = regions.filter(({ status }) => status === 'away')
  if (unavailable.length > 0)
    return messages.unavailable(
      unavailable.map(({ region }) => region).join(', '),
      totalSessions(unavailable),
    )
  return messages.allUp(sessions, regions.length)
}

/** Returns the total number of sessions, or undefined if no region has reported a count yet. */
export function totalSessions(regions: readonly ConsoleRegion[]): number | undefined {
  const counted = regions.flatMap(({ sessions }) => sessions ?? [])
  return counted.length === 0 ? undefined : counted.reduce((sum, one) => sum + one, 0)
}

function outageHeadline({ down, players, kill }: DemoState, messages: Messages['now']): string {
  const region = down.at(-1) ?? ''
  if (kill?.region !== region) return messages.down(region)
  if (kill.players.length === 0) return messages.downEmpty(region)
  // Ignore players who have left since the region was killed.
  const affected = players.filter(({ id }) => kill.players.includes(id))
  if (affected.length === 0) return messages.down(region)
  const moved = affected.filter((player) => !down.includes(player.region) && player.isLive)
  const to = [...new Set(moved.map((player) => player.region))].join(', ')
  if (moved.length === affected.length) return messages.downAll(region, moved.length, to)
  return messages.downSome(region, moved.length, affected.length, to, affected.length - moved.length)
}

function formatPlayersByRegion({ players }: DemoState, format: Messages['now']['inRegion']): string {
  const counts = new Map<string, number>()
  for (const { region } of players) counts.set(region, (counts.get(region) ?? 0) + 1)
  return [...counts]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([region, count]) => format(count, region))
    .join(', ')
}

export function countAliveServers({ servers }: Cluster): number {
  return servers.filter(({ status }) => status === 'alive').length
}

export function meshHeadline(views: readonly MeshView[], messages: Messages['mesh']): string {
  const responded = views.filter(({ answeredMs }) => answeredMs !== undefined)
  const silent = views.filter(
    (view) => !responded.includes(view) && responded.some(({ members }) => members[view.name] !== 'dead'),
  )
  if (silent.length > 0) return messages.silent(silent.map(({ name }) => name).join(', '))
  for (const { name: other } of responded) {
    const statuses = responded.map(({ name, members }) => [name, members[other]] as const)
    const disagreement = statuses.find(([, status]) => status !== 'alive')
    if (disagreement) return messages.differ(disagreement[0], other)
  }
  const slowest = Math.max(...responded.map(({ answeredMs = 0 }) => answeredMs))
  return messages.same(responded.length, slowest.toFixed(0))
}
