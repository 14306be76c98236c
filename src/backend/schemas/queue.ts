/// <reference types="zod-openapi" />
import { z } from 'zod'
import { timestamp } from './session.ts'
import { MAX_RECENT_MATCHES, type QueueOverview, WINDOW_MINUTES } from '../matchmaking/queue-report.ts'
import { QUEUE_MODES } from '../matchmaking/queue.ts'
import type { MeshMember } from '../regions/discovery/mesh-port.ts'

const count = z.int().min(0)
const server = z.strictObject({ name: z.string(), region: z.string().optional() })

const queue = z.strictObject({
  queue: z.string(),
  mode: z.enum(QUEUE_MODES),
  async: z.literal(true).optional().describe('Present if the queue is asynchronous.'),
  matcher: server.nullable().describe('The server that matches the tickets. Null if none is available.'),
  waiting: count.nullable().describe('The size of the queue. Null if the matcher did not respond.'),
  oldest_wait_ms: count.nullable().describe('The age of the oldest waiting ticket, if there is one.'),
  matched: count.describe('The number of tickets that were matched in the last `window_seconds`.'),
  timed_out: count.describe('The number of tickets that timed out in the last `window_seconds`.'),
  voided_matches: count.describe('The number of matches that failed to start in the last `window_seconds`.'),
  mean_wait_ms: count.nullable().describe('The mean wait of the matched tickets, if there are any.'),
  max_wait_ms: count.nullable().describe('The longest wait of the matched tickets, if there are any.'),
})

const recentMatch = z.strictObject({
  match_id: z.string(),
  queue: z.string(),
  status: z.enum(['placing', 'running', 'ended']),
  region: z.string(),
  players: count,
  started_at: timestamp,
})

export const queueList = z
  .strictObject({
    queues: z.array(queue).describe('Empty if matchmaking is off.'),
    window_seconds: count.describe('How many seconds of recent activity the queue statistics cover.'),
    recent_matches: z.array(recentMatch).describe(`The last ${MAX_RECENT_MATCHES} matches, newest first.`),
    unresponsive_servers: z
      .array(server)
      .describe(
        'The servers that did not respond. Their queue statistics and recent matches are not included.',
      ),
  })
  .meta({ id: 'QueueList' })

export type QueueList = z.infer<typeof queueList>

export function queueListView({ queues, matches, unresponsive }: QueueOverview): QueueList {
  const serverView = ({ name, descriptor }: MeshMember) => ({
    name,
    ...(descriptor && { region: descriptor.region }),
  })
  return {
    queues: queues.map(({ name, mode, isAsync, matcher, size, totals }) => ({
      queue: name,
      mode,
      ...(isAsync && { async: true }),
      matcher: matcher ? serverView(matcher) : null,
      waiting: size?.waiting ?? null,
      oldest_wait_ms: size?.waiting ? Math.round(size.oldestWaitMs) : null,
      matched: totals.matched,
      timed_out: totals.timedOut,
      voided_matches: totals.voided,
      mean_wait_ms: totals.matched > 0 ? Math.round(totals.totalWaitMs / totals.matched) : null,
      max_wait_ms: totals.matched > 0 ? Math.round(totals.maxWaitMs) : null,
    })),
    window_seconds: WINDOW_MINUTES * 60,
    recent_matches: matches.map((match) => ({
      match_id: match.matchId,
      queue: match.queue,
      status: match.status,
      region: match.region,
      players: match.players,
      started_at: new Date(match.startedAtMs).toISOString(),
    })),
    unresponsive_servers: unresponsive.map(serverView),
  }
}
