import { canonical, type Json } from '../../../../base/exact-json.ts'
import type { History } from '../history.ts'
import {
  type KafkaOperation,
  type KeyLog,
  logsByKey,
  type PollOperation,
  extractPolls,
} from './kafka-history.ts'
import { groupAnomalies, toVerdict, shortValue } from './verdict.ts'

const ANOMALIES = {
  'inconsistent-offsets': 'different messages at the same offset',
  duplicate: 'the same message at several offsets',
  unsent: 'messages that were polled but never sent',
  G1a: 'messages that were polled although their send failed',
  'lost-write': 'acknowledged messages that every poll skipped',
  unseen: 'acknowledged messages that no poll ever reached',
  'poll-skip': 'messages skipped between two polls by one client',
  'nonmonotonic-poll': 'old messages returned to the same client again',
  'int-poll-skip': 'messages skipped within one poll',
  'int-nonmonotonic-poll': 'messages out of order within one poll',
  'nonmonotonic-send': 'decreasing offsets for sends from one client',
  'precommitted-read': 'messages that were polled before they were sent',
} as const

type AnomalyType = keyof typeof ANOMALIES

interface KafkaAnomaly {
  readonly type: AnomalyType
  readonly key: string
  readonly what: Readonly<Record<string, Json>>
}

const MAX_LISTED = 8

/**
 * Checks that each key is an append-only log. Offsets and messages must map one to one, and clients must read in order
 * without skipping messages.
 */
export function checkKafka(history: History<KafkaOperation>) {
  const logs = logsByKey(history)
  const anomalies = [
    ...[...logs.values()].flatMap((log) => [
      ...offsetAnomalies(log),
      ...polledAnomalies(log),
      ...unpolledAnomalies(log),
    ]),
    ...sendOrderAnomalies(history),
    ...pollOrderAnomalies(history, logs),
  ]
  const groups = groupAnomalies(anomalies, ANOMALIES, formatAnomaly, MAX_LISTED)
  const types = groups.map(({ type }) => type)
  const polledCount = [...logs.values()].reduce((sum, { polledAt }) => sum + polledAt.size, 0)
  const infos = history.filter(({ f, outcome }) => outcome === 'info' && f !== 'crash')
  return {
    ...toVerdict(
      groups.map(({ text }) => text),
      polledCount === 0 && 'no poll returned a message',
    ),
    'bad-error-types': types,
    'error-types': types,
    'info-txn-causes': [...new Set(infos.map(({ error }) => error ?? 'unfinished'))],
    'worst-realtime-lag': worstRealtimeLag(history, logs),
    'send-count': history.filter(({ f, outcome }) => f === 'send' && outcome === 'ok').length,
    'polled-count': polledCount,
    errors: Object.fromEntries(groups.map(({ type, count, first }) => [type, { count, first }])),
  }
}

function formatAnomaly({ key, what }: KafkaAnomaly): string {
  const fields = Object.entries({ key, ...what })
  return fields.map(([name, value]) => `${name} ${shortValue(value)}`).join(', ')
}

function* offsetAnomalies(log: KeyLog): Generator<KafkaAnomaly> {
  const { key } = log
  for (const [offset, messages] of log.messagesAt) {
    if (messages.size > 1)
      yield { type: 'inconsistent-offsets', key, what: { offset, messages: [...messages.values()] } }
  }
  for (const [id, offsets] of log.offsetsByMessage) {
    const message = log.sendByMessage.get(id)?.msg ?? id
    if (offsets.size > 1) yield { type: 'duplicate', key, what: { message, offsets: [...offsets] } }
  }
}

/** Finds messages that appeared in a poll but had not been sent. */
function polledAnomalies({ key, polledAt, sendByMessage }: KeyLog): KafkaAnomaly[] {
  return [...polledAt].flatMap(([id, polled]): KafkaAnomaly[] => {
    const send = sendByMessage.get(id)
    if (!send) return [{ type: 'unsent', key, what: { message: id } }]
    const what = { message: send.msg, process: send.operation.process }
    if (send.operation.outcome === 'fail') return [{ type: 'G1a', key, what }]
    if (polled.order < send.operation.invokedOrder) return [{ type: 'precommitted-read', key, what }]
    return []
  })
}

