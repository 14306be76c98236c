import type { MatchConfig } from './match-config.ts'
import {
  currentEpoch,
  type EndedMatch,
  type EndReason,
  hasRules,
  hasStarted,
  type HostedMatch,
  type Hosting,
  isActive,
  isEmpty,
  isVisible,
  type Lobby,
  type LobbyMatch,
  type Match,
  type MatchDraft,
  type MatchFields,
  type Member,
  type PlacingMatch,
  type Rejection,
  type RulesMatch,
  type SharedStateMatch,
  type StartError,
  startTimeMs,
  type VoidMatch,
  type Wait,
} from './match.ts'
import { policyOf } from './policy.ts'

// Every change of a match's status is in this file. docs/understand/architecture.md has the diagram.

type KeyOfAny<T> = T extends unknown ? keyof T : never

/** The fields that only some statuses have. A change of status drops them. */
const STATUS_FIELDS: Record<Exclude<KeyOfAny<Match>, keyof MatchFields>, true> = {
  status: true,
  startedAtMs: true,
  wait: true,
  mode: true,
  rulesSecret: true,
  rulesDigest: true,
  presenceEventCount: true,
  rejectedJoinCount: true,
  excludedUserHashes: true,
  clock: true,
  timerAtMs: true,
  timerFailure: true,
  remindAtMs: true,
  openTurn: true,
  task: true,
  taskRunCount: true,
  taskStartsMs: true,
  serverJson: true,
  endedAtMs: true,
  endReason: true,
  resultJson: true,
  hasRules: true,
  rematchOffer: true,
  rejection: true,
}

type CopiedSetting = 'name' | 'teams' | 'teamSize' | 'isAsync' | 'allowsRejoin'

export function draftMatch(
  matchId: string,
  { name, teams, teamSize, isAsync, allowsRejoin }: Pick<MatchConfig, CopiedSetting>,
  pool: string,
  regions: readonly string[],
  members: readonly Member[],
): MatchDraft {
  return {
    status: 'draft',
    matchId,
    version: 0,
    queue: name,
    pool,
    isAsync,
    regions,
    teams,
    teamSize,
    members,
    rosterVersion: 1,
    backfill: false,
    allowsRejoin,
    expiresAtMs: 0,
    stateJson: 'null',
    stateVersion: 0,
    updateIds: [],
    updateTimesMs: [],
    lobby: undefined,
    hosting: undefined,
    webhook: undefined,
    trace: undefined,
  }
}

export function openLobby(match: MatchDraft | PlacingMatch, lobby: Lobby): LobbyMatch {
  return {
    ...keptFields(match),
    status: 'lobby',
    lobby,
    expiresAtMs: lobby.expiresAtMs,
    webhook: undefined,
  }
}

export function startWithSharedState(
  match: MatchDraft | LobbyMatch,
  config: MatchConfig,
  nowMs: number,
): SharedStateMatch {
  return {
    ...startFields(match, config, nowMs),
    status: 'running',
    mode: 'shared_state',
    startedAtMs: nowMs,
    // Every move rewrites the row, so it drops what only a lobby needs.
    members: match.members.map((member) => ({ ...member, lobbyUpdate: undefined })),
    // A lobby can have the epochs of failed starts from when its queue had an allocator.
    hosting: undefined,
  }
}

/** The caller sends the `start` event to the rules. */
export function startWithRules(
  match: MatchDraft | LobbyMatch,
  config: MatchConfig,
  rulesSecret: string,
  nowMs: number,
): RulesMatch {
  return {
    ...startWithSharedState(match, config, nowMs),
    mode: 'rules',
    rulesSecret,
    clock: { pausedMs: 0, settledAtMs: nowMs, localPausedMs: 0 },
    timerAtMs: undefined,
  }
}

export function placeOnFirstServer(
  match: MatchDraft | LobbyMatch,
  config: MatchConfig,
  hosting: Hosting,
  wait: Wait,
  nowMs: number,
): PlacingMatch {
  return {
    ...startFields(match, config, nowMs),
    status: 'placing',
    startedAtMs: undefined,
    hosting,
    wait,
  }
}

