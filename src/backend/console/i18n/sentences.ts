import type { Cluster, ConsoleRegion, DemoState } from '../state.ts'
import type { MeshView } from '../../regions/mesh-port.ts'
import type { Words } from './messages.ts'

/** The first sentence of each page. Each is counted from one state, and has a test in which it must not appear. */

export function sayNow(cluster: Cluster, demo: DemoState | undefined, words: Words['now']): string {
  if (demo && demo.down.length > 0) return sayDown(demo, words)
  if (demo && demo.players.length > 0)
    return words.playing(demo.players.length, placesOf(demo, words.inRegion))
  const regions = cluster.regions
  const sessions = sessionsIn(regions)
  if (demo && !sessions) return words.noPlayers(aliveServers(cluster))
  if (regions.length === 0) return words.noRegions
  const away = regions.filter(({ status }) => status === 'away')
  if (away.length > 0) return words.away(away.map(({ region }) => region).join(', '), sessionsIn(away))
  return words.allUp(sessions, regions.length)
}

/** Undefined until a server has counted some. */
export function sessionsIn(regions: readonly ConsoleRegion[]): number | undefined {
  const counted = regions.flatMap(({ sessions }) => sessions ?? [])
  return counted.length === 0 ? undefined : counted.reduce((sum, one) => sum + one, 0)
}

function sayDown({ down, players, kill }: DemoState, words: Words['now']): string {
  const region = down.at(-1) ?? ''
  if (kill?.region !== region) return words.down(region)
  if (kill.players.length === 0) return words.downEmpty(region)
  // Those that have gone home since do not count.
  const theirs = players.filter(({ id }) => kill.players.includes(id))
  if (theirs.length === 0) return words.down(region)
  const moved = theirs.filter((player) => !down.includes(player.region) && player.isLive)
  const to = [...new Set(moved.map((player) => player.region))].join(', ')
  if (moved.length === theirs.length) return words.downAll(region, moved.length, to)
  return words.downSome(region, moved.length, theirs.length, to, theirs.length - moved.length)
}

function placesOf({ players }: DemoState, say: Words['now']['inRegion']): string {
  const counts = new Map<string, number>()
  for (const { region } of players) counts.set(region, (counts.get(region) ?? 0) + 1)
  return [...counts]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([region, count]) => say(count, region))
    .join(', ')
}

export function aliveServers({ servers }: Cluster): number {
  return servers.filter(({ status }) => status === 'alive').length
}

export function sayMesh(views: readonly MeshView[], words: Words['mesh']): string {
  const alive = views.filter(({ answeredMs }) => answeredMs !== undefined)
  const silent = views.filter(
    (view) => !alive.includes(view) && alive.some(({ members }) => members[view.name] !== 'dead'),
  )
  if (silent.length > 0) return words.silent(silent.map(({ name }) => name).join(', '))
  for (const { name: other } of alive) {
    const opinions = alive.map(({ name, members }) => [name, members[other]] as const)
    const odd = opinions.find(([, status]) => status !== 'alive')
    if (odd) return words.differ(odd[0], other)
  }
  const slowest = Math.max(...alive.map(({ answeredMs = 0 }) => answeredMs))
  return words.same(alive.length, slowest.toFixed(0))
}
