import { setTimeout as sleep } from 'node:timers/promises'
import type { ServerConfig } from '../backend/config/server-config.ts'
import type { GameRegionsView } from '../backend/schemas/player.ts'
import { version } from '../platform/version.ts'
import { serverUrlFor } from './up/local-servers.ts'

/** Regions that start together join within this time of each other, so they usually share one banner. */
const POLL_INTERVAL_MS = 3_000
/** The number of polls after a banner in which a slower region can still join. */
const POLLS_AFTER_BANNER = 20

export interface BannerDeps {
  /** Returns the names of the available regions, in a stable order. */
  readonly listRegions: () => Promise<readonly string[]>
  readonly wait: () => Promise<unknown>
  readonly print: (regions: readonly string[]) => void
}

/** Calls `print` once the list of regions has stopped changing, and again if a slower region joins soon afterward. */
export async function announceRegions({ listRegions, wait, print }: BannerDeps): Promise<void> {
  let previous: readonly string[] = []
  let announced: readonly string[] = []
  for (let pollsLeft = Infinity; pollsLeft > 0; pollsLeft--) {
    await wait()
    const regions = await listRegions()
    const isStable = regions.join() === previous.join()
    if (isStable && regions.some((region) => !announced.includes(region))) {
      print(regions)
      announced = regions
      pollsLeft = POLLS_AFTER_BANNER
    }
    previous = regions
  }
}

/**
 * Prints the console and API URLs once this server offers regions to players.
 * The polling does not keep the process alive.
 */
export function printBannerWhenReady(config: ServerConfig, port: number): void {
  const url = config.playerUrl ?? `http://localhost:${port}`
  void announceRegions({
    listRegions: () => fetchRegions(serverUrlFor(config.host, port)).catch(() => []),
    wait: () => sleep(POLL_INTERVAL_MS, undefined, { ref: false }),
    print: (regions) =>
      process.stdout.write(`
Gamemesh ${version()} is ready

  Regions  ${regions.join(', ')}
  Console  ${url}/console
  API      ${url}/docs
`),
  })
}

async function fetchRegions(serverUrl: string): Promise<string[]> {
  const response = await fetch(`${serverUrl}/game/regions`, { signal: AbortSignal.timeout(POLL_INTERVAL_MS) })
  const { regions } = (await response.json()) as GameRegionsView
  return regions.map(({ region }) => region).toSorted()
}
