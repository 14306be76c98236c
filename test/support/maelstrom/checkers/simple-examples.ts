import {
  type Availability,
  checkAvailability,
  checkStats,
} from '#src/lab/maelstrom/bench/checkers/general.ts'
import { checkSet, type SetOperation, type SetVerdict } from '#src/lab/maelstrom/bench/checkers/set.ts'
import {
  checkCounter,
  checkEcho,
  checkUniqueIds,
  type CounterOperation,
  type EchoOperation,
  type GenerateOperation,
} from '#src/lab/maelstrom/bench/checkers/simple.ts'
import type { Verdict } from '#src/lab/maelstrom/bench/checkers/verdict.ts'
import type { History, Operation } from '#src/lab/maelstrom/bench/history.ts'
import {
  checkHistories,
  type CheckedExample,
  type Example,
  fail,
  info,
  invalid,
  nonZero,
  ok,
  type StepOptions,
  undecided,
  valid,
} from './example.ts'

const ECHOES: readonly Example<EchoOperation>[] = [
  invalid('a different string is returned', 'wrong', [ok('echo', 'a', 'b')]),
  invalid('a number is returned as a string', 'wrong', [ok('echo', 1, '1')]),
  invalid('the reply is null', 'wrong', [ok('echo', 'a', null)]),
  invalid('a list is reordered', 'wrong', [ok('echo', [1, 2], [2, 1])]),
  invalid('a nested key is missing', 'wrong', [ok('echo', { a: { b: 1 } }, { a: {} })]),
  invalid('one of several replies is wrong', 'wrong', [ok('echo', 1, 1), ok('echo', 2, 3), ok('echo', 4, 4)]),
  valid('object keys are reordered', [ok('echo', { a: 1, b: 2 }, { b: 2, a: 1 })]),
  undecided('no request gets a reply', [info('echo', 1)]),
]

const generate = (id: string | number, node: string) => ok('generate', null, id, { node })

const IDS: readonly Example<GenerateOperation>[] = [
  invalid('one node repeats an ID', 'duplicated', [generate(1, 'n0'), generate(1, 'n0')]),
  invalid('two nodes generate the same ID', 'duplicated', [generate('x', 'n0'), generate('x', 'n1')]),
  invalid('a counter wraps around', 'duplicated', [generate(1, 'n0'), generate(2, 'n0'), generate(1, 'n0')]),
  invalid('two objects differ only in key order', 'duplicated', [
    ok('generate', null, { a: 1, b: 2 }),
    ok('generate', null, { b: 2, a: 1 }),
  ]),
  invalid('null is returned twice', 'duplicated', [ok('generate', null, null), ok('generate', null, null)]),
  valid('a number and a string have the same digits', [generate(1, 'n0'), generate('1', 'n1')]),
  undecided('nothing was acknowledged', [info('generate', null), info('generate', null)]),
]

const availability = (required: Availability) => (history: History) => checkAvailability(history, required)

const HALF = [ok('read', null, 1), fail('read', null)]
const TOTALS: readonly Example<Operation>[] = [
  invalid('one request failed', 'ok-fraction', HALF),
  invalid('one request timed out', 'ok-fraction', [ok('read', null, 1), info('read', null)]),
  invalid('no request succeeded', 'ok-fraction', [info('read', null)]),
  invalid('only the adds succeeded', 'ok-fraction', [ok('add', 1, null), fail('read', null)]),
  invalid('one request in 100 failed', 'ok-fraction', [
    fail('read', null),
    ...Array.from({ length: 99 }, () => ok('read', null, 1)),
  ]),
  valid('every request succeeded', [ok('read', null, 1)]),
  undecided('no requests were sent', []),
]

const STATS: readonly Example<Operation>[] = [
  invalid('no read succeeded', 'read', [ok('add', 1, null), info('read', null)]),
  invalid('no add succeeded', 'add', [fail('add', 1), ok('read', null, 1)]),
  invalid('nothing succeeded', 'add read', [fail('add', 1), info('read', null)]),
  invalid('polls never succeed', 'poll', [ok('send', 1, 1), info('poll', null), info('crash', null)]),
  invalid('every transaction failed', 'txn', [fail('txn', []), fail('txn', [])]),
  valid('only the simulated crashes did not succeed', [info('crash', null), ok('send', 1, 1)]),
  undecided('no requests were sent', []),
]

const add = (value: number, options?: StepOptions) => ok('add', value, null, options)
const read = (values: readonly number[], options?: StepOptions) => ok('read', null, values, options)