export function placeOnReplacementServer(match: HostedMatch, hosting: Hosting, wait: Wait): PlacingMatch {
  return {
    ...keptFields(match),
    status: 'placing',
    startedAtMs: match.startedAtMs,
    hosting,
    wait,
  }
}

/** Starts or resumes the match on the game server of its current epoch. */
export function runOnGameServer(match: PlacingMatch, serverJson: string, nowMs: number): HostedMatch {
  const epochs = match.hosting.epochs.map((epoch) =>
    epoch.number === currentEpoch(match) ? { ...epoch, isAllocated: true } : epoch,
  )

  return {
    ...keptFields(match),
    status: 'running',
    mode: 'game_server',
    startedAtMs: match.startedAtMs ?? nowMs,
    hosting: { ...match.hosting, epochs },
    serverJson,
  }
}

/** Gives up on a match that is waiting for its first game server. A private match becomes a lobby again. */
export function cancelStart(match: PlacingMatch, startError: StartError): LobbyMatch | VoidMatch {
  if (match.lobby) return openLobby(match, { ...match.lobby, startError })
  return voidMatch(match)
}

export function voidMatch(match: MatchDraft | PlacingMatch): VoidMatch {
  // Nobody sees these profiles, and an erasure would not remove them.
  const members = match.members.map((member) => ({ ...member, profileJson: undefined }))
  return { ...keptFields(match), members, status: 'void', rejection: undefined }
}

/**
 * Rejects the named members and their parties.
 * If no member is named, rejects all, or they would be matched again in a loop.
 */
export function rejectMatch(match: MatchDraft | PlacingMatch, { userIds, reason }: Rejection): VoidMatch {
  const { members } = match
  const groups = new Set(members.filter(({ userId }) => userIds.includes(userId)).map(groupKey))
  const rejected = groups.size > 0 ? members.filter((member) => groups.has(groupKey(member))) : members
  return { ...voidMatch(match), rejection: { userIds: rejected.map(({ userId }) => userId), reason } }
}

/** Returns a row that cancels a claim. After this row is stored, the matcher cannot insert the real match. */
export function voidMissingMatch(matchId: string): VoidMatch {
  return voidMatch(draftMatch(matchId, { name: '', teams: 0, teamSize: 0 }, '', [], []))
}

/** Ends an active match. A public match that never started becomes `void` instead. */
export function closeMatch(
  match: Match,
  endReason: EndReason,
  nowMs: number,
  resultJson = 'null',
): EndedMatch | VoidMatch {
  if (!isActive(match)) return match
  if (match.status === 'placing' && !isVisible(match)) return voidMatch(match)

  return {
    ...keptFields(match),
    status: 'ended',
    startedAtMs: startTimeMs(match),
    endedAtMs: nowMs,
    endReason,
    resultJson,
    hasRules: hasRules(match),
    webhook: hasStarted(match) ? match.webhook : undefined,
  }
}

export function expireMatch(match: Match, nowMs: number): Match {
  if (nowMs < match.expiresAtMs) return match
  return closeMatch(match, isEmpty(match) ? 'abandoned' : 'expired', match.expiresAtMs)
}

/** Identifies a member's party, or the member if they queued alone. */
function groupKey({ userId, partyKey }: Member): string {
  return partyKey === undefined ? `player ${userId}` : `party ${partyKey}`
}

function startFields(match: MatchDraft | LobbyMatch, config: MatchConfig, nowMs: number): MatchFields {
  return {
    ...keptFields(match),
    expiresAtMs: nowMs + (policyOf(match).maxIdleMs ?? config.maxDurationMs),
    webhook: config.webhook === undefined ? undefined : 'pending',
    lobby: match.lobby && { ...match.lobby, startError: undefined },
  }
}

/** Keeps every field except `STATUS_FIELDS`, including those that only a newer version knows. */
function keptFields(match: MatchFields): MatchFields {
  const kept = Object.entries(match).filter(([field]) => !Object.hasOwn(STATUS_FIELDS, field))
  return Object.fromEntries(kept) as unknown as MatchFields
}
