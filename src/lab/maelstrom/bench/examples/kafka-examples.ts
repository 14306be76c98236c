import { checkKafka } from '../checkers/kafka.ts'
import { checkCommits, type CommitEvent, type CommitsVerdict } from '../checkers/kafka-commits.ts'
import type { KafkaOperation, Pair } from '../checkers/kafka-history.ts'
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
/** Sends a message to one key and polls one of the other, at the same time as other transactions. */
const txn = (key: string, msg: number, polled: string, seen: number) =>
  ok('txn', [{ key, msg }], { offsets: [0], msgs: { [polled]: [at(0, seen)] } }, { from: 0, to: 9 })

const THREE = [send(1, 0), send(2, 1), send(3, 2)]
const ALL: readonly Pair[] = [at(0, 1), at(1, 2), at(2, 3)]
const reader = { process: 1 }

const LOGS: readonly Example<KafkaOperation>[] = [
  invalid('two messages at one offset', 'inconsistent-offsets', [
    send(1, 0),
    send(2, 0, { process: 2 }),
    poll([at(0, 1)], reader),
    poll([at(0, 2)], { process: 3 }),
  ]),
  invalid('one message at two offsets', 'duplicate', [send(1, 0), poll([at(0, 1), at(1, 1)], reader)]),
  invalid('a message that was never sent', 'unsent', [poll([at(0, 9)])]),
  invalid('a refused message is seen', 'G1a', [fail('send', { key: 'k', msg: 1 }), poll([at(0, 1)])]),
  invalid('below what was read, never seen', 'lost-write', [...THREE.slice(0, 2), poll([at(1, 2)], reader)]),
  invalid('acknowledged, never seen', 'unseen', [...THREE, poll(ALL.slice(0, 2), reader)]),
  invalid('two polls jump over a message', 'poll-skip', [
    ...THREE,
    poll([at(0, 1)], reader),
    poll([at(2, 3)], reader),
    poll(ALL, { process: 2 }),
  ]),
  invalid('two polls give the same', 'nonmonotonic-poll', [
    ...THREE,
    poll(ALL, reader),
    poll([at(2, 3)], reader),
  ]),
  invalid('one poll jumps over a message', 'int-poll-skip', [
    ...THREE,
    poll([at(0, 1), at(2, 3)], reader),
    poll(ALL, { process: 2 }),
  ]),
  invalid('one poll goes back', 'int-nonmonotonic-poll int-poll-skip', [
    ...THREE,
    poll([at(0, 1), at(2, 3), at(1, 2)], reader),
  ]),
  invalid('offsets fall for one sender', 'nonmonotonic-send', [
    send(1, 1),
    send(2, 0),
    poll([at(0, 2), at(1, 1)], reader),
  ]),
  invalid('seen before it was sent', 'precommitted-read', [poll([at(0, 1)], reader), send(1, 0)]),
  invalid('two transactions see each other', 'G1c', [txn('a', 1, 'b', 2), txn('b', 2, 'a', 1)]),
  valid('everything once, in order', [...THREE, poll(ALL, reader)]),
  valid('sparse offsets, and gaps that others fill', [
    send(1, 3),
    send(2, 90, { process: 2 }),
    poll([at(3, 1), at(90, 2)], reader),
  ]),
  valid('an uncertain message is seen', [info('send', { key: 'k', msg: 1 }), poll([at(0, 1)], reader)]),
  invalid('a refused assignment changes nothing: what follows jumps over a message', 'poll-skip', [
    ...THREE,
    poll([at(0, 1)], reader),
    fail('assign', ['k'], reader),
    poll([at(2, 3)], reader),
    poll(ALL, { process: 2 }),
  ]),
  valid('from the beginning again after a new assignment', [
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
  invalid('listed without a commit', 'invented', [event('commit', 0, 3), event('listing', 2, 4)]),
  invalid('listed before it was committed', 'invented', [event('listing', 0, 3), event('commit', 2, 3)]),
  invalid('falls for one reader', 'backwards', [
    event('commit', 0, 3),
    event('commit', 2, 5),
    event('listing', 4, 5),
    event('listing', 6, 3),
  ]),
  invalid('gone in the end', 'lost', [
    event('commit', 0, 3),
    event('listing', 9, undefined, { final: true }),
  ]),
  invalid('lower in the end, at one node', 'lost', [
    event('commit', 0, 3),
    event('commit', 2, 5),
    event('listing', 9, 5, { final: true }),
    event('listing', 11, 3, { final: true, node: 'n1' }),
  ]),
  valid('late at another node', [event('commit', 0, 3), event('listing', 2, undefined, { node: 'n1' })]),
  valid('an uncertain one counts', [
    event('commit', 0, 3),
    event('commit', 2, 5, uncertain),
    event('listing', 9, 5, { final: true }),
  ]),
  valid('a slow consumer commits a lower offset, which counts', [
    event('commit', 0, 5),
    event('listing', 2, 5),
    event('commit', 4, 3, { process: 1 }),
    event('listing', 6, 3),
    event('listing', 9, 3, { final: true }),
  ]),
  undecided('never listed', [event('commit', 0, 3)]),
]

export function kafkaExamples(): CheckedExample[] {
  const listAnomalies = ({ invented, backwards, lost }: CommitsVerdict) =>
    nonZero({ invented: invented.length, backwards: backwards.length, lost: lost.length })
  return [
    ...checkHistories('kafka', checkKafka, (verdict) => verdict['bad-error-types'], LOGS),
    ...runChecker('kafka commits', checkCommits, listAnomalies, COMMITS),
  ]
}
