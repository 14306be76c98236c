import type { Offer } from '../ticket.ts'
import type { Vacancy } from '../../matches/vacancy.ts'

/** A match that the matcher proposes. It exists only in memory until its tickets are claimed. */
export interface Proposal {
  readonly teams: readonly (readonly Offer[])[]
  /** All available regions, sorted by the highest latency of any player. The match starts in the first region. */
  readonly regions: readonly string[]
}

/** The groups that the matcher proposes for the free seats of a running match. Each group joins one team. */
export interface Fill {
  readonly vacancy: Vacancy
  readonly groups: readonly (readonly Offer[])[]
}
