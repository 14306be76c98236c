import { isRunningWithRules, type Match, type RulesMatch } from '#src/backend/matches/match.ts'
import { drawRandom } from '#src/backend/matches/rules/calls.ts'
import { randomSeed } from '#src/backend/matches/rules/reduce.ts'
import { withoutPadding } from '../guests.ts'
import type { MatchHistory } from './match-history.ts'
import { type GameState, SIM_RULES } from './sim-rules.ts'

/** Checks that a write has the same outcome as its events, applied to the previous row one at a time. */
export function checkBatch(history: MatchHistory, previous: Match, match: Match): void {
  if (!isRunningWithRules(previous)) return

  const stateJson = withoutPadding(match.stateJson)
  const events = (JSON.parse(stateJson) as GameState).events.slice(previous.stateVersion)
  if (events.filter(({ event }) => event.type === 'move').length > 1) history.count('batch of moves')

  const expected = replay(previous, events)
  const isSame =
    expected?.stateJson === stateJson &&
    (!isRunningWithRules(match) || (!expected.hasEnded && expected.timerAtMs === match.timerAtMs))
  if (!isSame)
    history.fail('a batch differs from its moves applied one at a time', `${match.matchId}: ${stateJson}`)
}

/** Returns undefined if one of the events would not have been accepted. */
function replay(previous: RulesMatch, events: GameState['events']) {
  let stateJson = withoutPadding(previous.stateJson)
  let { timerAtMs } = previous
  let hasEnded = false

  for (const [index, { event, nowMs }] of events.entries()) {
    const skipsTimer = event.type === 'move' && nowMs >= (timerAtMs ?? Infinity)
    if (hasEnded || skipsTimer) return undefined

    let draws = 0
    const seed = randomSeed({ ...previous, stateVersion: previous.stateVersion + index })
    const random = () => drawRandom(seed, draws++)
    const outcome = SIM_RULES.reduce(JSON.parse(stateJson), event, {
      players: [],
      queue: previous.queue,
      settings: null,
      previousSummary: null,
      maxStateBytes: 16 * 1_024,
      nowMs,
      random,
    })
    if (!('state' in outcome)) return undefined

    stateJson = JSON.stringify(outcome.state)
    timerAtMs = outcome.timerAtMs ?? (event.type === 'timer' ? undefined : timerAtMs)
    hasEnded = outcome.result !== undefined
  }
  return { stateJson, timerAtMs, hasEnded }
}
