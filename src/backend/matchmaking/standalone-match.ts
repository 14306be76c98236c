// Creates a match without tickets or a store, for `gamemesh/testing` and for local play.
import { serializeInput } from '../matches/json-input.ts'
import { draftMatch, openLobby } from '../matches/life-cycle.ts'
import {
  type MatchConfig,
  MAX_MATCH_PLAYERS,
  MAX_PROFILE_BYTES,
  MAX_SETTINGS_BYTES,
} from '../matches/match-config.ts'
import type { LobbyMatch, Member } from '../matches/match.ts'
import type { RulesPlayer } from '../matches/rules/rules.ts'
import { MAX_TICKET_DATA_BYTES } from './queue.ts'

/** The most permissive queue. The settings for game servers have no effect. */
export const PERMISSIVE_QUEUE = {
  teamSize: MAX_MATCH_PLAYERS,
  minPlayers: 1,
  maxDurationMs: 24 * 3_600_000,
  awayMs: 0,
  backfill: false,
  backfillsPrivate: false,
  webhook: undefined,
  allocator: undefined,
  allocatorTimeoutMs: 0,
  allocationWaitMs: 0,
  serverTimeoutMs: 0,
}

type Player = string | (Partial<RulesPlayer> & { readonly userId: string })

/** The match begins as a lobby, because only a private match can have settings, or players who are not ready. */
export function standaloneLobby(
  matchId: string,
  queue: MatchConfig,
  members: readonly Member[],
  settings: unknown,
): LobbyMatch {
  const settingsJson = serializeInput('settings', MAX_SETTINGS_BYTES, settings)
  return openLobby(
    { ...draftMatch(matchId, queue, '', [], members), backfill: queue.backfill, settingsJson },
    { expiresAtMs: 0, admitsStrangers: true },
  )
}

/** Returns the key of a match's random numbers, so that a seed gives the same game in a test and in a page. */
export function seededSecret(seed: number): string {
  return `seed ${seed}`
}

export function toMember(player: Player, defaultTeam: number, nowMs: number): Member {
  const {
    userId,
    team = defaultTeam,
    skill = 0,
    data = null,
    profile = null,
    ready = true,
  } = typeof player === 'string' ? { userId: player } : player

  return {
    userId,
    team,
    skill,
    dataJson: serializeInput('data', MAX_TICKET_DATA_BYTES, data),
    profileJson: serializeInput('profile', MAX_PROFILE_BYTES, profile),
    isReady: ready || undefined,
    ticketVersion: 1,
    ticketNumber: 1,
    queuedAtMs: nowMs,
    joinedAtMs: nowMs,
  }
}
