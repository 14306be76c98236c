import { describe, expect, it } from '@jest/globals'
import { matchRound } from '#src/backend/matchmaking/matcher/round.ts'
import type { Offer } from '#src/backend/matchmaking/ticket.ts'
import { NOW_MS, offer, party, queueWith, runRound } from '#support/backend/matcher-samples.ts'

const DUEL = queueWith()
const DOUBLES = queueWith({ teamSize: 2 })

/** Runs a round and formats each match as, for example, "a+b vs c+d", with names and teams sorted. */
function matches(...args: Parameters<typeof runRound>): string[] {
  const formatTeam = (team: readonly Offer[]) =>
    team
      .map(({ userId }) => userId)
      .toSorted()
      .join('+')
  return runRound(...args).map(({ teams }) => teams.map(formatTeam).toSorted().join(' vs '))
}

describe('skill matching', () => {
  it('[MATCH-22] pairs the oldest ticket with the ticket closest in skill', () => {
    const offers = [
      offer('low', { skill: 1450 }),
      offer('oldest', { skill: 1500, waitedMs: 2 }),
      offer('near', { skill: 1540 }),
      offer('high', { skill: 1541, waitedMs: 1 }),
    ]
    expect(matches(offers, DUEL)).toEqual(['near vs oldest', 'high vs low'])
  })

  it('[MATCH-22] pairs tickets of equal skill in arrival order', () => {
    const offers = Object.entries({ a: 3, b: 1, c: 5, d: 2, e: 4 }).map(([id, waitedMs]) =>
      offer(id, { waitedMs }),
    )
    expect(matches(offers, DUEL)).toEqual(['c vs e', 'a vs d'])
  })

  it.each([
    { waitedMs: -5_000, window: 100 },
    { waitedMs: 0, window: 100 },
    { waitedMs: 15_000, window: 350 },
    { waitedMs: 90_000, window: 600 },
  ])('[MATCH-22] allows a skill gap of $window after $waitedMs ms', ({ waitedMs, window }) => {
    const withGap = (gap: number) =>
      matches([offer('a', { waitedMs }), offer('b', { skill: 1500 + gap })], DUEL)
    expect(withGap(window)).toEqual(['a vs b'])
    expect(withGap(window + 1)).toEqual([])
  })

  it('[MATCH-22] starts with the final limits if widen_seconds is 0', () => {
    expect(matches([offer('a'), offer('b', { skill: 2100 })], queueWith({ widenMs: 0 }))).toEqual(['a vs b'])
  })

  it('[MATCH-22] applies the skill window to the whole match, not just to the oldest ticket', () => {
    const offers = [offer('a', { skill: 1420 }), offer('b', { waitedMs: 1 }), offer('c', { skill: 1580 })]
    expect(matches(offers, queueWith({ teams: 3 }))).toEqual([])
  })

  it('[MATCH-22] matches only within a pool', () => {
    const offers = [offer('a', { pool: 'x' }), offer('b'), offer('c', { pool: 'x', skill: 1590 })]
    expect(matches(offers, DUEL)).toEqual(['a vs c'])
  })
})

describe('parties', () => {
  it('[MATCH-23] wait until every member has a ticket in the same pool', () => {
    const solos = [offer('c'), offer('d'), offer('e')]
    expect(matches([...party({ a: {}, b: {} }).slice(1), ...solos], DOUBLES)).toEqual([])
    expect(matches([...party({ a: {}, b: { pool: 'x' } }), ...solos], DOUBLES)).toEqual([])
    expect(matches([...party({ a: {}, b: {} }), ...solos], DOUBLES)).toEqual(['a+b vs c+d'])
  })

  it('[MATCH-23] use the mean skill and the highest latency of their members', () => {
    const friends = party({
      a: { skill: 500, latenciesMs: { eu: 10, us: 40 } },
      b: { skill: 2500, latenciesMs: { eu: 50, us: 10 } },
    })
    const offers = [...friends, offer('c'), offer('d')]
    expect(matches(offers, DOUBLES)).toEqual(['a+b vs c+d'])
    expect(runRound(offers, DOUBLES)[0]?.regions).toEqual(['us', 'eu'])
  })

  it('[MATCH-23] measure their wait from when the last member joined', () => {
    const opponents = party({ c: { skill: 2000 }, d: { skill: 2000 } })
    const waited = (waitedMs: number) => party({ a: { waitedMs: 60_000 }, b: { waitedMs } })
    expect(matches([...waited(0), ...opponents], DOUBLES)).toEqual([])
    expect(matches([...waited(30_000), ...opponents], DOUBLES)).toEqual(['a+b vs c+d'])
  })

  it("[MATCH-23] are still matched if a solo player's skill falls between the skills of their members", () => {
    const high = { skill: 1520 }
    const offers = [
      ...party({ a: {}, b: {} }),
      offer('solo', { skill: 1510 }),
      ...party({ c: high, d: high }),
    ]
    expect(matches(offers, DOUBLES)).toEqual(['a+b vs c+d'])
  })

  it('[MATCH-23] are ignored if they no longer fit on a team', () => {
    expect(matches([...party({ a: {}, b: {} }), offer('c'), offer('d')], DUEL)).toEqual(['c vs d'])
  })
})

