import { backfillRound } from '#src/backend/matchmaking/matcher/backfill.ts'
import type { Pausable } from '#src/backend/matchmaking/matcher/pausable.ts'
import type { Fill, Proposal } from '#src/backend/matchmaking/matcher/proposal.ts'
import { matchRound } from '#src/backend/matchmaking/matcher/round.ts'
import type { Queue } from '#src/backend/matchmaking/queue.ts'
import { type Offer, type TicketRequest, toParty } from '#src/backend/matchmaking/ticket.ts'
import type { Vacancy } from '#src/backend/matches/vacancy.ts'
import { DUEL } from '../memory-matches.ts'

export const NOW_MS = 1_800_000_000_000

/** A 1v1 queue with the default limits, unless `settings` overrides them. */
export function queueWith(settings: Partial<Queue> = {}): Queue {
  const { teams = 2, teamSize = 1 } = settings
  return { ...DUEL, minPlayers: teams * teamSize, ...settings }
}

type OfferOptions = Partial<TicketRequest> & { readonly waitedMs?: number }

export function offer(userId: string, { waitedMs = 0, ...request }: OfferOptions = {}): Offer {
  const createdAtMs = NOW_MS - waitedMs
  return {
    userId,
    version: 1,
    number: 1,
    createdAtMs,
    expiresAtMs: createdAtMs + 120_000,
    request: { queue: 'duel', skill: 1500, pool: '', latenciesMs: {}, ...request },
  }
}

/** Returns one offer for each member, with that member's options. */
export function party(members: Readonly<Record<string, OfferOptions>>): Offer[] {
  const shared = { party: toParty(Object.keys(members)) }
  return Object.entries(members).map(([userId, options]) => offer(userId, { ...options, ...shared }))
}

/** A match in eu that has one free seat, unless `fields` overrides that. */
export function vacancy(matchId: string, fields: Partial<Vacancy> = {}): Vacancy {
  const seats = { freeSeats: [0, 1], lowestSkill: 1500, highestSkill: 1500, excluded: [] }
  return {
    matchId,
    version: 1,
    rosterVersion: 1,
    queue: 'duel',
    pool: '',
    regions: ['eu'],
    ...seats,
    ...fields,
  }
}

export function runBackfill(
  offers: readonly Offer[],
  vacancies: readonly Vacancy[],
  queue: Queue,
  { regions = ['eu', 'us'] as readonly string[], nowMs = NOW_MS, maxPlayers = Infinity } = {},
): Fill[] {
  return finish(backfillRound(offers, vacancies, queue, regions, nowMs, maxPlayers))
}

export function runRound(
  offers: readonly Offer[],
  queue: Queue,
  { regions = ['eu', 'us'] as readonly string[], nowMs = NOW_MS, maxPlayers = Infinity } = {},
): Proposal[] {
  return finish(matchRound(offers, queue, regions, nowMs, maxPlayers))
}

function finish<T>(round: Pausable<T>): T {
  while (true) {
    const step = round.next()
    if (step.done) return step.value
  }
}
