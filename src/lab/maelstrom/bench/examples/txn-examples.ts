import { checkTxn, type ConsistencyModel } from '../checkers/txn.ts'
import type { MicroOperation, TxnOperation } from '../checkers/txn-history.ts'
import type { History } from '../history.ts'
import {
  checkHistories,
  type CheckedExample,
  type Example,
  fail,
  info,
  invalid,
  ok,
  type StepOptions,
  undecided,
  valid,
} from './example.ts'

/** Reads `w1=2 r3=null` as a write of 2 to key 1 and a read of key 3 that returned null. */
function read(text: string): MicroOperation[] {
  return text.split(' ').map((step) => {
    const [key, value] = step.slice(1).split('=')
    return [step.startsWith('r') ? 'r' : 'w', Number(key), value === 'null' ? null : Number(value)]
  })
}

const ALL_AT_ONCE = { from: 0, to: 100 }
const did = (text: string, options: StepOptions = ALL_AT_ONCE) => ok('txn', read(text), read(text), options)
const refused = (text: string) => fail('txn', read(text), ALL_AT_ONCE)
const uncertain = (text: string) => info('txn', read(text), ALL_AT_ONCE)

const SKEW = [did('r1=null r2=null w1=1'), did('r1=null r2=null w2=1')]
const STALE = [did('w1=1', { from: 0, to: 1 }), did('r1=null', { from: 2, to: 3 })]

const EXAMPLES: readonly (readonly [ConsistencyModel, readonly Example<TxnOperation>[]])[] = [
  [
    'read-uncommitted',
    [
      // Both keys get their versions from the same two transactions, in opposite orders.
      invalid('writes interleave', 'G0', [did('r1=20 w1=10 w2=10'), did('r2=10 w2=20 w1=20')]),
      invalid('writes of three interleave', 'G0', [
        did('w1=1 r3=3 w3=1'),
        did('w2=2 r1=1 w1=2'),
        did('w3=3 r2=2 w2=3'),
      ]),
      invalid('two versions precede each other', 'cyclic-versions', [did('r1=20 w1=10'), did('r1=10 w1=20')]),
      invalid('three versions in a circle', 'cyclic-versions', [
        did('r1=3 w1=1'),
        did('r1=1 w1=2'),
        did('r1=2 w1=3'),
      ]),
      invalid('a value that was never written', 'garbage-read', [did('w1=1'), did('r1=7'), did('r1=null')]),
      invalid(
        'many that never saw each other',
        '',
        Array.from({ length: 20 }, (_, key) => did(`w${key}=1`)),
      ),
      valid('one after the other', [did('w1=1'), did('r1=1 w1=2'), did('r1=2')]),
      undecided('nothing written yet', [did('r1=null')]),
      undecided('none was answered', [uncertain('w1=1')]),
      valid('two read each other, and may', [did('w1=1 r2=1'), did('w2=1 r1=1')]),
    ],
  ],
  [
    'read-committed',
    [
      invalid('a refused write is read', 'G1a', [refused('w1=1'), did('r1=1'), did('r1=null w1=2')]),
      invalid('a refused write is read by one of many', 'G1a', [
        refused('w1=1 w2=1'),
        did('w2=5'),
        did('r2=5'),
        did('r1=1'),
      ]),
      invalid('an intermediate write is read', 'G1b', [did('w1=1 w1=2'), did('r1=1'), did('r1=2')]),
      invalid('an intermediate write of an uncertain one is read', 'G1b', [
        uncertain('w1=1 w1=2'),
        did('r1=1'),
        did('w2=1'),
        did('r2=1'),
      ]),
      invalid('two read each other', 'G1c', [did('w1=1 r2=1'), did('w2=1 r1=1')]),
      invalid('three read each other in a circle', 'G1c', [
        did('w1=1 r3=1'),
        did('w2=1 r1=1'),
        did('w3=1 r2=1'),
      ]),
      invalid('one reads what was written over its own', 'G1c', [did('w1=1 r2=2'), did('r1=1 w1=2 w2=2')]),
      valid('an uncertain write is read', [uncertain('w1=1'), did('r1=1')]),
      valid('two do not see each other', [did('r2=null w1=1'), did('r1=null w2=1')]),
    ],
  ],
  [
    'snapshot-isolation',
    [
      invalid('two updates of one version', 'lost-update', [did('w1=1'), did('r1=1 w1=2'), did('r1=1 w1=3')]),
      invalid('forgets its own write', 'internal', [did('w1=1'), did('w1=2 r1=1')]),
      invalid('sees half of another', 'G-single', [did('w1=1 w2=1'), did('r1=1 r2=null')]),
      valid('write skew, and may', SKEW),
    ],
  ],
  [
    'serializable',
    [
      invalid('write skew', 'G2', SKEW),
      valid('an old value after a new one was acknowledged, and may', STALE),
    ],
  ],
  [
    'strict-serializable',
    [invalid('an old value after a new one was acknowledged', 'realtime-cycle', STALE)],
  ],
]

export function txnExamples(): CheckedExample[] {
  return EXAMPLES.flatMap(([model, examples]) =>
    checkHistories(
      `txn ${model}`,
      (history: History<TxnOperation>) => checkTxn(history, model),
      ({ not }) => not,
      examples,
    ),
  )
}
