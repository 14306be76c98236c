import { fnv1a } from '../../../base/rng.ts'
import type { Deadline } from '../../../base/runtime-port.ts'
import type { MatchStore } from '../ports.ts'

/** Each topic has its own shards, so that a backlog in one does not delay the others. Stored keys depend on both numbers. */
export const SHARDS = 4
export const BUCKET_MS = 3_600_000

const TIME_DIGITS = 15

/** Makes a server check a match at a given wall time. */
export interface Reminder {
  /** A queue has one topic for its results and one for its timers. */
  readonly topic: string
  readonly matchId: string
  readonly dueAtMs: number
}

/** Keys sort by time, and a repeated reminder replaces itself. */
export function reminderKey(dueAtMs: number, matchId = ''): string {
  return `${String(Math.ceil(dueAtMs)).padStart(TIME_DIGITS, '0')} ${matchId}`
}

export function parseReminder(key: string): { readonly dueAtMs: number; readonly matchId: string } {
  return { dueAtMs: Number(key.slice(0, TIME_DIGITS)), matchId: key.slice(TIME_DIGITS + 1) }
}

export function shardName(topic: string, shard: number): string {
  return `${topic} ${shard}`
}

export function reminderPartition(shard: string, key: string): string {
  return `${shard} ${Math.floor(parseReminder(key).dueAtMs / BUCKET_MS)}`
}

export function addReminder(
  store: Pick<MatchStore, 'putEntry'>,
  { topic, matchId, dueAtMs }: Reminder,
  deadline: Deadline,
): Promise<void> {
  const key = reminderKey(dueAtMs, matchId)
  const partition = reminderPartition(shardName(topic, fnv1a(matchId) % SHARDS), key)
  return store.putEntry('match_reminders', partition, { key, value: '' }, deadline)
}
