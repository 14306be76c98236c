// In an asynchronous queue, a player who finds nobody gets a seat in the pool's one waiting lobby, and can go offline.
import type { Runtime } from '../../base/runtime-port.ts'
import { ASYNC_MATCH_TTL_MS } from '../matches/async/async-match.ts'
import { ifUnsupported } from '../matches/errors.ts'
import { closeMatch, draftMatch, openLobby } from '../matches/life-cycle.ts'
import type { Attempt } from '../matches/match-rows.ts'
import type { Match } from '../matches/match.ts'
import { policyOf } from '../matches/policy.ts'
import { MAX_MEMBERS } from '../matches/roster.ts'
import type { Versioned } from '../matches/versioned-rows.ts'
import type { Queue } from './queue.ts'
import { isClaimable, type TicketRequest, type TicketState } from './ticket.ts'

const UNREADABLE = { status: 'unreadable' } as const

interface PoolRow extends Versioned {
  readonly matchId: string
}

export function poolKey({ queue, pool }: Pick<TicketRequest, 'queue' | 'pool'>): string {
  return `lobby ${queue} ${pool}`
}

export function needsWaitingLobby(state: TicketState, nowMs: number): boolean {
  const { request, createdAtMs } = state.ticket
  if (!request || request.lobby !== undefined) return false
  return isClaimable(state) && Math.abs(nowMs - createdAtMs) >= policyOf(request).waitingLobbyAfterMs
}

export function isWaitingLobby(match: Match, request: TicketRequest): boolean {
  return match.status === 'lobby' && match.lobby.isPublic === true && poolKey(match) === poolKey(request)
}

/** Neither a damaged row nor a lobby that a newer server has started in a new mode may block a pool. */
async function readLobby(
  attempt: Attempt,
  { matchId }: PoolRow,
): Promise<Match | typeof UNREADABLE | undefined> {
  return typeof matchId === 'string'
    ? attempt.readMatch(matchId).catch(ifUnsupported(UNREADABLE))
    : UNREADABLE
}

/**
 * Returns the pool's lobby, and replaces it if it has closed.
 * A new lobby is stored empty, so that no canceled claim can void it.
 */
export async function openWaitingLobby(
  attempt: Attempt,
  queue: Queue,
  pool: string,
  regions: readonly string[],
  runtime: Runtime,
): Promise<Match> {
  const key = poolKey({ queue: queue.name, pool })
  let row = await attempt.readRow<PoolRow>('match_values', key)

  const current = row && (await readLobby(attempt, row))
  if (current?.status === 'lobby') {
    if (current.members.length < MAX_MEMBERS) return current
    // Players who join and leave in a loop must not block the pool.
    await attempt.writeMatch(current, closeMatch(current, 'expired', runtime.wallNowMs()))
  }

  if (!row || current) {
    const next = { ...row, version: 0, matchId: runtime.newId() }
    row = await attempt.writeRow({
      table: 'match_values',
      key,
      previous: row,
      next,
      ttlMs: ASYNC_MATCH_TTL_MS,
    })
  }
  const lobby = openLobby(draftMatch(row.matchId, queue, pool, regions, []), {
    isPublic: true,
    expiresAtMs: runtime.wallNowMs() + policyOf(queue).lobbyMs,
    admitsStrangers: false,
  })
  return attempt.writeMatch(undefined, lobby)
}
