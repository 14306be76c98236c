import type { Logger } from '../../base/logger-port.ts'
import type { Runtime } from '../../base/runtime-port.ts'
import {
  currentEpoch,
  currentRegion,
  hasStarted,
  type Match,
  type Member,
  startTimeMs,
} from '../matches/match.ts'
import type { MatchListener } from '../matches/ports.ts'
import { newMembers, participants } from '../matches/roster.ts'
import type { MatchmakingMetrics, QueueSize, TicketListener } from './ports.ts'
import {
  newestMatches,
  NO_TOTALS,
  type QueueReport,
  type QueueTotals,
  type RecentMatch,
  sumTotals,
  WINDOW_MINUTES,
} from './queue-report.ts'
import { queueMode, type Queues } from './queue.ts'
import type { Offer, Ticket } from './ticket.ts'

export interface QueueMonitorDeps {
  readonly queues: Queues
  readonly waiting: (queue: string) => readonly Offer[]
  readonly metrics?: MatchmakingMetrics | undefined
  readonly runtime: Runtime
  readonly log: Logger
}

/**
 * Derives metrics, log lines and a report from this server's writes. Each write is counted by only one server, so the
 * counts can be summed across servers.
 */
export class QueueMonitor implements MatchListener, TicketListener {
  readonly #deps: QueueMonitorDeps
  /** The totals for each queue, grouped by minute. Only the minutes in the reporting window are kept. */
  readonly #minutes = new Map<number, Map<string, QueueTotals>>()
  #recentMatches: readonly RecentMatch[] = []

  constructor(deps: QueueMonitorDeps) {
    this.#deps = deps
    deps.metrics?.observe([...deps.queues.keys()], (queue) => this.#size(queue))
  }

  ticketChanged({ request, closed }: Ticket): void {
    if (!request) return
    this.#deps.metrics?.ticketChanged(request.queue, closed ?? 'created')
    if (closed === 'timed_out') this.#add(request.queue, { timedOut: 1 })
  }

  matchChanged(match: Match, previous: Match | undefined): void {
    const { metrics, log } = this.#deps
    const { matchId, version, status, queue } = match
    const startedAtMs = startTimeMs(match)
    if (previous && hasStarted(previous)) this.#countWaits(match, newMembers(match, previous))
    if (status === previous?.status) return
    if (status === 'void' || (status === 'lobby' && previous)) {
      metrics?.matchChanged(queue, 'voided')
      this.#add(queue, { voided: 1 })
      return
    }
    if (startedAtMs === undefined || status === 'lobby') return
    const members = participants(match)
    const region = currentRegion(match)
    const fields = { match_id: matchId, queue, of_region: region, epoch: currentEpoch(match) || undefined }
    if (!previous || !hasStarted(previous)) {
      log.info('match started', { ...fields, players: members.length })
      metrics?.matchChanged(queue, 'started')
      if (!match.lobby) this.#countWaits(match, members)
    }
    if (match.status === 'ended') {
      log.info('match ended', { ...fields, end_reason: match.endReason })
      metrics?.matchEnded(queue, match.endReason)
    } else if (status === 'placing') {
      log.info('match is failing over', fields)
      metrics?.failoverStarted(queue)
    }
    const recent = { matchId, version, status, queue, region, players: members.length, startedAtMs }
    this.#recentMatches = newestMatches([...this.#recentMatches, recent])
  }

  report(): QueueReport {
    this.#dropOldMinutes()
    const queues = [...this.#deps.queues.values()].map((queue) => ({
      name: queue.name,
      mode: queueMode(queue),
      isAsync: queue.isAsync,
      ...this.#size(queue.name),
      totals: sumTotals([...this.#minutes.values()].flatMap((totals) => totals.get(queue.name) ?? [])),
    }))
    return { queues, matches: [...this.#recentMatches] }
  }

  #countWaits(match: Match, members: readonly Member[]): void {
    const { queue } = match
    const startedAtMs = startTimeMs(match) ?? 0
    for (const { queuedAtMs, joinedAtMs } of members) {
      // The timestamps can come from different servers, so clock skew could make the wait negative.
      const waitMs = Math.max(0, Math.max(startedAtMs, joinedAtMs) - queuedAtMs)
      this.#deps.metrics?.ticketMatched(queue, waitMs / 1000)
      this.#add(queue, { matched: 1, totalWaitMs: waitMs, maxWaitMs: waitMs })
    }
  }

  #size(queue: string): QueueSize {
    const offers = this.#deps.waiting(queue)
    const nowMs = this.#deps.runtime.wallNowMs()
    const oldestWaitMs = offers.reduce((max, { createdAtMs }) => Math.max(max, nowMs - createdAtMs), 0)
    return { waiting: offers.length, oldestWaitMs }
  }

  #add(queue: string, change: Partial<QueueTotals>): void {
    this.#dropOldMinutes()
    const minute = this.#currentMinute()
    const totals = this.#minutes.get(minute) ?? new Map<string, QueueTotals>()
    totals.set(queue, sumTotals([totals.get(queue) ?? NO_TOTALS, { ...NO_TOTALS, ...change }]))
    this.#minutes.set(minute, totals)
  }

  #dropOldMinutes(): void {
    const oldest = this.#currentMinute() - WINDOW_MINUTES
    for (const minute of this.#minutes.keys()) if (minute < oldest) this.#minutes.delete(minute)
  }

  #currentMinute(): number {
    return Math.floor(this.#deps.runtime.monotonicNowMs() / 60_000)
  }
}
