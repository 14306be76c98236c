import { hasStarted, type Match } from './match.ts'

/** A player can be matched `MATCH_BURST` times in a row, and then once per `MATCH_INTERVAL_MS`. */
const MATCH_BURST = 5
const MATCH_INTERVAL_MS = 10_000
/** The first member who leaves a match this soon after its start is penalized. */
const EARLY_LEAVE_MS = 30_000
const FIRST_PENALTY_MS = 5_000
const MAX_PENALTY_MS = 300_000
/** The penalty resets once a player has gone this long without one. */
const PENALTY_MEMORY_MS = 3_600_000

/** What a ticket remembers of its player's earlier tickets. */
export interface PlayerHistory {
  /** The last match that started. Each match links to its members' previous matches. */
  readonly lastMatchId?: string | undefined
  /** When the player can again be matched `MATCH_BURST` times in a row. */
  readonly refilledAtMs: number
  readonly penalty?: { readonly atMs: number; readonly ms: number } | undefined
}

interface ClaimedTicket {
  readonly userId: string
  readonly isFromBackend?: boolean | undefined
  readonly history?: PlayerHistory | undefined
}

/**
 * Adds the match that claimed the player's ticket. A void match counts only if the allocator rejected it, or if the
 * player canceled it during allocation.
 */
export function addMatch(
  { history, userId, isFromBackend }: ClaimedTicket,
  match: Match | undefined,
): PlayerHistory | undefined {
  const isFirstToLeave = match?.left[0] === userId
  if (!match || !(hasStarted(match) || match.isRejected || isFirstToLeave)) return history
  const { startedAtMs, firstLeftAtMs = Infinity } = match
  const matchedAtMs = startedAtMs ?? match.hosting?.epochs[0]?.beganAtMs ?? 0
  const isPenalized =
    isFirstToLeave && !isFromBackend && firstLeftAtMs - (startedAtMs ?? firstLeftAtMs) < EARLY_LEAVE_MS
  const previous = history?.penalty
  const previousMs = previous && firstLeftAtMs - previous.atMs < PENALTY_MEMORY_MS ? previous.ms : 0
  const penaltyMs = Math.min(MAX_PENALTY_MS, Math.max(FIRST_PENALTY_MS, 2 * previousMs))
  const debtMs = Math.max(0, (history?.refilledAtMs ?? 0) - matchedAtMs) + MATCH_INTERVAL_MS
  return {
    lastMatchId: hasStarted(match) ? match.matchId : history?.lastMatchId,
    refilledAtMs: matchedAtMs + Math.min(debtMs, MATCH_BURST * MATCH_INTERVAL_MS),
    penalty: isPenalized ? { atMs: firstLeftAtMs, ms: penaltyMs } : previous,
  }
}

/** Returns how long the player must wait before creating a ticket. */
export function cooldownMs(history: PlayerHistory | undefined, nowMs: number): number {
  if (!history) return 0
  const { refilledAtMs, penalty } = history
  const endsAtMs = [
    refilledAtMs - (MATCH_BURST - 1) * MATCH_INTERVAL_MS,
    penalty ? penalty.atMs + penalty.ms : 0,
  ]
  // A wait that is far longer than any cooldown was recorded by a server whose clock was wrong.
  return Math.max(0, ...endsAtMs.map((atMs) => atMs - nowMs).filter((ms) => ms <= 2 * MAX_PENALTY_MS))
}
