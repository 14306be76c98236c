import { z } from 'zod'
import type { ReportDiscard } from '../../base/discards.ts'
import { entryList, readEntries, readValue } from '../../platform/tolerant-reader.ts'
import type { MeshMember } from '../regions/discovery/mesh-port.ts'
import { selectMatcher } from './offers.ts'
import { QUEUE_MODES } from './queue.ts'

export const WINDOW_MINUTES = 15
export const MAX_RECENT_MATCHES = 20

const count = z.int().min(0)
/** The upper limit keeps a timestamp within the four-digit years of RFC 3339. */
const milliseconds = z.number().min(0).max(Date.UTC(9999, 0))

const queueTotals = z.object({
  matched: count,
  timedOut: count,
  voided: count,
  totalWaitMs: milliseconds,
  maxWaitMs: milliseconds,
})

const recentMatch = z.object({
  matchId: z.string(),
  version: count,
  status: z.enum(['placing', 'running', 'ended']),
  queue: z.string(),
  region: z.string(),
  players: count,
  startedAtMs: milliseconds,
})

const reportedQueue = z.object({
  name: z.string(),
  mode: z.enum(QUEUE_MODES),
  isAsync: z.literal(true).optional(),
  waiting: count,
  oldestWaitMs: milliseconds,
  totals: queueTotals,
})

const queueReport = z.object({ queues: entryList, matches: entryList })

/** One server's response to the mesh query. */
export interface QueueReport {
  readonly queues: readonly z.infer<typeof reportedQueue>[]
  readonly matches: readonly RecentMatch[]
}

export type QueueTotals = z.infer<typeof queueTotals>
export type RecentMatch = z.infer<typeof recentMatch>
export type QueueOverview = ReturnType<typeof mergeReports>

export const NO_TOTALS: QueueTotals = { matched: 0, timedOut: 0, voided: 0, totalWaitMs: 0, maxWaitMs: 0 }

export function sumTotals(totals: readonly QueueTotals[]): QueueTotals {
  return totals.reduce(
    (a, b) => ({
      matched: a.matched + b.matched,
      timedOut: a.timedOut + b.timedOut,
      voided: a.voided + b.voided,
      totalWaitMs: a.totalWaitMs + b.totalWaitMs,
      maxWaitMs: Math.max(a.maxWaitMs, b.maxWaitMs),
    }),
    NO_TOTALS,
  )
}

/**
 * Returns the latest version of each of the most recently started matches. Every server sorts matches by start time. If
 * a match is in the merged list, the server that recorded its final status therefore still reports it.
 */
export function newestMatches(matches: readonly RecentMatch[]): RecentMatch[] {
  const byVersion = matches.toSorted((a, b) => a.version - b.version)
  return [...new Map(byVersion.map((match) => [match.matchId, match])).values()]
    .sort((a, b) => b.startedAtMs - a.startedAtMs || (a.matchId < b.matchId ? -1 : 1))
    .slice(0, MAX_RECENT_MATCHES)
}

/** Merges this server's report with its peers' reports, keyed by member name. A malformed report counts as missing. */
export function mergeReports(
  own: QueueReport,
  responses: ReadonlyMap<string, unknown>,
  members: readonly MeshMember[],
  isHealthy: (member: MeshMember) => boolean,
  reportDiscard: ReportDiscard,
) {
  const reports = [{ ...own, member: members.find(({ isSelf }) => isSelf) }]
  const unresponsive: MeshMember[] = []
  for (const member of members.filter(({ isSelf, status }) => !isSelf && status !== 'left')) {
    const report = responses.has(member.name) && parseReport(responses.get(member.name), reportDiscard)
    if (report) reports.push({ ...report, member })
    else unresponsive.push(member)
  }
  const byName = new Map<string, QueueReport['queues'][number] & { digest: string }>()
  for (const report of reports)
    for (const queue of report.queues) {
      // If servers have different queue files, the first server's report determines the queue's mode and matcher.
      const digest = report.member?.descriptor?.queueDigests?.[queue.name] ?? ''
      const merged = byName.get(queue.name) ?? { ...queue, digest, waiting: 0, totals: NO_TOTALS }
      byName.set(queue.name, {
        ...merged,
        waiting: merged.waiting + queue.waiting,
        oldestWaitMs: Math.max(merged.oldestWaitMs, queue.oldestWaitMs),
        totals: sumTotals([merged.totals, queue.totals]),
      })
    }
  const queues = [...byName.values()].map(({ digest, waiting, oldestWaitMs, ...queue }) => {
    const matcher = selectMatcher({ name: queue.name, digest }, members.filter(isHealthy))
    const isSizeKnown = !unresponsive.some((member) => member === matcher)
    return { ...queue, matcher, size: isSizeKnown ? { waiting, oldestWaitMs } : undefined }
  })
  return { queues, matches: newestMatches(reports.flatMap(({ matches }) => matches)), unresponsive }
}

function parseReport(response: unknown, reportDiscard: ReportDiscard): QueueReport | undefined {
  const report = readValue(queueReport, response, 'queue_report', reportDiscard)
  if (!report) return undefined

  return {
    ...report,
    queues: readEntries(reportedQueue, report.queues, 'queue_report', reportDiscard),
    matches: readEntries(recentMatch, report.matches, 'queue_report', reportDiscard),
  }
}
