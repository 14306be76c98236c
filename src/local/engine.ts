import { startWithRules } from '../backend/matches/life-cycle.ts'
import type { MatchConfig } from '../backend/matches/match-config.ts'
import type { LobbyMatch, Match, Member } from '../backend/matches/match.ts'
import { MatchClock } from '../backend/matches/rules/match-clock.ts'
import { RulesEngine } from '../backend/matches/rules/rules-engine.ts'
import { seededSecret, standaloneLobby } from '../backend/matchmaking/standalone-match.ts'
import { type Logger, silentLogger } from '../base/logger-port.ts'
import { PageRuntime } from './page-runtime.ts'

/** Every page has the same run ID, so a reloaded page takes up its pending task at once. */
const RUN_ID = 'local'
/** Rules can start with other fields on another date, so changing this time could make saves incompatible. */
const SAMPLE_START_MS = Date.UTC(2030, 0, 1)

/** Builds the server's rules engine for a cluster of one server that never fails. */
export function createEngine(config: MatchConfig, nowMs: number, log: Logger) {
  const runtime = new PageRuntime(nowMs)
  const clock = new MatchClock({ outages: [] }, { failures: () => [], pauses: [] }, runtime)
  const deps = { runId: RUN_ID, queues: new Map([[config.name, config]]), clock, runtime, log }
  const rules = new RulesEngine(deps)

  return {
    ...deps,
    rules,
    state: rules.view,
    peers: { isGone: () => false, isUnconfirmed: () => false },
    outageMonitor: { isInOutage: false },
  }
}

/** Sends `start` to the rules. The lobby's members can come from an earlier match. */
export function startMatch(
  config: MatchConfig,
  lobby: LobbyMatch,
  secret: string,
  nowMs: number,
  log: Logger,
): Match {
  const members = lobby.members.map((member) => reseat(member, nowMs))
  const match = startWithRules({ ...lobby, members }, config, secret, nowMs)
  return createEngine(config, nowMs, log).rules.apply(match, { type: 'start' }, nowMs)
}

/**
 * Returns the names of the fields with which the rules would start a match of the same players and settings, or
 * undefined if they would not start it. The seed and the time are fixed, so only other rules give other names.
 */
export function initialStateFields(
  config: MatchConfig,
  { members, settingsJson, maxStateBytes }: Match,
): string[] | undefined {
  const lobby = { ...standaloneLobby('sample', config, members, null), settingsJson, maxStateBytes }

  try {
    const { stateJson } = startMatch(config, lobby, seededSecret(1), SAMPLE_START_MS, silentLogger)
    return Object.keys(JSON.parse(stateJson) ?? {}).sort()
  } catch {
    return undefined
  }
}

/** Keeps what a player brought to a match, and drops what they did in it. */
function reseat(member: Member, nowMs: number): Member {
  const { userId, team, skill, dataJson, profileJson, isReady, ticketVersion, ticketNumber } = member
  const ticket = { ticketVersion, ticketNumber, queuedAtMs: nowMs, joinedAtMs: nowMs }
  return { userId, team, skill, dataJson, profileJson, isReady, ...ticket }
}
