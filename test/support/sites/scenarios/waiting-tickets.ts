import { setTimeout as sleep } from 'node:timers/promises'
import cassandra from 'cassandra-driver'
import { operator } from '../../cassandra/operator.ts'
import { eventually } from '../../eventually.ts'
import { type Site, SITES } from '../addresses.ts'
import type { Rig } from '../rig.ts'
import { matchErrors, WaitingPlayer } from '../../waiting-player.ts'

/** Shorter than the other waits during an outage, so that unmatched tickets fail only their own test. */
const MATCH_TIMEOUT_MS = 60_000

export interface TicketOutcome {
  /** When each waiting ticket was matched, measured from the loss of the site. */
  readonly matchedAfterMs: readonly number[]
  readonly errors: readonly string[]
}

/** Puts two tickets in the queue at every site. Each ticket waits for an opponent in a private pool. */
export async function queueTickets(rig: Rig, lost: Site, nearest: Site) {
  const connect = (site: Site) => WaitingPlayer.connect([rig.url(site)])
  const createPairs = (opponentSite: Site) =>
    Promise.all(
      SITES.map(async (site) => {
        const [player, opponent] = await Promise.all([connect(site), connect(opponentSite)])
        await player.play({ pool: player.userId })
        return { site, player, opponentSite, opponent }
      }),
    )
  const [racing, later] = await Promise.all([createPairs(lost), createPairs(nearest)])
  const pairs = [...racing, ...later]
  const players = pairs.flatMap(({ player, opponent }) => [player, opponent])
  const addOpponents = (to: typeof pairs) =>
    Promise.all(to.map(({ player, opponent }) => opponent.play({ pool: player.userId })))

  return {
    /** Adds opponents at the site that is about to be lost, so that their claims race with the loss. */
    beforeLoss: () => addOpponents(racing),

    /** Reconnects the lost site's players, adds the other opponents, and waits for every match. */
    async afterLoss(): Promise<number[]> {
      const lostAtMs = performance.now()
      for (const { site, player, opponentSite, opponent } of pairs) {
        if (site === lost) player.moveTo([rig.url(nearest)])
        if (opponentSite === lost) opponent.moveTo([rig.url(nearest)])
      }
      // After a timeout, the test reports which players were not matched.
      const matching = Promise.all([addOpponents(later), ...players.map(({ matched }) => matched)])
      await Promise.race([matching.catch(() => {}), sleep(MATCH_TIMEOUT_MS, undefined, { ref: false })])
      return pairs.map(({ player }) => (player.matchedAtMs ?? Infinity) - lostAtMs)
    },

    async findErrors(): Promise<string[]> {
      const query = 'SELECT data FROM game_backend.matches'
      const admin = await operator(SITES.map((site) => rig.node(site).host))
      // A node that has just returned can still be too slow for a read from all replicas.
      const { rows } = await eventually('every site returns its matches', () =>
        admin.execute(query, [], { consistency: cassandra.types.consistencies.all }),
      ).finally(() => admin.shutdown())
      return matchErrors(players, rows)
    },

    [Symbol.dispose]: () => players.forEach((player) => player[Symbol.dispose]()),
  }
}
