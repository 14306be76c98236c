import { SerializedJson } from '../../base/serialized-json.ts'
import { hasStarted, type Match } from '../matches/match.ts'
import { countDepartures, currentMembers, participants } from '../matches/roster.ts'

/**
 * Returns the profiles, the settings and who is ready. If the receiver already has a view with the same
 * `lobbyViewKey`, pass `isRepeat` to omit what cannot have changed.
 */
export function lobbyView(match: Match, isRepeat = false) {
  if (isRepeat && hasStarted(match)) return undefined

  const players = participants(match)
  return {
    ...(!isRepeat && {
      profiles: players.flatMap(({ userId, profileJson = 'null' }) =>
        profileJson === 'null' ? [] : { user_id: userId, profile: new SerializedJson(profileJson) },
      ),
    }),
    ...(match.lobby && { ready: players.flatMap(({ userId, isReady }) => (isReady ? userId : [])) }),
    settings: new SerializedJson(match.settingsJson ?? 'null'),
    ...(match.lobby && !hasStarted(match) && { settings_version: match.lobby.settingsVersion ?? 0 }),
  }
}

/**
 * Changes at the start and with any profile. It never returns to an earlier value, because a client can receive the
 * versions in between over HTTP.
 */
export function lobbyViewKey(match: Match): string {
  const { members, lobby } = match
  const profileCount = members.filter(({ profileJson }) => profileJson !== undefined).length
  const joinCount = currentMembers(match).length + countDepartures(match)
  return `${hasStarted(match)} ${joinCount} ${lobby?.profileChanges} ${profileCount}`
}
