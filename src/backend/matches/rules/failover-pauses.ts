import type { PeerMonitor } from '../../regions/outages/peer-monitor.ts'
import type { Match, Member } from '../match.ts'
import { currentMembers } from '../roster.ts'

/** The most that one server's failures pause a match. */
export const MAX_FAILOVER_PAUSE_MS = 15_000

/** An interval of wall time in which a member depended on one server. */
export interface ServerInterval {
  readonly server: string
  readonly startMs: number
  readonly endMs: number
}

/** Returns the intervals in which a member's server had failed. One that is still open ends at its limit. */
export function failoverPauses(match: Match, peers: Pick<PeerMonitor, 'failures'>): ServerInterval[] {
  // This runs for every match twice a second, so the usual case avoids building the intervals.
  const hasFailed = (server: string | undefined) => server !== undefined && peers.failures(server).length > 0
  if (
    !match.members.some((member) => hasFailed(member.server) || hasFailed(member.previousConnection?.server))
  )
    return []

  return currentMembers(match)
    .flatMap(connectionsOf)
    .flatMap(({ server, startMs, endMs }) =>
      peers.failures(server).map((failure) => ({
        server,
        startMs: Math.max(startMs, failure.startMs),
        endMs: Math.min(endMs, failure.endMs, failure.startMs + MAX_FAILOVER_PAUSE_MS),
      })),
    )
}

function connectionsOf(member: Member): ServerInterval[] {
  const {
    server,
    isDisconnected,
    previousConnection: previous,
    joinedAtMs,
    connectedAtMs = joinedAtMs,
  } = member
  if (server === undefined || isDisconnected) return []

  const current = { server, startMs: connectedAtMs, endMs: Infinity }
  if (!previous) return [current]
  return [{ server: previous.server, startMs: previous.connectedAtMs, endMs: connectedAtMs }, current]
}