const SETS: readonly Example<SetOperation>[] = [
  invalid('an acknowledged value is never read', 'lost', [add(1), read([])]),
  invalid('a value is read once and then disappears', 'lost', [add(1), read([1]), read([])]),
  invalid('one of two values disappears', 'lost', [add(1), add(2), read([1, 2]), read([2])]),
  invalid('an unacknowledged value is read and then disappears', 'lost', [
    info('add', 1),
    read([1]),
    read([]),
  ]),
  invalid('a restart loses every value', 'lost', [
    add(1),
    add(2),
    add(3),
    read([1, 2, 3]),
    read([], { node: 'n1' }),
  ]),
  invalid('a read returns a value twice', 'duplicated', [add(1), read([1, 1])]),
  invalid('only an early read returns a value twice', 'duplicated', [add(1), read([1, 1]), read([1])]),
  invalid('a read returns a value that was never added', 'unexpected', [add(1), read([1, 7])]),
  invalid('a read returns a value before it is added', 'unexpected', [
    add(1),
    read([1, 2]),
    add(2),
    read([1, 2]),
  ]),
  invalid('the last read to start misses a value', 'lost', [
    add(1, { from: 0, to: 1 }),
    read([1], { from: 2, to: 90 }),
    read([], { from: 3, to: 4 }),
  ]),
  valid('a value appears late', [add(1), read([]), read([1])], 'stale'),
  valid('a value appears immediately', [add(1), read([1])]),
  valid(
    'a read misses a concurrent add',
    [add(2), add(1, { from: 20, to: 30 }), read([2], { from: 25, to: 40 })],
    'never-read',
  ),
  valid('a rejected value is never read', [fail('add', 1), add(2), read([2])], 'never-read'),
  undecided('no read succeeded', [add(1), info('read', null)], 'never-read'),
]

const last = (value: number, node = 'n0') => ok('read', null, value, { final: true, node })

const COUNTERS: readonly Example<CounterOperation>[] = [
  invalid('an addition is lost', '2', [add(1), add(2), last(2)]),
  invalid('an addition is counted twice', '4', [add(1), add(2), last(4)]),
  invalid('one of two nodes is behind', '1', [add(1), add(2), last(3), last(1, 'n1')]),
  invalid('a rejected addition is counted', '3', [add(1), fail('add', 2), last(3)]),
  invalid('half of a timed-out addition is counted', '2', [add(1), info('add', 2), last(2)]),
  invalid('a subtraction is ignored', '5', [add(5), add(-2), last(5)]),
  invalid('the sum grows without an addition', '1', [add(0), last(1)]),
  valid('a timed-out addition is counted', [add(1), info('add', 2), last(3)]),
  valid('a timed-out addition is not counted', [add(1), info('add', 2), last(1)]),
  valid('two additions time out', [info('add', 1), info('add', -4), last(-3), last(-4, 'n1')]),
  valid('only the early reads are stale', [add(1), ok('read', null, 0), add(2), last(3)]),
  undecided('there is no final read', [add(1), ok('read', null, 9)]),
]

export function simpleExamples(): CheckedExample[] {
  const isShort = (verdict: Verdict) => (verdict.valid === false ? ['ok-fraction'] : [])
  return [
    ...checkHistories('echo', checkEcho, (verdict) => nonZero({ wrong: verdict['wrong-count'] }), ECHOES),
    ...checkHistories(
      'unique-ids',
      checkUniqueIds,
      (verdict) => nonZero({ duplicated: verdict['duplicated-count'] }),
      IDS,
    ),
    ...checkHistories('availability', availability('total'), isShort, TOTALS),
    ...checkHistories('availability', availability(0.6), isShort, [
      invalid('50% succeeded and 60% is required', 'ok-fraction', HALF),
    ]),
    ...checkHistories('availability', availability(0.5), isShort, [
      valid('50% succeeded and 50% is required', HALF),
    ]),
    ...checkHistories(
      'stats',
      checkStats,
      (verdict) => Object.keys(verdict['by-f']).filter((f) => verdict['by-f'][f]?.valid === false),
      STATS,
    ),
    ...checkHistories('set', checkSet, listSetAnomalies, SETS),
    ...checkHistories(
      'counter',
      checkCounter,
      ({ errors }) => errors.map(({ value }) => String(value)),
      COUNTERS,
    ),
  ]
}

function listSetAnomalies(verdict: SetVerdict): string[] {
  return nonZero({
    lost: verdict['lost-count'],
    duplicated: verdict['duplicated-count'],
    unexpected: verdict['unexpected-count'],
    stale: verdict['stale-count'],
    'never-read': verdict['never-read-count'],
  })
}
