import { fnv1a } from '../../../base/rng.ts'
import type { Deadline } from '../../../base/runtime-port.ts'
import { type EndedMatch, isActive, type Match } from '../match.ts'
import type { MatchStore } from '../ports.ts'

/** Each queue has its own shards, so that one queue's slow receiver does not delay the others. Stored keys depend on both numbers. */
export const SHARDS = 4
export const BUCKET_MS = 3_600_000

/** Leaves time for the write that ends the match, and for the delivery that follows it. */
const AFTER_END_MS = 5_000
const FIRST_RETRY_MS = 10_000
const RETRY_FACTOR = 1.5
const MAX_RETRY_INTERVAL_MS = 900_000
const TIME_DIGITS = 15

/**
 * A reminder makes a server check at a given time whether a match needs its webhook. Its key is the time and the match
 * ID, so keys sort by time and a repeated reminder replaces itself.
 */
export function reminderKey(dueAtMs: number, matchId = ''): string {
  return `${String(Math.ceil(dueAtMs)).padStart(TIME_DIGITS, '0')} ${matchId}`
}

export function parseReminder(key: string): { readonly dueAtMs: number; readonly matchId: string } {
  return { dueAtMs: Number(key.slice(0, TIME_DIGITS)), matchId: key.slice(TIME_DIGITS + 1) }
}

export function shardName(queue: string, shard: number): string {
  return `${queue} ${shard}`
}

export function reminderPartition(shard: string, key: string): string {
  return `${shard} ${Math.floor(parseReminder(key).dueAtMs / BUCKET_MS)}`
}

export function addReminder(
  store: Pick<MatchStore, 'putEntry'>,
  { matchId, queue }: Match,
  dueAtMs: number,
  deadline: Deadline,
): Promise<void> {
  const key = reminderKey(dueAtMs, matchId)
  const partition = reminderPartition(shardName(queue, fnv1a(matchId) % SHARDS), key)
  return store.putEntry('match_reminders', partition, { key, value: '' }, deadline)
}

/** Returns the time of the reminder that must be stored before `next` is written, if any. */
export function reminderBefore(previous: Match | undefined, next: Match): number | undefined {
  if (next.webhook !== 'pending' || previous?.status === 'ended') return undefined
  const hasReminder = previous?.webhook === 'pending' && previous.expiresAtMs === next.expiresAtMs
  if (isActive(next)) return hasReminder ? undefined : next.expiresAtMs
  const hasEndedEarly = next.status === 'ended' && next.endedAtMs < next.expiresAtMs
  return hasEndedEarly ? next.endedAtMs + AFTER_END_MS : undefined
}

/**
 * Returns the first time after `nowMs` on the match's retry schedule. The schedule is fixed, so that the retries that
 * start from a match's different reminders merge. Its jitter comes from the match ID.
 */
export function nextRetryMs({ matchId, endedAtMs }: EndedMatch, nowMs: number): number {
  let delayMs = FIRST_RETRY_MS * (1 + (fnv1a(matchId) % 1_000) / 1_000)
  while (endedAtMs + delayMs <= nowMs)
    delayMs += Math.min(MAX_RETRY_INTERVAL_MS, delayMs * (RETRY_FACTOR - 1))
  return endedAtMs + delayMs
}