describe('region selection', () => {
  const REGIONS = ['asia', 'eu', 'us']
  const regionsFor = (...players: Record<string, number>[]) => {
    const offers = players.map((latenciesMs, index) => offer(`p${index}`, { latenciesMs, waitedMs: 30_000 }))
    return runRound(offers, DUEL, { regions: REGIONS })[0]?.regions
  }

  it('[MATCH-24] ranks regions by the highest player latency, not by the average', () => {
    expect(regionsFor({ asia: 5, eu: 90, us: 200 }, { asia: 120, eu: 90, us: 5 })).toEqual([
      'eu',
      'asia',
      'us',
    ])
  })

  it("[MATCH-24] ranks regions by the other players' latencies if the slowest player reports the same latency everywhere", () => {
    expect(regionsFor({ asia: 900, eu: 900, us: 900 }, { asia: 300, eu: 400, us: 20 })).toEqual([
      'us',
      'asia',
      'eu',
    ])
  })

  it('[MATCH-24] requires a region within the latency limit of every player', () => {
    const withWaits = (aMs: number, bMs: number) => [
      offer('a', { latenciesMs: { eu: 20, us: 110 }, waitedMs: aMs }),
      offer('b', { latenciesMs: { eu: 170, us: 20 }, waitedMs: bMs }),
    ]
    expect(matches(withWaits(14_000, 60_000), DUEL)).toEqual([])
    expect(matches(withWaits(15_000, 0), DUEL)).toEqual(['a vs b'])
  })

  it("[MATCH-24] always allows a player's nearest available region", () => {
    expect(regionsFor({ offline: 5, eu: 900, us: 800 }, { us: 10 })?.[0]).toBe('us')
  })

  it('[MATCH-24] allows any region if no latencies are reported, but ranks unmeasured regions last', () => {
    expect(regionsFor({}, { eu: 30, us: 20 })).toEqual(['us', 'eu', 'asia'])
    expect(regionsFor({ offline: 5 }, { eu: 30, us: 20 })).toEqual(['us', 'eu', 'asia'])
  })

  it('[MATCH-1500] accepts an unmeasured region only for a ticket that has widened', () => {
    const withWait = (waitedMs: number) => [
      offer('a', { latenciesMs: { eu: 20 }, waitedMs }),
      offer('b', { latenciesMs: { us: 20 } }),
    ]
    expect(matches(withWait(29_999), DUEL)).toEqual([])
    expect(matches(withWait(30_000), DUEL)).toEqual(['a vs b'])
    expect(regionsFor({ eu: 20 }, { us: 20 })?.at(-1)).toBe('asia')
  })

  it('[MATCH-1500] prefers an opponent and a region that need no unmeasured latency', () => {
    const offers = [
      offer('berlin', { latenciesMs: { eu: 20 }, waitedMs: 31_000 }),
      offer('boston', { latenciesMs: { us: 20 }, waitedMs: 30_000 }),
      offer('paris', { latenciesMs: { eu: 20 }, skill: 1900 }),
    ]
    expect(matches(offers, DUEL)).toEqual(['berlin vs paris'])
    expect(regionsFor({ eu: 20 }, { eu: 150, us: 20 })?.[0]).toBe('eu')
  })

  it('[MATCH-1500] never starts a match in a region that a player measured as too distant', () => {
    expect(regionsFor({ eu: 20 }, { asia: 300, eu: 200, us: 20 })?.[0]).toBe('us')
    expect(regionsFor({ asia: 300, eu: 20, us: 200 }, { eu: 200, us: 20 })).toBeUndefined()
  })

  it('[MATCH-1500] keeps the measured latency of one party member if another has not measured the region', () => {
    const withLatency = (us: number) => [
      ...party({
        a: { latenciesMs: { eu: 20, us }, waitedMs: 30_000 },
        b: { latenciesMs: { eu: 20 }, waitedMs: 30_000 },
      }),
      ...party({ c: { latenciesMs: { us: 20 } }, d: { latenciesMs: { us: 20 } } }),
    ]
    expect(matches(withLatency(150), DOUBLES)).toEqual(['a+b vs c+d'])
    expect(matches(withLatency(200), DOUBLES)).toEqual([])
  })

  it('[MATCH-24] supports a region that is named after an Object property', () => {
    const offers = [offer('a', { latenciesMs: { eu: 20 } }), offer('b', { latenciesMs: { eu: 20 } })]
    expect(runRound(offers, DUEL, { regions: ['constructor', 'eu'] })[0]?.regions).toEqual([
      'eu',
      'constructor',
    ])
  })

  it('[MATCH-24] keeps players in a nearby region, even if a distant opponent is closer in skill', () => {
    const [europe, america] = [
      { eu: 20, us: 100 },
      { eu: 100, us: 20 },
    ]
    const offers = [
      offer('berlin', { latenciesMs: europe, waitedMs: 31_000 }),
      offer('boston', { latenciesMs: america, waitedMs: 30_000 }),
      offer('paris', { latenciesMs: europe, skill: 1900 }),
    ]
    expect(matches(offers, DUEL)).toEqual(['berlin vs paris'])
  })
})

