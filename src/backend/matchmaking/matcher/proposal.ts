import type { Queue } from '../queue.ts'
import type { Offer } from '../ticket.ts'
import type { Vacancy } from '../../matches/vacancy.ts'

const PROPOSED_PREFIX = 'proposed for '

/** A match that the matcher proposes. It exists only in memory until its tickets are claimed. */
export interface Proposal {
  readonly teams: readonly (readonly Offer[])[]
  /** All available regions, from best to worst. The match starts in the first region. */
  readonly regions: readonly string[]
}

/** The groups that the matcher proposes for the free seats of a running match. Each group joins one team. */
export interface Fill {
  readonly vacancy: Vacancy
  readonly groups: readonly (readonly Offer[])[]
  /** The seats that remain free on each team. */
  readonly freeSeats: number[]
}

/** Returns the seats that the match will have free. The match has no ID yet, so the vacancy is named after a player. */
export function proposedVacancy(queue: Queue, { teams, regions }: Proposal): Vacancy {
  const offers = teams.flat()
  const skills = offers.map(({ request }) => request.skill)
  return {
    matchId: PROPOSED_PREFIX + offers[0]?.userId,
    version: 0,
    rosterVersion: 0,
    queue: queue.name,
    pool: offers[0]?.request.pool ?? '',
    regions,
    freeSeats: Array.from({ length: queue.teams }, (_, team) => queue.teamSize - (teams[team]?.length ?? 0)),
    lowestSkill: Math.min(...skills),
    highestSkill: Math.max(...skills),
    excluded: [],
  }
}

export function isProposed({ matchId }: Vacancy): boolean {
  return matchId.startsWith(PROPOSED_PREFIX)
}
