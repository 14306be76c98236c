import { describe, expect, it } from '@jest/globals'
import {
  checkCounter,
  type CounterOperation,
  checkUniqueIds,
} from '#src/lab/maelstrom/bench/checkers/simple.ts'
import { checkSet, type SetOperation } from '#src/lab/maelstrom/bench/checkers/set.ts'
import { checkKafka } from '#src/lab/maelstrom/bench/checkers/kafka.ts'
import type { KafkaOperation } from '#src/lab/maelstrom/bench/checkers/kafka-history.ts'
import { quantiles, worst } from '#src/lab/maelstrom/bench/checkers/verdict.ts'
import { checkExamples, isAsExpected, examplesTable } from '#support/maelstrom/checkers/examples.ts'
import { info, ok, buildHistory } from '#support/maelstrom/checkers/example.ts'

const cases = checkExamples()

describe('the checkers', () => {
  it.each(cases.map((one) => [one.checker, one.name, one] as const))(
    '[GLOM-1] %s: %s',
    (_checker, _name, { expected, found, expectedAnomalies, foundAnomalies }) => {
      expect({ valid: found, anomalies: foundAnomalies.toSorted() }).toEqual({
        valid: expected,
        anomalies: expectedAnomalies.toSorted(),
      })
    },
  )

  it('[GLOM-1] each have at least five examples that must fail, and some that must pass', () => {
    const families = [
      'echo',
      'unique-ids',
      'availability',
      'stats',
      'set',
      'counter',
      'kafka',
      'kafka commits',
      'txn',
    ]
    const few = families.filter((family) => {
      const familyCases = cases.filter(
        ({ checker }) => checker === family || checker.startsWith(`${family} read`),
      )
      return (
        familyCases.filter(({ expected }) => expected === false).length < 5 ||
        familyCases.every(({ expected }) => expected === false)
      )
    })
    expect(few).toEqual([])
  })

  it('explain why a history is invalid in a message of limited length', () => {
    for (const { name, found, why } of cases) expect([name, why.length > 0]).toEqual([name, found !== true])
    const added = [10, 11, 12].map((value) => ok('add', value, null))
    const [few] = checkSet(buildHistory<SetOperation>([...added, ok('read', null, [])])).why
    expect(few).toBe('lost: 10, 11, 12')
    const long = Array.from({ length: 1000 }, (_, value) => ok('add', `${value}\u001b[2J`.repeat(99), null))
    const [many] = checkSet(buildHistory<SetOperation>([...long, ok('read', null, [])])).why
    expect(many).toMatch(/^lost: "0.{0,200} and 99\d more$/)
  })

  it('[GLOM-1] are listed in a table that flags incorrect verdicts', () => {
    expect(examplesTable(cases)).toMatch(/every verdict is correct\n$/)
    const [first] = cases
    const wrong = first ? { ...first, found: !first.found } : undefined
    expect(wrong && isAsExpected(wrong as (typeof cases)[number])).toBe(false)
    expect(examplesTable(wrong ? [wrong as (typeof cases)[number]] : [])).toMatch(/1 verdicts are WRONG/)
  })
})

describe('verdicts', () => {
  it('combine to the worst verdict, or to unknown if there are none', () => {
    expect(worst([true, true])).toBe(true)
    expect(worst([true, 'unknown', true])).toBe('unknown')
    expect(worst(['unknown', false, true])).toBe(false)
    expect(worst([])).toBe('unknown')
  })
})

describe('the set checker', () => {
  const times: SetOperation[] = [
    ok('add', 1, null, { from: 0, to: 10.9 }),
    ok('add', 2, null, { from: 1, to: 20 }),
    ok('read', null, [2], { from: 100, to: 101 }),
    ok('read', null, [1, 2], { from: 200, to: 201 }),
  ]

  it('measures latency from the acknowledgment to the start of the last read that missed the element', () => {
    const verdict = checkSet(buildHistory(times))
    expect(verdict['stable-latencies']).toEqual({ 0: 0, 0.5: 89, 0.95: 89, 0.99: 89, 1: 89 })
    expect(verdict).toMatchObject({ 'attempt-count': 2, 'stable-count': 2, stale: [1], 'stale-count': 1 })
    expect(verdict['worst-stale']).toEqual([{ element: 1, 'known-ms': 10, 'stable-latency': 89 }])
  })

  it('measures latency from the first read that returned the element, if that precedes the acknowledgment', () => {
    const verdict = checkSet(
      buildHistory<SetOperation>([
        ok('add', 1, null, { from: 0, to: 500 }),
        ok('read', null, [1], { from: 5, to: 30 }),
        ok('read', null, [], { from: 60, to: 61 }),
        ok('read', null, [1], { from: 70, to: 71 }),
      ]),
    )
    expect(verdict['stable-latencies']?.['1']).toBe(30)
  })

  it('does not report latencies for an empty set', () => {
    expect(checkSet([])).toMatchObject({ valid: 'unknown', 'stable-latencies': null, 'lost-latencies': null })
  })

  it('computes quantiles at index floor(n·p)', () => {
    const hundred = Array.from({ length: 100 }, (_, index) => 100 - index)
    expect(quantiles(hundred)).toEqual({ 0: 1, 0.5: 51, 0.95: 96, 0.99: 100, 1: 100 })
    expect(quantiles([7])).toEqual({ 0: 7, 0.5: 7, 0.95: 7, 0.99: 7, 1: 7 })
  })
})

describe('the counter checker', () => {
  it('returns the acceptable values as inclusive ranges', () => {
    const history = buildHistory<CounterOperation>([
      ok('add', 10, null),
      info('add', 1),
      info('add', 5),
      ok('read', null, 16, { final: true }),
    ])
    expect(checkCounter(history).acceptable).toEqual([
      [10, 11],
      [15, 16],
    ])
  })

  it('handles 1,000 additions with unknown outcomes', () => {
    const many = Array.from({ length: 1000 }, () => info('add', 4))
    const verdict = checkCounter(
      buildHistory<CounterOperation>([...many, ok('read', null, 2002, { final: true })]),
    )
    expect(verdict).toMatchObject({ valid: false, errors: [{ node: 'n0', value: 2002 }] })
  })
})

describe('the unique ID checker', () => {
  it('returns the number of occurrences and the range', () => {
    const ids = [3, 1, 3, 2].map((id) => ok('generate', null, id))
    expect(checkUniqueIds(buildHistory(ids))).toMatchObject({
      'attempted-count': 4,
      'acknowledged-count': 4,
      'duplicated-count': 1,
      duplicated: { 3: 2 },
      range: [1, 3],
    })
  })
})

describe('the Kafka checker', () => {
  it('measures the age of the first acknowledged message that a poll missed', () => {
    const history = buildHistory<KafkaOperation>([
      ok('send', { key: 'k', msg: 1 }, { offset: 0 }, { from: 0, to: 100 }),
      ok('send', { key: 'k', msg: 2 }, { offset: 1 }, { from: 200, to: 300 }),
      ok('poll', { k: 0 }, { msgs: { k: [[0, 1] as const] } }, { from: 2300, to: 2301, process: 4 }),
      ok(
        'poll',
        { k: 0 },
        { msgs: { k: [[0, 1] as const, [1, 2] as const] } },
        { from: 2400, to: 2401, process: 5 },
      ),
    ])
    expect(checkKafka(history)['worst-realtime-lag']).toEqual({ time: 2.3, process: 4, key: 'k', lag: 2 })
  })
})
