import { describe, expect, it } from '@jest/globals'
import { checkHistory } from '#support/simulation/fleet/history/check-history.ts'
import {
  type Feed,
  LiveHistory,
  type ScoreDeletion,
  type SentScore,
} from '#support/simulation/fleet/history/feeds.ts'
import type { Tolerance } from '#support/simulation/fleet/history/history.ts'
import type { HistoryDeps } from '#support/simulation/fleet/history/history-index.ts'
import type { Session } from '#src/backend/sessions/session.ts'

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
  lastRelocation: { from: 'eu', to: 'us', atMs: 30_000 },
}
const tolerance: Tolerance = {
  skewMs: 0,
  mayListsLag: false,
  requestMs: 10,
  unavailableRegions: () => new Set(['eu']),
  lapsedRegions: new Set(),
  healedMs: 0,
}
const first = { atMs: 2, version: 1, status: 'active', region: 'eu' } as const
const second = { atMs: 30_001, version: 2, status: 'active', region: 'us' } as const
const writer = { sinceMs: 1, name: 'c' }
const score = (count: number, times: Partial<SentScore> = {}): SentScore => ({
  userId: 'alice',
  sessionId: 'a',
  writer,
  count,
  score: BigInt(count),
  sentMs: count,
  savedMs: count + 1,
  ...times,
})

interface Scenario extends Partial<Omit<HistoryDeps, 'final' | 'tolerance' | 'stored'>> {
  readonly feed?: Partial<Feed>
  readonly scores?: readonly SentScore[]
  readonly final?: Session
  readonly tolerance?: Partial<Tolerance>
  /** The stored scores, 100 ms apart. Undefined stands for a removal. */
  readonly stored?: readonly (bigint | undefined)[]
  readonly deletion?: Omit<ScoreDeletion, 'userId'>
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
  live.scores.push(...(scenario.scores ?? [score(1), score(2)]))
  if (scenario.deletion) live.deletions.push({ userId: 'alice', ...scenario.deletion })
  const { final = session, stored = [1n, 2n] } = scenario
  const scores = stored.map((value, index) => ({ score: value, fromMs: 100 * index, durableMs: 100 * index }))
  const last = stored.at(-1)
  const found = checkHistory({
    operations: [],
    sessionSettings: { policy: 'resume', ttlMs: TTL_MS },
    tolerance: { ...tolerance, ...scenario.tolerance },
    final: new Map([['a', final]]),
    relocations: new Map([['a', final.lastRelocation ? [final.lastRelocation] : []]]),
    live,
    players: new Map([
      ['alice', { scores, final: last === undefined ? undefined : { score: last, timestamp: 7n } }],
    ]),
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
      'a feed did not relocate its session out of a lost region',
      { tolerance: { lost: { region: 'eu', knownFromMs: 20_000, knownAt: new Set(['eu-1']) } } },
    ],
    [
      'a feed sent an older score after a newer one',
      { feed: { players: new Map([['alice', [7n, 5n, 7n]]]) } },
    ],
    ["a feed did not deliver a player's latest score", { feed: { players: new Map([['alice', [5n]]]) } }],
    ['a saved score was lost', { scores: [score(2), score(3)] }],
    ['a saved score was lost', { scores: [score(2), score(5, { writer: { sinceMs: 4, name: 'd' } })] }],
    ['a saved score was lost', { scores: [score(2, { stampMs: 1 })] }],
    ['a saved score was lost', { stored: [1n, undefined] }],
    ['a deleted score came back', { stored: [2n, undefined, 2n], deletion: { startedMs: 50, doneMs: 150 } }],
    ['an older score replaced a newer one', { scores: [score(1), score(2)], stored: [2n, 1n, 2n] }],
    ['a player has a score that was not sent', { scores: [score(1)] }],
  ])('[SIM-22] detects: %s', (rule, scenario) => {
    expect(broken(scenario)).toContain(rule)
  })
})
