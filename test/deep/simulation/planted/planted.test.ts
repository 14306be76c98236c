import { describe, expect, it } from '@jest/globals'
import { checkFleetSeed, SEEDS_THAT_COVER } from '../../../simulation/fleet/fleet-seeds.ts'
import { findBug, type Search } from '../../../simulation/planted/find-bug.ts'
import { PLANTED_BUGS } from '../../../simulation/planted/backend-bugs.ts'
import type { PlantedBug } from '../../../simulation/planted/planted-bug.ts'
import { PLANTED_SEEDS } from '../../../simulation/planted/planted-seeds.ts'

const SECONDS = 20
/**
 * Any change to the servers changes what each seed does. Until `npm run test:simulation -- planted` updates the pinned
 * seeds, the test searches this many seeds for the bug.
 */
const SEARCHED_SEEDS = 120

/** Many bugs share a seed and a plan, so they also share the run without a bug. */
const cleanRuns = new Map<string, ReturnType<typeof checkFleetSeed>>()

function cleanRun(seed: number, plan: PlantedBug['plan']) {
  const key = JSON.stringify([seed, plan])
  const run = cleanRuns.get(key) ?? checkFleetSeed(seed, { seconds: SECONDS, twice: false, plan })
  cleanRuns.set(key, run)
  return run
}

const searches = new Map<string, Promise<Search>>()

function search(bug: PlantedBug): Promise<Search> {
  const range = { from: PLANTED_SEEDS[bug.name] ?? 1, seeds: SEARCHED_SEEDS }
  const found = searches.get(bug.name) ?? findBug(bug, SECONDS, range)
  searches.set(bug.name, found)
  return found
}

describe('the history checker', () => {
  it.each(PLANTED_BUGS.map((bug) => [bug.name, bug] as const))('[SIM-13] detects: %s', async (_name, bug) => {
    const { seed = 1, rules } = await search(bug)
    expect(rules).not.toEqual([])
    // `main.deep.test.ts` already runs these seeds without a bug.
    if (!bug.plan && seed <= SEEDS_THAT_COVER) return
    expect((await cleanRun(seed, bug.plan)).violations).toEqual([])
  })

  it.each([
    [
      '[MATCH-120]',
      'a result was never delivered',
      'the sweep passes a failed delivery without a new reminder',
    ],
    ['[MATCH-120]', 'two webhooks of a match differ', 'a repeated webhook has a new end time'],
    ['[MATCH-121]', 'a report replaced a live game server', 'reports ignore heartbeats'],
    [
      '[MATCH-122]',
      'a match stopped waiting for a game server too early',
      'a lack of capacity counts as a failed allocation',
    ],
    [
      '[MATCH-123]',
      'an acknowledged result was dropped',
      'a result is acknowledged although the match ended without it',
    ],
    [
      '[LOBBY-20]',
      'a match has more members than seats',
      'a join does not count the seats again after a conflict',
    ],
    ['[LOBBY-20]', 'a player is in two matches', 'a new ticket replaces the ticket of a running match'],
    ['[LOBBY-21]', 'a ticket has two outcomes', 'a join ignores the roster version after a conflict'],
    ['[LOBBY-21]', 'a player is stuck after the faults ended', 'a pending claim on a lobby is never voided'],
    ['[RULES-20]', 'an update was applied twice', 'a retried move is applied again'],
    [
      '[RULES-20]',
      'an acknowledged update was lost',
      'a move is acknowledged although its outcome is unknown',
    ],
    [
      '[RULES-21]',
      "a player received another player's secret",
      'a match forgets that it has rules when it ends',
    ],
  ])('%s reports that %s if %s', async (_id, rule, name) => {
    const bug = PLANTED_BUGS.find((planted) => planted.name === name)
    expect(bug && (await search(bug)).rules).toContain(rule)
  })
})
