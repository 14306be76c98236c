import { type MatchConfig, MAX_STATE_BYTES } from '../backend/matches/match-config.ts'
import type { Member } from '../backend/matches/match.ts'
import type { Rules } from '../backend/matches/rules/rules.ts'
import { isValidMaxStateKib, MAX_STATE_KIB_RANGE } from '../backend/matches/rules/state-limit.ts'
import { PERMISSIVE_QUEUE, toMember } from '../backend/matchmaking/standalone-match.ts'
import { check } from '../client/arguments.ts'
import type { LocalOptions } from './options.ts'
import { pageRules } from './page-rules.ts'

export interface Setup {
  readonly config: MatchConfig
  readonly members: readonly Member[]
}

/** Checks a game's options, and turns them into what a server gets from its queue file and from the tickets. */
export function toSetup(
  rules: Rules,
  { players, queue = {} }: Pick<LocalOptions, 'players' | 'queue'>,
): Setup {
  const isModule = typeof rules?.reduce === 'function' && typeof rules.view === 'function'
  check(isModule, 'rules', 'be a module that exports reduce and view')
  check(Array.isArray(players) && players.length > 0, 'players', 'list at least one player')
  check(typeof queue === 'object' && queue !== null, 'queue', "be an object, such as { name: 'duel' }")

  const members = players.map((player, seat) => toMember(player, seat % (queue.teams ?? Infinity), 0))
  const {
    name = 'local',
    teams = Math.max(...members.map(({ team }) => team + 1)),
    team_size: teamSize = PERMISSIVE_QUEUE.teamSize,
    min_players: minPlayers = members.length,
    max_minutes: maxMinutes = PERMISSIVE_QUEUE.maxDurationMs / 60_000,
    max_state_kib: maxStateKib = MAX_STATE_BYTES / 1024,
  } = queue
  check(Number.isFinite(maxMinutes) && maxMinutes > 0, 'max_minutes', 'be a positive number')
  check(isValidMaxStateKib(maxStateKib), 'max_state_kib', `be ${MAX_STATE_KIB_RANGE}`)

  for (const { userId, team } of members) {
    const isUnique = members.filter((other) => other.userId === userId).length === 1
    const teammates = members.filter((other) => other.team === team)
    const hasSeat = Number.isInteger(team) && team >= 0 && team < teams && teammates.length <= teamSize
    check(typeof userId === 'string' && isUnique, 'players', 'each have their own user ID')
    check(hasSeat, 'players', `fit into the queue's ${teams} teams of ${teamSize}`)
  }

  const config = {
    ...PERMISSIVE_QUEUE,
    name,
    teams,
    teamSize,
    minPlayers,
    maxDurationMs: Math.round(maxMinutes * 60_000),
    maxStateBytes: maxStateKib * 1024,
    isAsync: queue.async || undefined,
    rules: pageRules(rules),
  }
  return { config, members }
}
