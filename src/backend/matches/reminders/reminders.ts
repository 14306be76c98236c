import { fnv1a } from '../../../base/rng.ts'
import type { Deadline } from '../../../base/runtime-port.ts'
import type { MatchStore } from '../ports.ts'

/** Each topic has its own shards, so that a backlog in one does not delay the others. Stored keys depend on both numbers. */
export const SHARDS = 4
export const BUCKET_MS = 3_600_000

const TIME_DIGITS = 15

/** Makes a server check a match at a given wall time. */
export interface Reminder {
  /** A queue has one topic for its webhooks and one for its timers. */
  readonly topic: string
  readonly matchId: string
  readonly dueAtMs: number
  /** In an asynchronous match, the version of the row whose write follows this reminder. */
  readonly version?: number
}

export type DueReminder = Required<Omit<Reminder, 'topic'>>

/** Keys sort by time, and a repeated reminder replaces itself. */
export function reminderKey(dueAtMs: number, matchId = '', version = 0): string {
  const key = `${String(Math.ceil(dueAtMs)).padStart(TIME_DIGITS, '0')} ${matchId}`
  return version > 0 ? `${key} ${version}` : key
}

export function isReminderKey(key: string): boolean {
  return /^\d{15} /.test(key)
}

export function parseReminder(key: string): DueReminder {
  const [dueAtMs, matchId = '', version = 0] = key.split(' ')
  return { dueAtMs: Number(dueAtMs), matchId, version: Number(version) }
}

export function shardName(topic: string, shard: number): string {
  return `${topic} ${shard}`
}

/** Every topic begins with its queue's name, which has no spaces. */
export function queueOfShard(shard: string): string {
  return shard.slice(0, shard.indexOf(' '))
}

export function reminderPartition(shard: string, key: string): string {
  return `${shard} ${Math.floor(parseReminder(key).dueAtMs / BUCKET_MS)}`
}

export function addReminder(
  store: Pick<MatchStore, 'putEntry'>,
  reminder: Reminder,
  deadline: Deadline,
  ttlMs?: number,
): Promise<void> {
  const shard = shardName(reminder.topic, fnv1a(reminder.matchId) % SHARDS)
  return addToShard(store, shard, reminder, deadline, ttlMs)
}

export function addToShard(
  store: Pick<MatchStore, 'putEntry'>,
  shard: string,
  { matchId, dueAtMs, version }: Omit<Reminder, 'topic'>,
  deadline: Deadline,
  ttlMs?: number,
): Promise<void> {
  const key = reminderKey(dueAtMs, matchId, version)
  return store.putEntry('match_reminders', reminderPartition(shard, key), { key, value: '', ttlMs }, deadline)
}
