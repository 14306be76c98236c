import type { Offer } from '../ticket.ts'

/** A match that a round has found. It exists only in memory until its tickets are claimed. */
export interface Proposal {
  readonly teams: readonly (readonly Offer[])[]
  /** All available regions, ordered by the latency of the worst-off player. The match starts in the first one. */
  readonly regions: readonly string[]
}
