import { z } from 'zod'
import { fnv1a } from '../../base/rng.ts'
import { openTuple } from '../../platform/tolerant-reader.ts'
import { MAX_MATCH_PLAYERS } from './match-config.ts'
import { acceptsBackfill, currentRegion, isRunningWithRules, type Match } from './match.ts'
import { currentMembers, formerTeam, freeSeats, MAX_MEMBERS, mayRejoin } from './roster.ts'

/** The free seats of a running match, as they are offered to the matcher. */
export const vacancySchema = z.object({
  matchId: z.string(),
  version: z.int(),
  rosterVersion: z.int(),
  queue: z.string(),
  pool: z.string(),
  /** The latency limit applies to the first of these regions that is available. */
  regions: z.array(z.string()).readonly(),
  /** One number for each team. */
  freeSeats: z.array(z.int().min(0).max(MAX_MATCH_PLAYERS)),
  lowestSkill: z.int(),
  highestSkill: z.int(),
  /** Hashes of the user IDs that the match does not accept. The IDs themselves might not fit in a mesh message. */
  excluded: z.array(z.int()),
  /** The hash and the team of each player who may rejoin only that team. */
  formerTeams: z.array(openTuple([z.int(), z.int()])).optional(),
})

export type Vacancy = z.infer<typeof vacancySchema>

/** The matcher forgets an offer that is not renewed. This is short enough that every poll renews it. */
const OFFER_INTERVAL_MS = 1_500

/** Keeps the matcher informed of one match's free seats. */
export class VacancyOffer {
  readonly #send: (vacancy: Vacancy, isWithdrawn: boolean) => void
  #sent: { readonly vacancy: Vacancy; readonly atMs: number } | undefined

  constructor(send: (vacancy: Vacancy, isWithdrawn: boolean) => void) {
    this.#send = send
  }

  get isActive(): boolean {
    return this.#sent !== undefined
  }

  update(match: Match, nowMs: number): void {
    const vacancy = toVacancy(match)
    const isSame = String(vacancy?.freeSeats) === String(this.#sent?.vacancy.freeSeats)
    if (isSame && nowMs < (this.#sent?.atMs ?? -Infinity) + OFFER_INTERVAL_MS) return

    if (vacancy) this.#send(vacancy, false)
    else if (this.#sent) this.#send({ ...this.#sent.vacancy, version: match.version }, true)
    this.#sent = vacancy && { vacancy, atMs: nowMs }
  }
}

/** Returns undefined unless the match has a seat to offer. */
export function toVacancy(match: Match | undefined): Vacancy | undefined {
  if (!match || !acceptsBackfill(match)) return undefined
  // Friends could otherwise prepare a losing seat for a stranger.
  if (match.lobby && !match.lobby.admitsStrangers) return undefined

  const free = freeSeats(match)
  const largestGroup = Math.max(...free)
  if (largestGroup === 0 || match.members.length + largestGroup > MAX_MEMBERS) return undefined
  const { matchId, version, rosterVersion, queue, pool, members } = match
  const skills = currentMembers(match).map(({ skill }) => skill)

  const excluded = isRunningWithRules(match) ? [...(match.excludedUserHashes ?? [])] : []
  const formerTeams: [number, number][] = []
  for (const member of new Map(members.map((claim) => [claim.userId, claim])).values()) {
    if (!member.departure) continue
    if (!mayRejoin(match, member)) excluded.push(fnv1a(member.userId))
    else if (formerTeam(member) !== undefined) formerTeams.push([fnv1a(member.userId), member.team])
  }
  return {
    matchId,
    version,
    rosterVersion,
    queue,
    pool,
    regions: match.hosting ? [currentRegion(match)] : match.regions,
    freeSeats: free,
    lowestSkill: Math.min(...skills),
    highestSkill: Math.max(...skills),
    excluded,
    formerTeams,
  }
}
