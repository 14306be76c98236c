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
function parseTxn(notation: string): MicroOperation[] {
  return notation.split(' ').map((step) => {
    const [key, value] = step.slice(1).split('=')
    return [step.startsWith('r') ? 'r' : 'w', Number(key), value === 'null' ? null : Number(value)]
  })
}

const ALL_AT_ONCE = { from: 0, to: 100 }
const committed = (notation: string, options: StepOptions = ALL_AT_ONCE) =>
  ok('txn', parseTxn(notation), parseTxn(notation), options)
const rejected = (notation: string) => fail('txn', parseTxn(notation), ALL_AT_ONCE)
const uncertain = (notation: string) => info('txn', parseTxn(notation), ALL_AT_ONCE)

const SKEW = [committed('r1=null r2=null w1=1'), committed('r1=null r2=null w2=1')]
const STALE = [committed('w1=1', { from: 0, to: 1 }), committed('r1=null', { from: 2, to: 3 })]

const EXAMPLES: readonly (readonly [ConsistencyModel, readonly Example<TxnOperation>[]])[] = [
  [
    'read-uncommitted',
    [
      // Both keys get their versions from the same two transactions, in opposite orders.
      invalid('writes interleave', 'G0', [committed('r1=20 w1=10 w2=10'), committed('r2=10 w2=20 w1=20')]),
      invalid('writes of three interleave', 'G0', [
        committed('w1=1 r3=3 w3=1'),
        committed('w2=2 r1=1 w1=2'),
        committed('w3=3 r2=2 w2=3'),
      ]),
      invalid('two versions precede each other', 'cyclic-versions', [
        committed('r1=20 w1=10'),
        committed('r1=10 w1=20'),
      ]),
      invalid('three versions in a circle', 'cyclic-versions', [
        committed('r1=3 w1=1'),
        committed('r1=1 w1=2'),
        committed('r1=2 w1=3'),
      ]),
      invalid('a value that was never written', 'garbage-read', [
        committed('w1=1'),
        committed('r1=7'),
        committed('r1=null'),
      ]),
      invalid(
        'many that never saw each other',
        '',
        Array.from({ length: 20 }, (_, key) => committed(`w${key}=1`)),
      ),
      valid('one after the other', [committed('w1=1'), committed('r1=1 w1=2'), committed('r1=2')]),
      undecided('nothing written yet', [committed('r1=null')]),
      undecided('none was answered', [uncertain('w1=1')]),
      valid('two read each other, and may', [committed('w1=1 r2=1'), committed('w2=1 r1=1')]),
    ],
  ],
  [
    'read-committed',
    [
      invalid('a refused write is read', 'G1a', [
        rejected('w1=1'),
        committed('r1=1'),
        committed('r1=null w1=2'),
      ]),
      invalid('a refused write is read by one of many', 'G1a', [
        rejected('w1=1 w2=1'),
        committed('w2=5'),
        committed('r2=5'),
        committed('r1=1'),
      ]),
      invalid('an intermediate write is read', 'G1b', [
        committed('w1=1 w1=2'),
        committed('r1=1'),
        committed('r1=2'),
      ]),
      invalid('an intermediate write of an uncertain one is read', 'G1b', [
        uncertain('w1=1 w1=2'),
        committed('r1=1'),
        committed('w2=1'),
        committed('r2=1'),
      ]),
      invalid('two read each other', 'G1c', [committed('w1=1 r2=1'), committed('w2=1 r1=1')]),
      invalid('three read each other in a circle', 'G1c', [
        committed('w1=1 r3=1'),
        committed('w2=1 r1=1'),
        committed('w3=1 r2=1'),
      ]),
      invalid('one reads what was written over its own', 'G1c', [
        committed('w1=1 r2=2'),
        committed('r1=1 w1=2 w2=2'),
      ]),
      valid('an uncertain write is read', [uncertain('w1=1'), committed('r1=1')]),
      valid('two do not see each other', [committed('r2=null w1=1'), committed('r1=null w2=1')]),
    ],
  ],
  [
    'snapshot-isolation',
    [
      invalid('two updates of one version', 'lost-update', [
        committed('w1=1'),
        committed('r1=1 w1=2'),
        committed('r1=1 w1=3'),
      ]),
      invalid('forgets its own write', 'internal', [committed('w1=1'), committed('w1=2 r1=1')]),
      invalid('sees half of another', 'G-single', [committed('w1=1 w2=1'), committed('r1=1 r2=null')]),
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
