import { type Availability, checkAvailability, checkStats } from '../checkers/general.ts'
import { checkSet, type SetOperation, type SetVerdict } from '../checkers/set.ts'
import {
  checkCounter,
  checkEcho,
  checkUniqueIds,
  type CounterOperation,
  type EchoOperation,
  type GenerateOperation,
} from '../checkers/simple.ts'
import type { Verdict } from '../checkers/verdict.ts'
import type { History, Operation } from '../history.ts'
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
  invalid('another text', 'wrong', [ok('echo', 'a', 'b')]),
  invalid('a number that became text', 'wrong', [ok('echo', 1, '1')]),
  invalid('a null for an answer', 'wrong', [ok('echo', 'a', null)]),
  invalid('a list in another order', 'wrong', [ok('echo', [1, 2], [2, 1])]),
  invalid('a missing key inside', 'wrong', [ok('echo', { a: { b: 1 } }, { a: {} })]),
  invalid('one wrong among many', 'wrong', [ok('echo', 1, 1), ok('echo', 2, 3), ok('echo', 4, 4)]),
  valid('keys in another order', [ok('echo', { a: 1, b: 2 }, { b: 2, a: 1 })]),
  undecided('no answer at all', [info('echo', 1)]),
]

const generate = (id: string | number, node: string) => ok('generate', null, id, { node })

const IDS: readonly Example<GenerateOperation>[] = [
  invalid('one node repeats itself', 'duplicated', [generate(1, 'n0'), generate(1, 'n0')]),
  invalid('two nodes give the same', 'duplicated', [generate('x', 'n0'), generate('x', 'n1')]),
  invalid('a counter that wraps', 'duplicated', [generate(1, 'n0'), generate(2, 'n0'), generate(1, 'n0')]),
  invalid('the same object with keys in another order', 'duplicated', [
    ok('generate', null, { a: 1, b: 2 }),
    ok('generate', null, { b: 2, a: 1 }),
  ]),
  invalid('a null twice', 'duplicated', [ok('generate', null, null), ok('generate', null, null)]),
  valid('a number and its text', [generate(1, 'n0'), generate('1', 'n1')]),
  undecided('nothing was acknowledged', [info('generate', null), info('generate', null)]),
]

const availability = (required: Availability) => (history: History) => checkAvailability(history, required)

const HALF = [ok('read', null, 1), fail('read', null)]
const TOTALS: readonly Example<Operation>[] = [
  invalid('one failed', 'ok-fraction', HALF),
  invalid('one timed out', 'ok-fraction', [ok('read', null, 1), info('read', null)]),
  invalid('none answered', 'ok-fraction', [info('read', null)]),
  invalid('only adds answered', 'ok-fraction', [ok('add', 1, null), fail('read', null)]),
  invalid('one of a hundred failed', 'ok-fraction', [
    fail('read', null),
    ...Array.from({ length: 99 }, () => ok('read', null, 1)),
  ]),
  valid('everything answered', [ok('read', null, 1)]),
  undecided('nothing was asked', []),
]

const STATS: readonly Example<Operation>[] = [
  invalid('no read succeeded', 'read', [ok('add', 1, null), info('read', null)]),
  invalid('no add succeeded', 'add', [fail('add', 1), ok('read', null, 1)]),
  invalid('nothing succeeded', 'add read', [fail('add', 1), info('read', null)]),
  invalid('polls never succeed', 'poll', [ok('send', 1, 1), info('poll', null), info('crash', null)]),
  invalid('one kind only, failed', 'txn', [fail('txn', []), fail('txn', [])]),
  valid('crashes never succeed', [info('crash', null), ok('send', 1, 1)]),
  undecided('nothing was asked', []),
]

const add = (value: number, options?: StepOptions) => ok('add', value, null, options)
const read = (values: readonly number[], options?: StepOptions) => ok('read', null, values, options)

const SETS: readonly Example<SetOperation>[] = [
  invalid('acknowledged and never seen', 'lost', [add(1), read([])]),
  invalid('seen once, then gone', 'lost', [add(1), read([1]), read([])]),
  invalid('one of two is gone', 'lost', [add(1), add(2), read([1, 2]), read([2])]),
  invalid('not acknowledged, but seen and then gone', 'lost', [info('add', 1), read([1]), read([])]),
  invalid('a restart forgets everything', 'lost', [
    add(1),
    add(2),
    add(3),
    read([1, 2, 3]),
    read([], { node: 'n1' }),
  ]),
  invalid('one element twice in a read', 'duplicated', [add(1), read([1, 1])]),
  invalid('twice in an early read only', 'duplicated', [add(1), read([1, 1]), read([1])]),
  invalid('a value that was never added', 'unexpected', [add(1), read([1, 7])]),
  invalid('a value before its add began', 'unexpected', [add(1), read([1, 2]), add(2), read([1, 2])]),
  invalid('lost although a read that began earlier ends later and shows it', 'lost', [
    add(1, { from: 0, to: 1 }),
    read([1], { from: 2, to: 90 }),
    read([], { from: 3, to: 4 }),
  ]),
  valid('late, but there in the end', [add(1), read([]), read([1])], 'stale'),
  valid('there at once', [add(1), read([1])]),
  valid(
    'absent from a read that began before the acknowledgement',
    [add(2), add(1, { from: 20, to: 30 }), read([2], { from: 25, to: 40 })],
    'never-read',
  ),
  valid('refused and never seen', [fail('add', 1), add(2), read([2])], 'never-read'),
  undecided('no read succeeded', [add(1), info('read', null)], 'never-read'),
]

const last = (value: number, node = 'n0') => ok('read', null, value, { final: true, node })

const COUNTERS: readonly Example<CounterOperation>[] = [
  invalid('an addition is lost', '2', [add(1), add(2), last(2)]),
  invalid('an addition counts twice', '4', [add(1), add(2), last(4)]),
  invalid('one node of two is behind', '1', [add(1), add(2), last(3), last(1, 'n1')]),
  invalid('a refused addition counts', '3', [add(1), fail('add', 2), last(3)]),
  invalid('half of an uncertain addition counts', '2', [add(1), info('add', 2), last(2)]),
  invalid('a subtraction is ignored', '5', [add(5), add(-2), last(5)]),
  invalid('an addition out of nothing', '1', [add(0), last(1)]),
  valid('uncertain, counted', [add(1), info('add', 2), last(3)]),
  valid('uncertain, not counted', [add(1), info('add', 2), last(1)]),
  valid('two uncertain ones', [info('add', 1), info('add', -4), last(-3), last(-4, 'n1')]),
  valid('stale reads before the end', [add(1), ok('read', null, 0), add(2), last(3)]),
  undecided('no final read', [add(1), ok('read', null, 9)]),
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
      invalid('half, of six tenths asked', 'ok-fraction', HALF),
    ]),
    ...checkHistories('availability', availability(0.5), isShort, [valid('half, as asked', HALF)]),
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
