import { eventually } from '../../eventually.ts'
import { DUEL_QUEUES } from '../../queues.ts'
import { startStudioServer } from '../../studio-server.ts'
import { allMatched, sendWithRetries, WaitingPlayer } from '../../waiting-player.ts'

const MATCHES = 8

export type ResultReceiver = Awaited<ReturnType<typeof startResultReceiver>>

/** Starts a webhook receiver that is down until a site has been lost. */
export async function startResultReceiver() {
  const undelivered = new Set<string>()
  let isUp = false
  const server = await startStudioServer(({ data }: { data: { match_id: string } }, response) => {
    if (isUp) undelivered.delete(data.match_id)
    response.writeHead(isUp ? 204 : 502).end()
  })
  return {
    ...server,
    queues: { ...DUEL_QUEUES, ranked: { ...DUEL_QUEUES.duel, webhook: server.url } },

    async endMatchesAt(url: string): Promise<void> {
      const players = await Promise.all(
        Array.from({ length: 2 * MATCHES }, () => WaitingPlayer.connect([url])),
      )
      await Promise.all(players.map((player) => player.play({ queue: 'ranked' })))
      await allMatched(players)
      for (const player of players) {
        player[Symbol.dispose]()
        for (const id of player.matches.keys()) undelivered.add(id)
      }
      await Promise.all(
        [...undelivered].map((id) => sendWithRetries('POST', `${url}/game/matches/${id}/end`)),
      )
    },

    /** Returns the IDs of the matches whose results never arrive. */
    async recover(): Promise<string[]> {
      isUp = true
      await eventually('every result has been delivered', async () => undelivered.size === 0).catch(() => {})
      return [...undelivered]
    },
  }
}
