import assert from 'node:assert/strict'
import { describe, expect, it } from '@jest/globals'
import { sortBy } from '#src/backend/matchmaking/matcher/pausable.ts'
import type { Proposal } from '#src/backend/matchmaking/matcher/proposal.ts'
import type { Queue, WideningLimit } from '#src/backend/matchmaking/queue.ts'
import type { Offer } from '#src/backend/matchmaking/ticket.ts'
import { SeededRandom } from '#src/base/rng.ts'
import { NOW_MS, party, queueWith, runRound } from '#support/backend/matcher-samples.ts'

const SEEDS = 300

interface Scenario {
  readonly queue: Queue
  readonly regions: readonly string[]
  /** A solo player is a party of one. */
  readonly parties: readonly (readonly Offer[])[]
  readonly maxPlayers: number
}

function randomScenario(seed: number): Scenario {
  const random = new SeededRandom(seed, 'round')
  const [teams, teamSize] = [1 + random.below(4), 1 + random.below(5)]
  const minPlayers = Math.max(Math.min(teams, 2), teams * teamSize - random.below(2) * random.below(10))
  const regions = Array.from(
    { length: 1 + random.below(seed % 10 === 0 ? 40 : 4) },
    (_, index) => `r${index}`,
  )
  const parties = Array.from({ length: random.below(80) }, (_, index) => {
    const pool = `pool-${random.below(2)}`
    const member = () => ({
      pool,
      skill: random.below(1_000),
      waitedMs: random.below(60_000),
      latenciesMs: Object.fromEntries(
        regions.filter(() => random.below(4) > 0).map((region) => [region, random.below(200)]),
      ),
    })
    const length = 1 + random.below(2) * random.below(teamSize)
    return party(
      Object.fromEntries(Array.from({ length }, (_unused, seat) => [`${index}-${seat}`, member()])),
    )
  })
  const maxPlayers = random.below(4) === 0 ? random.below(50) : Infinity
  return { queue: queueWith({ teams, teamSize, minPlayers }), regions, parties, maxPlayers }
}

/** Checks a match against the rules, without using any of the matcher's code. */
function checkMatch({ teams, regions: ranked }: Proposal, { queue, regions, parties }: Scenario): void {
  const players = teams.flat()
  const included = parties.filter((members) => members.some((member) => players.includes(member)))
  const waitedMs = (members: readonly Offer[]) => NOW_MS - Math.max(...members.map((one) => one.createdAtMs))
  const limit = ([from, to]: WideningLimit, ms: number) =>
    from + (to - from) * Math.min(1, ms / queue.widenMs)
  const longestWaitMs = Math.max(...included.map(waitedMs))
  const worstMs = (members: readonly Offer[], region: string) =>
    Math.max(
      ...members.map(({ request: { latenciesMs } }) =>
        Object.keys(latenciesMs).length === 0 ? 0 : (latenciesMs[region] ?? Infinity),
      ),
    )
  const measuredMs = (members: readonly Offer[], region: string) =>
    Math.max(...members.map(({ request }) => request.latenciesMs[region] ?? 0))
  const accepts = (members: readonly Offer[], region: string, afterMs = waitedMs(members)) => {
    const ms = afterMs >= queue.widenMs ? measuredMs(members, region) : worstMs(members, region)
    return (
      ms <= limit(queue.latencyMs, afterMs) + 1e-9 || regions.every((other) => ms <= worstMs(members, other))
    )
  }

  assert.equal(new Set(players.map(({ request }) => request.pool)).size, 1, 'one pool')
  assert(teams.length >= Math.min(queue.teams, 2) && teams.length <= queue.teams, 'number of teams')
  for (const { length } of teams) assert(length > 0 && length <= queue.teamSize, 'team size')
  const minPlayers = longestWaitMs >= queue.widenMs ? queue.minPlayers : queue.teams * queue.teamSize
  assert(players.length >= minPlayers, 'enough players')
  for (const members of included)
    assert(
      teams.some((team) => members.every((member) => team.includes(member))),
      'a party plays on one team',
    )
  const skills = included.map(
    (members) => members.reduce((sum, one) => sum + one.request.skill, 0) / members.length,
  )
  assert(
    Math.max(...skills) - Math.min(...skills) <= limit(queue.skill, longestWaitMs) + 1e-9,
    'skill window',
  )
  assert(
    regions.some((region) => included.every((members) => accepts(members, region))),
    'latency limit',
  )
  assert.deepEqual(ranked.toSorted(), regions.toSorted())
  const near = ranked.filter((region) => included.every((members) => accepts(members, region, Infinity)))
  assert.deepEqual(ranked.slice(0, near.length), near, 'regions that are too distant come last')
  for (const part of [near, ranked.slice(near.length)]) {
    const latencies = part.map((region) => worstMs(players, region))
    assert(
      latencies.every((ms, index) => ms >= (latencies[index - 1] ?? 0)),
      'order of regions',
    )
  }
}

describe('rounds over random queues', () => {
  it('[MATCH-22, MATCH-23, MATCH-24, MATCH-1500] satisfy every matching rule and are deterministic', () => {
    let matchCount = 0
    for (let seed = 1; seed <= SEEDS; seed++) {
      const scenario = randomScenario(seed)
      const run = () => runRound(scenario.parties.flat(), scenario.queue, scenario)
      const proposals = run()
      try {
        const players = proposals.flatMap(({ teams }) => teams.flat())
        assert.equal(new Set(players).size, players.length, 'no player is matched twice')
        assert(players.length <= scenario.maxPlayers, 'player limit')
        for (const proposal of proposals) checkMatch(proposal, scenario)
        assert.deepEqual(run(), proposals)
      } catch (cause) {
        throw new Error(`seed ${seed} failed`, { cause })
      }
      matchCount += proposals.length
    }
    expect(matchCount).toBeGreaterThan(5 * SEEDS)
  })
})

describe('sortBy', () => {
  it('sorts a long list like the built-in stable sort', () => {
    const random = new SeededRandom(1, 'sort')
    const items = Array.from({ length: 5_001 }, (_, id) => ({ id, key: random.below(100) }))
    const sorting = sortBy(items, ({ key }) => key)
    let step = sorting.next()
    while (!step.done) step = sorting.next()
    expect(step.value).toEqual(items.toSorted((a, b) => a.key - b.key))
  })
})
