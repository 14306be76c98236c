import { describe, expect, it } from '@jest/globals'
import { checkHistory } from './check-history.ts'
import { type Feed, LiveHistory, type SentScore } from './feeds.ts'
import type { Tolerance } from './history.ts'
import type { HistoryDeps } from './history-index.ts'
import type { Session } from '../../../../src/backend/sessions/session.ts'

const TTL_MS = 10_000
const LATE_MS = 60_000

const session: Session = {
  sessionId: 'a',
  userId: 'alice',
  region: 'us',
  startedAtMs: 0,
  status: 'active',
  epoch: 1,
  version: 2,
  lastMove: { from: 'eu', to: 'us', atMs: 30_000 },
}
const tolerance: Tolerance = {
  skewMs: 0,
  jumpMs: 0,
  mayListsLag: false,
  requestMs: 10,
  unavailableRegions: new Set(['eu']),
  lapsedRegions: new Set(),
  healedMs: 0,
}
const first = { atMs: 2, version: 1, status: 'active', region: 'eu' } as const
const second = { atMs: 30_001, version: 2, status: 'active', region: 'us' } as const
const score = (write: number, times: Partial<SentScore> = {}): SentScore => ({
  userId: 'alice',
  sessionId: 'a',
  write,
  score: write,
  sentMs: write,
  savedMs: write + 1,
  ...times,
})

interface Scenario extends Partial<Omit<HistoryDeps, 'final' | 'tolerance' | 'stored'>> {
  readonly feed?: Partial<Feed>
  readonly scores?: readonly SentScore[]
  readonly final?: Session
  readonly tolerance?: Partial<Tolerance>
  /** The sequence numbers of the stored writes, in storage order. */
  readonly stored?: readonly number[]
  readonly storedBy?: string
}

/** Returns the rules that are violated for a client that has followed the session from its start. */
function broken(scenario: Scenario = {}) {
  const live = new LiveHistory()
  const opened = live.open({
    client: 'c',
    sessionId: 'a',
    server: 'eu-1',
    region: 'eu',
    startedMs: 0,
    after: 0,
  })
  Object.assign(opened, { openedMs: 1, updates: [first, second] }, scenario.feed)
  live.scores.push(...(scenario.scores ?? []))
  const { final = session, stored = [1, 2], storedBy: sessionId = 'a' } = scenario
  const states = stored.map((number) => ({
    state: { score: BigInt(number), timestamp: 7n },
    writes: [{ sessionId, number }],
  }))
  const found = checkHistory({
    operations: [],
    rules: { policy: 'resume', ttlMs: TTL_MS },
    tolerance: { ...tolerance, ...scenario.tolerance },
    final: new Map([['a', final]]),
    moves: new Map([['a', final.lastMove ? [final.lastMove] : []]]),
    live,
    players: new Map([['alice', states]]),
  })
  return [...new Set(found.map(({ rule }) => rule))]
}

describe('the live feed checker', () => {
  it('[SIM-22] accepts a feed that delivers every version, keeps its session alive and loses no score', () => {
    expect(
      broken({ feed: { players: new Map([['alice', [5n, 7n]]]) }, scores: [score(1), score(2)] }),
    ).toEqual([])
  })

  it.each<[rule: string, scenario: Scenario]>([
    ['a feed sent an older version after a newer one', { feed: { updates: [second, first, second] } }],
    ['a feed sent an older version after a newer one', { feed: { after: 2 } }],
    ['a feed reported an acknowledged session as not found', { feed: { wasNotFound: true } }],
    [
      'a feed sent a session state that was never stored',
      { feed: { updates: [first, { ...second, region: 'eu' }] } },
    ],
    ["a feed did not deliver the session's final state", { feed: { updates: [first] } }],
    ['a client with an active session has no open feed', { feed: { closedMs: LATE_MS } }],
    [
      'a session expired while its feed was open',
      { final: { ...session, status: 'expired', exitedAtMs: LATE_MS, version: 3 } },
    ],
    [
      'a feed did not move its session out of a lost region',
      { tolerance: { lost: { region: 'eu', knownFromMs: 20_000, knownAt: new Set(['eu-1']) } } },
    ],
    [
      'a feed sent an older score after a newer one',
      { feed: { players: new Map([['alice', [7n, 5n, 7n]]]) } },
    ],
    ["a feed did not deliver a player's latest score", { feed: { players: new Map([['alice', [5n]]]) } }],
    ['a saved score was lost', { scores: [score(2), score(3)] }],
    ['a saved score was lost', { scores: [score(2), { ...score(5), sessionId: 'b' }] }],
    ['an older score replaced a newer one', { scores: [score(1), score(2)], stored: [2, 1, 2] }],
    ['a player has a score that was not sent', { scores: [score(1)] }],
  ])('[SIM-22] detects: %s', (rule, scenario) => {
    expect(broken(scenario)).toContain(rule)
  })
})
