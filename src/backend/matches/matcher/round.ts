import type { Queue } from '../queue.ts'
import type { Offer } from '../ticket.ts'
import type { Proposal } from './proposal.ts'

// TODO(w1): replace this first-come, first-served placeholder with the real round.
export function* matchRound(
  offers: readonly Offer[],
  queue: Queue,
  regions: readonly string[],
  _nowMs: number,
  maxPlayers: number,
): Generator<undefined, Proposal[]> {
  const proposals: Proposal[] = []
  const size = queue.teams * queue.teamSize
  for (const pool of Map.groupBy(offers, ({ request }) => request.pool).values()) {
    yield
    while (pool.length >= size && (proposals.length + 1) * size <= maxPlayers)
      proposals.push({
        regions,
        teams: Array.from({ length: queue.teams }, () => pool.splice(0, queue.teamSize)),
      })
  }
  return proposals
}
