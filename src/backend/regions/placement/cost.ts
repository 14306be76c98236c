import { distanceKm } from '../location.ts'
import type { Candidate, PlacementPolicy, PlacementRequest, Score } from './place.ts'

/** Policies that add up what a region costs the player, in milliseconds. */

/** One part of the cost. Its reason follows the number: "24 ms measured". */
type Term = (candidates: readonly Candidate[], request: PlacementRequest) => readonly Cost[]

interface Cost {
  readonly ms: number
  /** Absent: the term says nothing about the region. */
  readonly reason?: string | (() => string)
}

export function byCost(...terms: readonly Term[]): PlacementPolicy {
  return {
    usesLastRegion: terms.includes(habit),
    score(candidates, request) {
      const costs = terms.map((term) => term(candidates, request))
      return candidates.map((_, index): Score => {
        const own = costs.map((ofTerm) => ofTerm[index] ?? NOTHING)
        return { value: own.reduce((sum, { ms }) => sum + ms, 0), why: () => describe(own) }
      })
    },
  }
}

const NOTHING: Cost = { ms: 0 }

function describe(costs: readonly Cost[]): string | undefined {
  const parts = costs.flatMap(({ ms, reason }) => {
    if (reason === undefined) return []
    const text = typeof reason === 'string' ? reason : reason()
    return [`${Math.round(Math.abs(ms))} ms ${ms < 0 ? 'less: ' : ''}${text}`]
  })
  return parts.join(', ') || undefined
}

/** What a network adds to the way of the light: last mile, detours, devices. */
const NEAREST_MS = 20
/** There and back through fibre, which is longer than the straight line. */
const KM_PER_MS = 75

/** The latency that the player has measured, else the one that the map suggests. */
export const distance: Term = (candidates, request) =>
  withMeans(
    candidates.map((candidate) => {
      const ms = request.latenciesMs?.get(candidate.region)
      return ms === undefined ? onMap(candidate, request) : { ms, reason: 'measured' }
    }),
  )

export const mapDistance: Term = (candidates, request) =>
  withMeans(candidates.map((candidate) => onMap(candidate, request)))

function onMap({ location: to }: Candidate, { location: from }: PlacementRequest): Cost | undefined {
  if (!from || !to) return undefined
  const km = distanceKm(from, to)
  return { ms: NEAREST_MS + km / KM_PER_MS, reason: () => `for ${Math.round(km)} km` }
}

/** A region at an unknown distance is neither favoured nor avoided: it gets the mean of the others. */
function withMeans(costs: ReadonlyArray<Cost | undefined>): Cost[] {
  const known = costs.filter((cost) => cost !== undefined)
  if (known.length === costs.length) return known
  const sum = known.reduce((total, { ms }) => total + ms, 0)
  const mean = known.length === 0 ? NOTHING : { ms: sum / known.length, reason: MEAN }
  return costs.map((cost) => cost ?? mean)
}
const MEAN = 'as the mean of the others: its distance is unknown'

const HALF_FULL_MS = 20
/** Bounds the cost of a region that is full or more: at about two seconds. */
const FULLEST = 0.99

/** Grows slowly until a region is half full, and then faster and faster. */
export const crowd: Term = (candidates) => {
  const most = Math.max(...candidates.map(({ activeSessions }) => activeSessions))
  return candidates.map(({ activeSessions, capacity }) => {
    if (capacity === undefined) {
      // Without a limit only the others can tell whether this is much.
      const ms = most === 0 ? 0 : crowdMs(activeSessions / most / 2)
      return { ms, reason: () => `for ${activeSessions} active against ${most} in the fullest region` }
    }
    const full = activeSessions / capacity
    return { ms: crowdMs(full), reason: () => `for being ${Math.round(100 * full)} % full` }
  })
}

function crowdMs(full: number): number {
  const bounded = Math.min(full, FULLEST)
  return (HALF_FULL_MS * bounded) / (1 - bounded)
}

const HABIT_MS = 15

/** Another region has to be better by this much than the one where the user played last. */
export const habit: Term = (candidates, { lastRegion }) =>
  candidates.map(({ region }) =>
    region === lastRegion ? { ms: -HABIT_MS, reason: 'last played here' } : NOTHING,
  )