describe('team assignment', () => {
  const PARTIAL = queueWith({ teamSize: 5, minPlayers: 3 })
  const OLD = { waitedMs: 30_000 }

  it('[MATCH-23] balances teams by skill', () => {
    const offers = Object.entries({ a: 1500, b: 1510, c: 1580, d: 1590 }).map(([id, skill]) =>
      offer(id, { skill }),
    )
    expect(matches(offers, DOUBLES)).toEqual(['a+d vs b+c'])
  })

  it('[MATCH-23] forms teams of similar size from as few as min_players once the limits have widened', () => {
    const others = [offer('b'), offer('c'), offer('d')]
    expect(matches([offer('a', { waitedMs: 29_999 }), ...others], PARTIAL)).toEqual([])
    expect(matches([offer('a', OLD), offer('b')], PARTIAL)).toEqual([])
    const [proposal] = runRound([offer('a', OLD), ...others], PARTIAL)
    expect(proposal?.teams.map((team) => team.length)).toEqual([2, 2])
  })

  it('[MATCH-23] requires an opposing team, unless the queue has only one team', () => {
    const friends = party({ a: OLD, b: OLD, c: OLD })
    expect(matches(friends, PARTIAL)).toEqual([])
    expect(matches([...friends, offer('d')], PARTIAL)).toEqual(['a+b+c vs d'])
    expect(matches(friends, { ...PARTIAL, teams: 1 })).toEqual(['a+b+c'])
  })

  it('[MATCH-23] omits empty teams', () => {
    expect(matches([offer('a', OLD), offer('b')], queueWith({ teams: 8, minPlayers: 2 }))).toEqual(['a vs b'])
  })
})

describe('a backlog', () => {
  it('[MATCH-22] is served oldest first across pools, including tickets that need a distant region', () => {
    const offers = [
      ...['a', 'b', 'c', 'd'].map((userId) => offer(userId)),
      offer('e', { pool: 'x', waitedMs: 1_000 }),
      offer('f', { pool: 'x' }),
      offer('berlin', { skill: 0, latenciesMs: { eu: 20, us: 100 }, waitedMs: 30_000 }),
      offer('boston', { skill: 0, latenciesMs: { eu: 100, us: 20 }, waitedMs: 30_000 }),
    ]
    expect(matches(offers, DUEL, { maxPlayers: 5 })).toEqual(['berlin vs boston', 'e vs f'])
  })

  it.each([
    { name: 'one pool', poolSize: Infinity },
    { name: 'private pools', poolSize: 2 },
  ])('[MATCH-22] in $name is processed in small steps', ({ poolSize }) => {
    // Counting property reads measures work without depending on the machine's speed.
    let reads = 0
    const offers = Array.from({ length: 10_000 }, (_, index): Offer => {
      const { request, ...ticket } = offer(`p${index}`, { pool: String(Math.floor(index / poolSize)) })
      return {
        ...ticket,
        get request() {
          reads++
          return request
        },
      }
    })
    const round = matchRound(offers, DUEL, ['eu', 'us'], NOW_MS, Infinity)
    let step = round.next()
    let steps = 1
    for (let readsBefore = 0; !step.done; step = round.next(), steps++) {
      if (reads - readsBefore > 2_000) throw new Error(`step ${steps} read ${reads - readsBefore} requests`)
      readsBefore = reads
    }
    expect(step.value).toHaveLength(5_000)
    expect(steps).toBeGreaterThan(offers.length)
    expect(steps).toBeLessThan(5 * offers.length)
  })
})

it('[MATCH-24] a ticket without latencies prefers the region of its player’s session, but accepts any region', () => {
  const inUs = { sessionRegion: 'us' }
  const regions = [inUs, { latenciesMs: { eu: 20, us: 30 } }, { latenciesMs: { eu: 20, us: 500 } }].map(
    (opponent) => runRound([offer('ann', inUs), offer('bob', opponent)], DUEL)[0]?.regions[0],
  )
  expect(regions).toEqual(['us', 'us', 'eu'])
})