/** Finds acknowledged messages that no poll returned. */
function unpolledAnomalies({ key, sends, polledAt, highestPolled }: KeyLog): KafkaAnomaly[] {
  return sends.flatMap(({ msg, offset, operation }): KafkaAnomaly[] => {
    if (offset === undefined || operation.outcome !== 'ok' || polledAt.has(canonical(msg))) return []
    const what = { message: msg, offset, process: operation.process }
    return [{ type: offset < highestPolled ? 'lost-write' : 'unseen', key, what }]
  })
}

/** When one process sends several messages to the same key, the acknowledged messages must get increasing offsets. */
function sendOrderAnomalies(history: History<KafkaOperation>): KafkaAnomaly[] {
  const last = new Map<string, number>()
  return history.flatMap(({ f, process, value, result }): KafkaAnomaly[] => {
    if (f !== 'send' || !result) return []
    const { key, msg } = value
    const { offset } = result
    const before = last.get(`${process} ${key}`)
    last.set(`${process} ${key}`, offset)
    if (before === undefined || before < offset) return []
    return [{ type: 'nonmonotonic-send', key, what: { process, message: msg, offsets: [before, offset] } }]
  })
}

/**
 * A process must read each key in order and without gaps, both within a poll and across polls. An `assign` operation
 * resets the process's position.
 */
function pollOrderAnomalies(
  history: History<KafkaOperation>,
  logs: ReadonlyMap<string, KeyLog>,
): KafkaAnomaly[] {
  const positions = new Map<number, Map<string, number>>()
  return history.flatMap((operation) => {
    const { process } = operation
    if (operation.f === 'assign' && operation.outcome !== 'fail') positions.delete(process)
    const offsets = positions.get(process) ?? new Map<string, number>()
    positions.set(process, offsets)
    return extractPolls(operation).flatMap(([key, pairs]) =>
      pairs.flatMap(([to], index): KafkaAnomaly[] => {
        const from = offsets.get(key)
        offsets.set(key, to)
        const step = from === undefined ? 1 : (logs.get(key)?.distance(from, to) ?? 1)
        if (from === undefined || step === 1) return []
        const type = step > 1 ? 'poll-skip' : 'nonmonotonic-poll'
        return [{ type: index === 0 ? type : `int-${type}`, key, what: { process, offsets: [from, to] } }]
      }),
    )
  })
}

/** Finds the stalest poll. A poll's lag is the age, in seconds, of the first acknowledged message that it missed. */
function worstRealtimeLag(history: History<KafkaOperation>, logs: ReadonlyMap<string, KeyLog>) {
  const known = new Map([...logs].map(([key, log]) => [key, knownSince(log)]))
  let worst: { time: number; process: number; key: string; lag: number } | null = null
  for (const operation of history) {
    if (operation.f !== 'poll' || operation.outcome !== 'ok') continue
    for (const [key, position] of positionsAfter(operation)) {
      const missed = known.get(key)?.find(({ offset }) => offset >= position)
      const lag = missed ? (operation.invokedMs - missed.sinceMs) / 1000 : 0
      if (lag <= (worst?.lag ?? 0)) continue
      worst = { time: operation.invokedMs / 1000, process: operation.process, key, lag }
    }
  }
  return worst
}

function positionsAfter({ value, result }: PollOperation): [string, number][] {
  return Object.entries(value).map(([key, requested]) => {
    const last = result?.msgs[key]?.at(-1)
    return [key, last ? last[0] + 1 : requested]
  })
}

/**
 * Returns the acknowledged offsets in ascending order. For each offset, `sinceMs` is when a client first saw that
 * offset or a higher offset.
 */
function knownSince({ sends, polledAt }: KeyLog) {
  const placed = sends.flatMap(({ offset, msg, operation }) => {
    if (offset === undefined) return []
    const polledMs = polledAt.get(canonical(msg))?.ms ?? Infinity
    return [{ offset, sinceMs: Math.min(operation.completedMs, polledMs) }]
  })
  let sinceMs = Infinity
  return placed
    .toSorted((a, b) => b.offset - a.offset)
    .map((one) => {
      sinceMs = Math.min(sinceMs, one.sinceMs)
      return { offset: one.offset, sinceMs }
    })
    .toReversed()
}
