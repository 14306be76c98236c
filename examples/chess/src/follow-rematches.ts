import type { Gamemesh } from '@gamemesh/client'
import type { Rules, WatchedMatch } from './types.ts'

/** The players of a live game cannot start a rematch after this time. */
const REMATCH_WINDOW_MS = 30 * 60_000
const FIRST_CHECK_MS = 2_000
const MAX_CHECK_MS = 15_000

/** Calls `show` with each rematch when it starts, so that one link covers the whole series. */
export async function followRematches(
  client: Gamemesh,
  match: WatchedMatch,
  show: (rematch: WatchedMatch) => void,
) {
  await new Promise((resolve) => match.on('ended', resolve))
  const rematch = await waitForOffer(client, match.id)
  if (!rematch || !(await waitForStart(rematch))) return

  show(rematch)
  await followRematches(client, rematch, show)
}

/** The client stops polling a match at its end, so this checks for an offer, less and less often. */
async function waitForOffer(client: Gamemesh, matchId: string): Promise<WatchedMatch | undefined> {
  const deadlineMs = Date.now() + REMATCH_WINDOW_MS

  for (let waitMs = FIRST_CHECK_MS; Date.now() < deadlineMs; waitMs = Math.min(waitMs * 1.1, MAX_CHECK_MS)) {
    try {
      const { rematchId } = await client.spectate(matchId)
      if (rematchId) return await client.spectate<Rules>(rematchId)
    } catch {
      // The finished game stays on the screen until a later check succeeds.
    }
    await new Promise((resolve) => setTimeout(resolve, waitMs * (0.5 + Math.random())))
  }
  return undefined
}

/** Resolves to false if the offer expires. */
function waitForStart(rematch: WatchedMatch): Promise<boolean> {
  return new Promise((resolve) => {
    rematch.on('change', ({ state }) => state && resolve(true))
    rematch.on('ended', () => resolve(false))
  })
}
