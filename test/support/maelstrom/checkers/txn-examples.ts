import { checkTxn, type ConsistencyModel } from '#src/lab/maelstrom/bench/checkers/txn.ts'
import type { MicroOperation, TxnOperation } from '#src/lab/maelstrom/bench/checkers/txn-history.ts'
import type { History } from '#src/lab/maelstrom/bench/history.ts'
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

/** Parses notation such as `w1=2 r3=null`, which means "write 2 to key 1, then read null from key 3". */
function parseTxn(notation: string): MicroOperation[] {
  return notation.split(' ').map((step) => {
    const [key, value] = step.slice(1).split('=')
    return [step.startsWith('r') ? 'r' : 'w', Number(key), value === 'null' ? null : Number(value)]
  })
}

const CONCURRENT = { from: 0, to: 100 }
const committed = (notation: string, options: StepOptions = CONCURRENT) =>
  ok('txn', parseTxn(notation), parseTxn(notation), options)
const rejected = (notation: string) => fail('txn', parseTxn(notation), CONCURRENT)
const uncertain = (notation: string) => info('txn', parseTxn(notation), CONCURRENT)

const SKEW = [committed('r1=null r2=null w1=1'), committed('r1=null r2=null w2=1')]
const STALE = [committed('w1=1', { from: 0, to: 1 }), committed('r1=null', { from: 2, to: 3 })]

const EXAMPLES: readonly (readonly [ConsistencyModel, readonly Example<TxnOperation>[]])[] = [
  [
    'read-uncommitted',
    [
      // The same two transactions write both keys, but in opposite orders.
      invalid('writes interleave', 'G0', [committed('r1=20 w1=10 w2=10'), committed('r2=10 w2=20 w1=20')]),
      invalid('writes of three transactions interleave', 'G0', [
        committed('w1=1 r3=3 w3=1'),
        committed('w2=2 r1=1 w1=2'),
        committed('w3=3 r2=2 w2=3'),
      ]),
      invalid('two versions precede each other', 'cyclic-versions', [
        committed('r1=20 w1=10'),
        committed('r1=10 w1=20'),
      ]),
      invalid('three versions form a cycle', 'cyclic-versions', [
        committed('r1=3 w1=1'),
        committed('r1=1 w1=2'),
        committed('r1=2 w1=3'),
      ]),
      invalid('a read returns a value that was never written', 'garbage-read', [
        committed('w1=1'),
        committed('r1=7'),
        committed('r1=null'),
      ]),
      invalid(
        '20 transactions never observe each other',
        '',
        Array.from({ length: 20 }, (_, key) => committed(`w${key}=1`)),
      ),
      valid('transactions run one after another', [
        committed('w1=1'),
        committed('r1=1 w1=2'),
        committed('r1=2'),
      ]),
      undecided('nothing has been written yet', [committed('r1=null')]),
      undecided('no transaction gets a reply', [uncertain('w1=1')]),
      valid('two transactions read from each other (allowed)', [
        committed('w1=1 r2=1'),
        committed('w2=1 r1=1'),
      ]),
    ],
  ],
  [
    'read-committed',
    [
      invalid('a rejected write is read', 'G1a', [
        rejected('w1=1'),
        committed('r1=1'),
        committed('r1=null w1=2'),
      ]),
      invalid('one of several transactions reads a rejected write', 'G1a', [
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
      invalid('an intermediate write of a timed-out transaction is read', 'G1b', [
        uncertain('w1=1 w1=2'),
        committed('r1=1'),
        committed('w2=1'),
        committed('r2=1'),
      ]),
      invalid('two transactions read from each other', 'G1c', [
        committed('w1=1 r2=1'),
        committed('w2=1 r1=1'),
      ]),
      invalid('three transactions read from each other in a cycle', 'G1c', [
        committed('w1=1 r3=1'),
        committed('w2=1 r1=1'),
        committed('w3=1 r2=1'),
      ]),
      invalid('a transaction reads from the one that overwrote it', 'G1c', [
        committed('w1=1 r2=2'),
        committed('r1=1 w1=2 w2=2'),
      ]),
      valid('a timed-out write is read', [uncertain('w1=1'), committed('r1=1')]),
      valid('two transactions do not observe each other', [
        committed('r2=null w1=1'),
        committed('r1=null w2=1'),
      ]),
    ],
  ],
  [
    'snapshot-isolation',
    [
      invalid('two transactions update the same version', 'lost-update', [
        committed('w1=1'),
        committed('r1=1 w1=2'),
        committed('r1=1 w1=3'),
      ]),
      invalid('a transaction misses its own write', 'internal', [committed('w1=1'), committed('w1=2 r1=1')]),
      invalid('a transaction sees half of another', 'G-single', [
        committed('w1=1 w2=1'),
        committed('r1=1 r2=null'),
      ]),
      valid('write skew (allowed)', SKEW),
    ],
  ],
  [
    'serializable',
    [invalid('write skew', 'G2', SKEW), valid('a stale read follows an acknowledged write (allowed)', STALE)],
  ],
  ['strict-serializable', [invalid('a stale read follows an acknowledged write', 'realtime-cycle', STALE)]],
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
