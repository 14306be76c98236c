import type { RegionInstance } from '../regions/region.ts'
import type { Route } from '../../platform/http/router.ts'
import { gameRegions, type GameRegionsView } from './schemas/player.ts'
import { jsonAnswer } from './common.ts'

/** Everyone may ask: games measure by it how far away each region is, perhaps before their player has logged in. */
export function gameRegionsRoute(servers: { list(): readonly RegionInstance[] }): Route {
  return {
    method: 'GET',
    path: '/game/regions',
    callers: 'everyone',
    quiet: true,
    operation: {
      operationId: 'listGameRegions',
      summary: 'The regions that take sessions, and where players reach them',
      tags: ['sessions'],
      responses: { 200: jsonAnswer('By name.', gameRegions) },
    },
    handle: () => ({ status: 200, body: gameRegionsOf(servers.list()) }),
  }
}

/** Anyone can register a server in an open cluster: its address counts only where no server has proved itself. */
export function gameRegionsOf(servers: readonly RegionInstance[]): GameRegionsView {
  const taking = servers.filter(({ liveness, draining }) => liveness === 'available' && !draining)
  const authenticatedRegions = new Set(taking.filter(({ isProven }) => isProven).map(({ region }) => region))
  const urls = new Map<string, string | undefined>()
  for (const { region, playerUrl, isProven } of taking)
    if (isProven || !authenticatedRegions.has(region)) urls.set(region, urls.get(region) ?? playerUrl)
  return { regions: [...urls].map(([region, url]) => ({ region, ...(url !== undefined && { url }) })) }
}
