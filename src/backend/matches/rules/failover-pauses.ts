import type { OutageMonitor } from '../../regions/outages/outage-monitor.ts'
import type { PeerMonitor } from '../../regions/outages/peer-monitor.ts'
import type { Match, Member, RulesMatch } from '../match.ts'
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
  // This runs several times for every move, so the usual case avoids building the intervals.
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

/** Changes when the match is paused or resumed, and during an outage or a surge. */
export function pauseKey(
  match: RulesMatch,
  outageMonitor: Pick<OutageMonitor, 'phase'>,
  peers: Pick<PeerMonitor, 'failures' | 'surges' | 'isSurging'>,
): string {
  const pauses = [
    ...failoverPauses(match, peers),
    ...peers.surges.filter(({ endMs }) => endMs > match.startedAtMs),
  ]
  return `${outageMonitor.phase} ${pauses.length > 0 && JSON.stringify([pauses, peers.isSurging])}`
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
