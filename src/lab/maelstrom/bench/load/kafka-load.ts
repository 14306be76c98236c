import { integerBelow } from '../../../../base/rng.ts'
import { checkKafka } from '../checkers/kafka.ts'
import { checkCommits } from '../checkers/kafka-commits.ts'
import type { KafkaOperation, OffsetsByKey, PairsByKey, SentMessage } from '../checkers/kafka-history.ts'
import type { History } from '../history.ts'
import {
  highestOffsets,
  kafkaClient,
  type KafkaClientState,
  kafkaProbe,
  listCommitted,
  messageItem,
  raise,
  readAllLogs,
} from './kafka-client.ts'
import type { FinalGenerator, Load, LoadContext, LoadKind } from './load.ts'
import { TxnGenerator } from './txn-load.ts'

export const KAFKA: LoadKind = { name: 'kafka', create: kafkaLoad }

const CRASH_EVERY_MS = 30_000
/** The fraction of generated operations that become `assign` operations. */
const ASSIGN_SHARE = 1 / 64
/** On average, one in this many `assign` operations also assigns the keys that have unpolled messages. */
const UNPOLLED_ONE_IN = 3

function kafkaLoad({ options, random, nowMs, nextOrder }: LoadContext): Load {
  const generator = new TxnGenerator({ ...options, maxTxnLength: 1 }, random)
  const shared: KafkaClientState = {
    commits: [],
    acknowledged: new Map(),
    polled: new Map(),
    keys: new Set(),
    nextOrder,
  }
  return {
    next() {
      const [f, key, value] = generator.next()[0] ?? ['r', 0, null]
      if (random.next() < ASSIGN_SHARE) {
        const unpolled = integerBelow(random, UNPOLLED_ONE_IN) === 0 ? unpolledKeys(shared) : []
        return { f: 'assign', value: [...new Set([String(key), ...unpolled])] }
      }
      return f === 'r' ? { f: 'poll', value: {} } : { f: 'send', value: { key: String(key), msg: value } }
    },
    openClient: (connection) => kafkaClient(connection, shared),
    finalGenerator: () => finalPolls(shared, nowMs),
    crashEveryMs: CRASH_EVERY_MS,
    check: (history) => ({
      workload: checkKafka(history as History<KafkaOperation>),
      commits: checkCommits(shared.commits),
    }),
    readState: (connection, done) =>
      listCommitted(connection, shared, [...shared.keys], true, (committed) =>
        readAllLogs(connection, shared, (logs) => done(committed && logs && serializeState(committed, logs))),
      ),
    createProbe: () => kafkaProbe(shared),
    getItems: ({ f, value }) => {
      if (f !== 'send') return []
      const { key, msg } = value as SentMessage
      return [messageItem(key, msg)]
    },
  }
}

function unpolledKeys({ acknowledged, polled }: KafkaClientState): string[] {
  return [...acknowledged].flatMap(([key, offset]) => (offset > (polled.get(key) ?? -1) ? [key] : []))
}

function serializeState(committed: OffsetsByKey, logs: PairsByKey): string {
  const sorted = (byKey: Readonly<Record<string, unknown>>) =>
    Object.entries(byKey).toSorted(([a], [b]) => (a < b ? -1 : 1))
  return JSON.stringify({ committed: sorted(committed), log: sorted(logs) })
}

const POLL_EVERY_MS = 200
const MAX_FINAL_MS = 10_000

/** Starts a new client. The client polls from offset 0 until it has seen every acknowledged message. */
function* finalPolls({ acknowledged, keys }: KafkaClientState, nowMs: () => number): FinalGenerator {
  const seen = new Map<string, number>()
  const endMs = nowMs() + MAX_FINAL_MS
  const assignAll = () => ({ f: 'assign', value: [...keys], fromStart: true })
  yield { f: 'crash', value: null }
  let last = yield assignAll()
  for (;;) {
    const { msgs = {} } = (last.outcome === 'ok' ? last.result : {}) as { readonly msgs?: PairsByKey }
    raise(seen, highestOffsets(msgs))
    const hasAll = [...acknowledged].every(([key, offset]) => (seen.get(key) ?? -1) >= offset)
    if (hasAll || nowMs() > endMs) return
    // After an unknown outcome, the worker switches to a new client, which has no assigned keys yet.
    if (last.outcome === 'info') last = yield assignAll()
    else last = yield { f: 'poll', value: {}, delayMs: POLL_EVERY_MS }
  }
}
