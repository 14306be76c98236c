import { readFileSync } from 'node:fs'
import { type Offer, toParty } from '../../src/backend/matchmaking/ticket.ts'
import { distanceKm } from '../../src/backend/regions/location.ts'
import { between, SeededRandom } from '../../src/base/rng.ts'
import { parseScenario } from '../../src/lab/simulator/placement/scenario.ts'

const WORLD = parseScenario(
  readFileSync(new URL('../../examples/placement-day.json', import.meta.url), 'utf8'),
)
/** Each city appears once per 100 players, so that a random pick is weighted by population. */
const CITIES = WORLD.places.flatMap(({ location, players }) =>
  Array.from({ length: players / 100 }, () => location),
)
/** The sizes of 100 typical groups: 70 solo players, 20 parties of two, and so on. */
const GROUP_SIZES = Object.entries({ 1: 70, 2: 20, 3: 7, 5: 3 }).flatMap(([size, percent]) =>
  Array.from({ length: percent }, () => Number(size)),
)
const BASE_LATENCY_MS = 20
const KM_PER_MS = 75

export const REGIONS = WORLD.regions.map(({ region }) => region)

/** Generates solo players and parties from cities around the world. Their skill is normally distributed. */
export class Population {
  readonly random = new SeededRandom(1, 'population')
  #nextId = 0

  /** Returns the offers of a solo player or of a party whose members share a city and a skill. */
  nextGroup(createdAtMs: number, timeoutMs: number): Offer[] {
    const { random } = this
    const pick = <T>(items: readonly T[]) => items[random.below(items.length)] as T
    const city = pick(CITIES)
    const connectionFactor = between(random, 0.8, 1.4)
    const latencies = WORLD.regions.map(({ region, location }) => [
      region,
      Math.round((BASE_LATENCY_MS + distanceKm(city, location) / KM_PER_MS) * connectionFactor),
    ])
    const normal = Math.sqrt(-2 * Math.log(1 - random.next())) * Math.cos(2 * Math.PI * random.next())
    const skill = Math.max(0, Math.round(1500 + 300 * normal))
    const userIds = Array.from({ length: pick(GROUP_SIZES) }, () => `player-${this.#nextId++}`)
    const party = userIds.length > 1 ? toParty(userIds) : undefined
    return userIds.map((userId) => ({
      userId,
      version: 1,
      number: 1,
      createdAtMs,
      expiresAtMs: createdAtMs + timeoutMs,
      request: { queue: '5v5', skill, pool: '', party, latenciesMs: Object.fromEntries(latencies) },
    }))
  }
}
