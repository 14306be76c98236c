import { fnv1a } from '../../../base/rng.ts'
import type { Deadline, Priority } from '../../../base/runtime-port.ts'
import type { MatchConfig } from '../match-config.ts'
import { type MatchPolicy, policyOf } from '../policy.ts'
import type { MatchStore } from '../ports.ts'

/**
 * Each topic has its own shards, so that a backlog in one does not delay the others.
 * Stored keys depend on both numbers.
 */
export const SHARDS = 4
export const BUCKET_MS = 3_600_000
/** Keeps a reminder ahead of the sweep, and limits the work that a repeating timer causes. */
export const MIN_AHEAD_MS = 10_000

const TIME_DIGITS = 15

/** A queue has one topic for each part of the schedule, so that a slow receiver of webhooks delays no deadline. */
export type TopicKind = 'deadlines' | 'webhooks'

export interface Topic {
  readonly name: string
  readonly queue: string
  readonly kind: TopicKind
  readonly priority: Priority
  /** If set, a reminder is rewritten with this TTL after its check. */
  readonly handledTtlMs?: number | undefined
}

/** Makes a server check a match at a given wall time. */
export interface Reminder {
  readonly topic: string
  readonly matchId: string
  readonly dueAtMs: number
  /** The version of the row whose write follows this reminder, or 0 if that write needs no fence. */
  readonly version?: number
}

export type DueReminder = Required<Omit<Reminder, 'topic'>>

export function topicName(queue: string, { topicSuffixes }: MatchPolicy, kind: TopicKind): string {
  return queue + topicSuffixes[kind]
}

/** Returns the topics in which the queue's matches can have reminders. */
export function topicsOf(queue: MatchConfig): Topic[] {
  const policy = policyOf(queue)
  const topics: Topic[] = []
  const add = (kind: TopicKind, priority: Priority, handledTtlMs?: number) =>
    topics.push({
      name: topicName(queue.name, policy, kind),
      queue: queue.name,
      kind,
      priority,
      handledTtlMs,
    })

  if (queue.webhook !== undefined)
    add('webhooks', policy.webhookPriority, policy.ttlMs?.handledWebhookReminder)
  if (queue.rules) add('deadlines', 'low')
  return topics
}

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
