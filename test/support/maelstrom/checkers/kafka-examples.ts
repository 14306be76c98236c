import { checkKafka } from '#src/lab/maelstrom/bench/checkers/kafka.ts'
import { checkCommits, type CommitEvent } from '#src/lab/maelstrom/bench/checkers/kafka-commits.ts'
import type { KafkaOperation, Pair } from '#src/lab/maelstrom/bench/checkers/kafka-history.ts'
import {
  checkHistories,
  type CheckedExample,
  type Example,
  fail,
  info,
  invalid,
  nonZero,
  ok,
  runChecker,
  type StepOptions,
  undecided,
  valid,
} from './example.ts'

const at = (offset: number, message: number): Pair => [offset, message]
const send = (msg: number, offset: number, options?: StepOptions) =>
  ok('send', { key: 'k', msg }, { offset }, options)
const poll = (pairs: readonly Pair[], options?: StepOptions) =>
  ok('poll', { k: 0 }, { msgs: { k: pairs } }, options)
const assign = (options?: StepOptions) => ok('assign', ['k'], {}, options)

const THREE = [send(1, 0), send(2, 1), send(3, 2)]
const ALL: readonly Pair[] = [at(0, 1), at(1, 2), at(2, 3)]
const reader = { process: 1 }

const LOGS: readonly Example<KafkaOperation>[] = [
  invalid('two messages share an offset', 'inconsistent-offsets', [
    send(1, 0),
    send(2, 0, { process: 2 }),
    poll([at(0, 1)], reader),
    poll([at(0, 2)], { process: 3 }),
  ]),
  invalid('one message has two offsets', 'duplicate', [send(1, 0), poll([at(0, 1), at(1, 1)], reader)]),
  invalid('a polled message was never sent', 'unsent', [poll([at(0, 9)])]),
  invalid('a rejected message is polled', 'G1a', [fail('send', { key: 'k', msg: 1 }), poll([at(0, 1)])]),
  invalid('every poll skips an acknowledged message', 'lost-write', [
    ...THREE.slice(0, 2),
    poll([at(1, 2)], reader),
  ]),
  invalid('no poll reaches an acknowledged message', 'unseen', [...THREE, poll(ALL.slice(0, 2), reader)]),
  invalid('a message is skipped between two polls', 'poll-skip', [
    ...THREE,
    poll([at(0, 1)], reader),
    poll([at(2, 3)], reader),
    poll(ALL, { process: 2 }),
  ]),
  invalid('two polls return the same message', 'nonmonotonic-poll', [
    ...THREE,
    poll(ALL, reader),
    poll([at(2, 3)], reader),
  ]),
  invalid('a message is skipped within one poll', 'int-poll-skip', [
    ...THREE,
    poll([at(0, 1), at(2, 3)], reader),
    poll(ALL, { process: 2 }),
  ]),
  invalid('one poll returns messages out of order', 'int-nonmonotonic-poll int-poll-skip', [
    ...THREE,
    poll([at(0, 1), at(2, 3), at(1, 2)], reader),
  ]),
  invalid('offsets decrease for one sender', 'nonmonotonic-send', [
    send(1, 1),
    send(2, 0),
    poll([at(0, 2), at(1, 1)], reader),
  ]),
  invalid('a message is polled before it is sent', 'precommitted-read', [
    poll([at(0, 1)], reader),
    send(1, 0),
  ]),
  valid('every message is polled once, in order', [...THREE, poll(ALL, reader)]),
  valid('offsets have gaps', [send(1, 3), send(2, 90, { process: 2 }), poll([at(3, 1), at(90, 2)], reader)]),
  valid('a send with an unknown outcome is polled', [
    info('send', { key: 'k', msg: 1 }),
    poll([at(0, 1)], reader),
  ]),
  invalid('a poll skips a message after a rejected assignment', 'poll-skip', [
    ...THREE,
    poll([at(0, 1)], reader),
    fail('assign', ['k'], reader),
    poll([at(2, 3)], reader),
    poll(ALL, { process: 2 }),
  ]),
  valid('polling restarts after a new assignment', [
    ...THREE,
    poll(ALL, reader),
    assign(reader),
    poll(ALL, reader),
  ]),
  undecided('no poll succeeded', [info('send', { key: 'k', msg: 1 }), info('poll', {})]),
]

const event = (
  kind: 'commit' | 'listing',
  order: number,
  k: number | undefined,
  more: Partial<CommitEvent> = {},
) => ({
  kind,
  process: 0,
  node: 'n0',
  offsets: k === undefined ? {} : { k },
  invokedOrder: order,
  completedOrder: order + 1,
  final: false,
  ...more,
})
const uncertain = { completedOrder: undefined }

const COMMITS: readonly Example<CommitEvent>[] = [
  invalid('a listed offset was never committed', 'invented', [event('commit', 0, 3), event('listing', 2, 4)]),
  invalid('an offset is listed before it is committed', 'invented', [
    event('listing', 0, 3),
    event('commit', 2, 3),
  ]),
  invalid('an offset decreases for one reader', 'backwards', [
    event('commit', 0, 3),
    event('commit', 2, 5),
    event('listing', 4, 5),
    event('listing', 6, 3),
  ]),
  invalid('a commit is missing at the end', 'lost', [
    event('commit', 0, 3),
    event('listing', 9, undefined, { final: true }),
  ]),
  invalid('one node ends with an older offset', 'lost', [
    event('commit', 0, 3),
    event('commit', 2, 5),
    event('listing', 9, 5, { final: true }),
    event('listing', 11, 3, { final: true, node: 'n1' }),
  ]),
  valid('a commit reaches another node late', [
    event('commit', 0, 3),
    event('listing', 2, undefined, { node: 'n1' }),
  ]),
  valid('a commit with an unknown outcome takes effect', [
    event('commit', 0, 3),
    event('commit', 2, 5, uncertain),
    event('listing', 9, 5, { final: true }),
  ]),
  valid('a slow consumer commits a lower offset', [
    event('commit', 0, 5),
    event('listing', 2, 5),
    event('commit', 4, 3, { process: 1 }),
    event('listing', 6, 3),
    event('listing', 9, 3, { final: true }),
  ]),
  undecided('offsets are never listed', [event('commit', 0, 3)]),
]

export function kafkaExamples(): CheckedExample[] {
  const listAnomalies = ({ invented, backwards, lost }: ReturnType<typeof checkCommits>) =>
    nonZero({ invented: invented.length, backwards: backwards.length, lost: lost.length })
  return [
    ...checkHistories('kafka', checkKafka, (verdict) => verdict['bad-error-types'], LOGS),
    ...runChecker('kafka commits', checkCommits, listAnomalies, COMMITS),
  ]
}
