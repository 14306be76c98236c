import { describe, expect, it } from '@jest/globals'
import type { TimelineEvent } from '#src/lab/simulator/cluster/run/views.ts'
import { groupEvents, formatEventGroup } from '#src/lab/simulator/report/cluster/timeline-text.ts'
import { opinionSpans, truthSpans } from '#src/lab/simulator/report/cluster/opinions.ts'

type Row = readonly [atMs: number, observer: string, kind: TimelineEvent['kind'], subject: string]

const toEvents = (...rows: readonly Row[]): TimelineEvent[] =>
  rows.map(([atMs, observer, kind, subject]) => ({ atMs, observer, kind, subject }))

const DEATH = toEvents(
  [100, 'world', 'kill', 'c'],
  [200, 'a', 'suspect', 'c'],
  [210, 'b', 'suspect', 'c'],
  [300, 'b', 'dead', 'c'],
  [320, 'a', 'dead', 'c'],
  [400, 'world', 'start', 'c'],
  [410, 'a', 'restart', 'c'],
  [420, 'b', 'restart', 'c'],
)

describe('the cluster timeline', () => {
  it("[CLU-11] groups several observers' events about one node", () => {
    expect(groupEvents(DEATH).map(formatEventGroup)).toEqual([
      '100ms: c is killed',
      '200ms: c is suspected by a and 1 more (last at 210ms)',
      '300ms: c is declared dead by b and 1 more (last at 320ms)',
      '400ms: c starts',
      '410ms: c is marked as restarted by a and 1 more (last at 420ms)',
    ])
  })

  it('[CLU-11] groups the joins that one node observes, and shows network faults', () => {
    const events = toEvents(
      [5, 'a', 'join', 'b'],
      [6, 'a', 'join', 'c'],
      [7, 'world', 'partition', 'a|b,c'],
      [8, 'world', 'heal', 'a|b,c'],
      [9, 'world', 'cut', 'a>b'],
    )
    expect(groupEvents(events).map(formatEventGroup)).toEqual([
      '5ms: a sees 2 nodes join',
      '7ms: the network is partitioned: a|b,c',
      '8ms: healed: a|b,c',
      '9ms: the link a>b is cut',
    ])
  })

  it('[CLU-11] counts the peers that suspect a node or consider it dead', () => {
    expect(opinionSpans('c', DEATH, 500)).toEqual([
      { fromMs: 200, toMs: 210, suspectedBy: 1, deadFor: 0 },
      { fromMs: 210, toMs: 300, suspectedBy: 2, deadFor: 0 },
      { fromMs: 300, toMs: 320, suspectedBy: 1, deadFor: 1 },
      { fromMs: 320, toMs: 410, suspectedBy: 0, deadFor: 2 },
      { fromMs: 410, toMs: 420, suspectedBy: 0, deadFor: 1 },
    ])
  })

  it('[CLU-11] discards the view of an observer that has been killed', () => {
    const events = toEvents([10, 'a', 'suspect', 'c'], [20, 'world', 'kill', 'a'])
    expect(opinionSpans('c', events, 100)).toEqual([{ fromMs: 10, toMs: 20, suspectedBy: 1, deadFor: 0 }])
  })

  it("[CLU-11] shows each node's actual state", () => {
    expect(truthSpans('c', DEATH, 0, 500)).toEqual([
      { fromMs: 0, toMs: 100, state: 'running' },
      { fromMs: 100, toMs: 400, state: 'stopped' },
      { fromMs: 400, toMs: 500, state: 'running' },
    ])
  })
})
