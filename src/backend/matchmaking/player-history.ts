import { hasStarted, type LobbyMatch, type Member, rejectionReason, startTimeMs } from '../matches/match.ts'
import { policyOf } from '../matches/policy.ts'
import { updateMember } from '../matches/roster.ts'
import { CooldownError } from './errors.ts'
import { recordSeat } from './match-list.ts'
import { claimedMember, type PlayerHistory, type Ticket, type TicketState } from './ticket.ts'

/** A player can be matched `MATCH_BURST` times in a row, and then once per `MATCH_INTERVAL_MS`. */
export const MATCH_BURST = 5
export const MATCH_INTERVAL_MS = 10_000
export const FIRST_PENALTY_MS = 5_000
export const MAX_PENALTY_MS = 300_000
/** The penalty resets once a player has gone this long without one. */
const PENALTY_MEMORY_MS = 3_600_000

/**
 * Adds the match that claimed the player's ticket. A void match counts only if it rejected the player, or if the player
 * canceled it during allocation. A live lobby counts only if the player created it, started it or played in it.
 */
export function addMatch({ ticket, match }: TicketState): PlayerHistory | undefined {
  const { history, isFromBackend } = ticket
  const member = claimedMember(ticket, match)
  if (!match || !member) return history
  const { departure, joinedAtMs } = member
  const countsAtJoin = policyOf(match).seatCountsAt === 'join'
  const isSeated = countsAtJoin ? match.status !== 'void' : hasStarted(match) && !departure?.isFromLobby
  const isRejected = rejectionReason(match, member.userId) !== undefined
  const isCounted = isSeated || isRejected || departure?.isEarly || ticket.code !== undefined
  if (!isCounted && member.refilledAtMs === undefined) return history
  const matchedAtMs = countsAtJoin ? joinedAtMs : Math.max(startTimeMs(match) ?? 0, joinedAtMs)
  const charged = {
    ...history,
    refilledAtMs: member.refilledAtMs ?? countMatch(history?.refilledAtMs ?? 0, matchedAtMs),
    penalty: departure?.isEarly && !isFromBackend ? nextPenalty(history, departure.atMs) : history?.penalty,
  }
  return recordSeat(charged, match, member.userId)
}

/** A rejected join counts as a match, so that a player cannot repeat it in a loop. */
export function addRejectedJoin(history: PlayerHistory | undefined, nowMs: number): PlayerHistory {
  return { ...history, refilledAtMs: countMatch(history?.refilledAtMs ?? 0, nowMs) }
}

/** Returns the value of `refilledAtMs` after one more match. */
function countMatch(refilledAtMs: number, matchedAtMs: number): number {
  const debtMs = waitMs(refilledAtMs, matchedAtMs) + MATCH_INTERVAL_MS
  return matchedAtMs + Math.min(debtMs, MATCH_BURST * MATCH_INTERVAL_MS)
}

export function checkCooldown(history: PlayerHistory | undefined, nowMs: number): void {
  const waitSeconds = Math.ceil(cooldownMs(history, nowMs) / 1_000)
  if (waitSeconds > 0) throw new CooldownError(waitSeconds)
}

/** Returns how long the player must wait before creating a ticket. */
export function cooldownMs(history: PlayerHistory | undefined, nowMs: number): number {
  if (!history) return 0
  const { refilledAtMs, penalty } = history
  return Math.max(burstWaitMs(refilledAtMs, nowMs), penalty ? waitMs(penalty.atMs + penalty.ms, nowMs) : 0)
}

/** Returns how long the player must wait because of too many matches. */
function burstWaitMs(refilledAtMs: number, nowMs: number): number {
  return waitMs(refilledAtMs - (MATCH_BURST - 1) * MATCH_INTERVAL_MS, nowMs)
}

/** A wait that is far longer than any cooldown was recorded by a server whose clock was wrong. */
function waitMs(untilMs: number, nowMs: number): number {
  return untilMs - nowMs <= 2 * MAX_PENALTY_MS ? Math.max(0, untilMs - nowMs) : 0
}

function nextPenalty(history: PlayerHistory | undefined, atMs: number): PlayerHistory['penalty'] {
  const previous = history?.penalty
  const previousMs = previous && atMs - previous.atMs < PENALTY_MEMORY_MS ? previous.ms : 0
  return { atMs, ms: Math.min(MAX_PENALTY_MS, Math.max(FIRST_PENALTY_MS, 2 * previousMs)) }
}

/**
 * Counts a start as a match against the host's limit. Otherwise, a host could have game servers allocated in a loop.
 */
export function chargeHost(
  match: LobbyMatch,
  host: Member,
  ticket: Ticket | undefined,
  nowMs: number,
): LobbyMatch {
  const refilledAtMs = host.refilledAtMs ?? ticket?.history?.refilledAtMs ?? 0
  const waitSeconds = Math.ceil(burstWaitMs(refilledAtMs, nowMs) / 1_000)
  if (waitSeconds > 0) throw new CooldownError(waitSeconds)
  return updateMember(match, host, { refilledAtMs: countMatch(refilledAtMs, nowMs) })
}
