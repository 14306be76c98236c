import { MatchLimitError, MatchRejectedError } from '../errors.ts'
import { checkHost } from '../match-access.ts'
import { isPrivate, type LobbyMatch, type Match, type Member } from '../match.ts'
import { findMember, updateMember } from '../roster.ts'
import { nextVersion } from '../versioned-rows.ts'
import { checkNotRematch } from './rematch.ts'

/**
 * A member can make this many changes at once, and then one per interval. The limit is stored in the row, so it also
 * holds if the member uses several servers.
 */
export const UPDATE_BURST = 10
export const UPDATE_INTERVAL_MS = 1_000

/** An absent value stays as it is. */
export interface LobbyUpdate {
  readonly userId: string
  readonly isReady?: boolean | undefined
  readonly profileJson?: string | undefined
  readonly settingsJson?: string | undefined
  /** The settings that the member is ready for, unless the update has its own. */
  readonly settingsVersion?: number | undefined
  /** The version of the match that the member had when the update was first sent. */
  readonly version?: number | undefined
}

/** Applies all of the update, or none of it. */
export function applyLobbyUpdate(match: Match, update: LobbyUpdate, nowMs: number): Match {
  const member = findMember(match, update.userId)
  if (!member || member.departure)
    throw new MatchRejectedError('forbidden', 'The player has left this match.')

  const changesSettings = differs(update.settingsJson, match.settingsJson)
  const changesProfile = differs(update.profileJson, member.profileJson)
  const changesReady = update.isReady !== undefined && update.isReady !== (member.isReady ?? false)
  // A retry of an applied update must succeed even if the match has started in the meantime.
  if (match.lobby && !changesSettings && !changesProfile && !changesReady) return match

  if (match.status !== 'lobby') throw lobbyClosed()
  if (changesSettings || changesReady) checkNotRematch(match, 'change the settings or your readiness')
  if (changesSettings) checkHost(match, { kind: 'player', userId: member.userId })
  if (changesProfile && member.isProfileLocked)
    throw new MatchRejectedError('forbidden', 'The game’s backend set this profile, so it cannot be changed.')
  checkSettingsVersion(match, update)
  checkOrder(match, update)

  const next = updateMember(match, member, {
    isReady: (update.isReady ?? (member.isReady && !changesSettings)) || undefined,
    profileJson: update.profileJson ?? member.profileJson,
    lobbyUpdate: { version: nextVersion(match), refilledAtMs: chargeUpdate(member, nowMs) },
  })
  const counted = changesProfile ? countProfileChange(next) : next
  return changesSettings ? replaceSettings(counted, update.settingsJson, member.userId) : counted
}

/** Changes the settings for an operator, who is not a member. Safe to retry, even after the start. */
export function applyOperatorSettings(match: Match, settingsJson: string): Match {
  if (!isPrivate(match)) throw new MatchRejectedError('forbidden', 'Only a private lobby has settings.')
  if (!differs(settingsJson, match.settingsJson)) return match

  if (match.status !== 'lobby') throw lobbyClosed()
  checkNotRematch(match, 'change the settings')
  return replaceSettings(match, settingsJson)
}

function lobbyClosed(): MatchRejectedError {
  return new MatchRejectedError('lobby_closed', 'The match is starting, has started or has ended.')
}

function differs(requestedJson: string | undefined, currentJson = 'null'): boolean {
  return requestedJson !== undefined && requestedJson !== currentJson
}

function checkSettingsVersion({ lobby }: LobbyMatch, update: LobbyUpdate): void {
  const { isReady, settingsJson, settingsVersion = 0 } = update
  if (isReady && settingsJson === undefined && settingsVersion !== (lobby.settingsVersion ?? 0))
    throw new MatchRejectedError(
      'settings_changed',
      'The settings have changed. Review them, and confirm again that you are ready.',
    )
}

/** A delayed copy of an update must not undo a later one. */
function checkOrder({ members }: LobbyMatch, { userId, version = Infinity }: LobbyUpdate): void {
  if (members.some((member) => member.userId === userId && (member.lobbyUpdate?.version ?? 0) > version))
    throw new MatchRejectedError(
      'version_conflict',
      'The player has made a later change to this lobby. Try again with the current version.',
    )
}

/** Returns when the member has a full burst again. */
function chargeUpdate({ lobbyUpdate }: Member, nowMs: number): number {
  const burstMs = UPDATE_BURST * UPDATE_INTERVAL_MS
  const usedMs = Math.max(0, (lobbyUpdate?.refilledAtMs ?? 0) - nowMs) + UPDATE_INTERVAL_MS
  if (usedMs <= burstMs) return nowMs + usedMs
  // A time from a server whose clock is far ahead must not block the member.
  if (usedMs > 2 * burstMs) return nowMs + burstMs

  throw new MatchLimitError('lobby_updates', 'The player is changing the lobby too often. Wait a second.')
}

function countProfileChange(match: LobbyMatch): LobbyMatch {
  const { lobby } = match
  return { ...match, lobby: { ...lobby, profileChanges: (lobby.profileChanges ?? 0) + 1 } }
}

function replaceSettings(match: LobbyMatch, settingsJson: string | undefined, senderId?: string): LobbyMatch {
  const { lobby, members } = match
  return {
    ...match,
    settingsJson,
    lobby: { ...lobby, settingsVersion: (lobby.settingsVersion ?? 0) + 1 },
    members: members.map((member) =>
      member.userId === senderId ? member : { ...member, isReady: undefined },
    ),
  }
}
