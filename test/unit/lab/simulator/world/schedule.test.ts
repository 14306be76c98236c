import { describe, expect, it } from '@jest/globals'
import {
  iterateNodes,
  readChurn,
  readCuts,
  readPartitions,
  readPauses,
  readRestarts,
  readSlowness,
  readStops,
  ScheduleError,
} from '#src/lab/simulator/world/schedule.ts'

const NODES = 10

describe('the fault schedule parser', () => {
  it("parses a partition's groups and time range, in ms, s or m", () => {
    const [partition] = readPartitions('--partition', ['node-0,node-1|node-2..node-4@500ms-1.5s'], NODES)
    expect(partition?.groups.map((group) => [...iterateNodes(group)])).toEqual([
      [0, 1],
      [2, 3, 4],
      [5, 6, 7, 8, 9],
    ])
    expect(partition).toMatchObject({ fromMs: 500, toMs: 1_500 })
    expect(readStops('--kill', ['node-3@2m'], NODES)).toEqual([
      { nodes: [{ from: 3, to: 3 }], atMs: 120_000 },
    ])
  })

  it('accepts * for all other nodes', () => {
    const [partition] = readPartitions('--partition', ['node-1,node-5..node-6|*@1s-3s'], NODES)
    expect(partition?.groups.map((group) => [...iterateNodes(group)])).toEqual([
      [1, 5, 6],
      [0, 2, 3, 4, 7, 8, 9],
    ])
  })

  it('parses cuts, pauses, restarts, slow nodes and churn in the same format', () => {
    expect(readCuts('--cut', ['node-0>node-1@1s-2s', 'node-2<>node-3@1s-2s'], NODES)).toMatchObject([
      { bothWays: false },
      { bothWays: true, from: [{ from: 2, to: 2 }], to: [{ from: 3, to: 3 }] },
    ])
    expect(readPauses('--pause', ['node-3@1s-3s'], NODES)).toMatchObject([{ fromMs: 1_000, toMs: 3_000 }])
    expect(readRestarts('--restart', ['node-3@1s', 'node-4@2s/lost'], NODES)).toMatchObject([
      { state: 'kept', atMs: 1_000 },
      { state: 'lost', atMs: 2_000 },
    ])
    expect(readSlowness('--slow', ['node-3@1s-3s/200ms'], NODES)).toMatchObject([{ byMs: 200 }])
    expect(readChurn('--churn', '2.5/s@1s-10s')).toEqual({ perSecond: 2.5, fromMs: 1_000, toMs: 10_000 })
  })

  it.each([
    ['node-0|node-1', 'expected exactly one @, followed by a time'],
    ['node-0|node-1@1s-3s@4s', 'expected exactly one @, followed by a time'],
    ['node-0@1s-3s', 'a partition must have 2 to 64 groups'],
    ['node-0|node-10@1s-3s', 'node-10 does not exist'],
    ['node-0|node-0@1s-3s', 'node-0 is listed twice'],
    ['node-0..node-4|node-2@1s-3s', 'node-2 is listed twice'],
    ['node-0|*|*@1s-3s', 'only one group can be *'],
    ['node-0..node-9|*@1s-3s', '* matches no nodes'],
    ['node-5..node-2|node-8@1s-3s', '"node-5..node-2" ends before it starts'],
    ['a|b@1s-3s', '"a" is not a valid node name'],
    ['node-0|node-1@1s', '"1s" is not a valid time range'],
    ['node-0|node-1@3s-1s', 'the time range must end after it starts'],
    ['node-0|node-1@1-3', '"1" is not a valid time'],
    ['node-0|node-1@1s-9999m', '"9999m" is not a valid time'],
    ['', 'expected exactly one @, followed by a time'],
  ])('rejects %j with a one-line error that shows the allowed format', (text, why) => {
    const read = () => readPartitions('--partition', [text], NODES)
    expect(read).toThrow(ScheduleError)
    expect(read).toThrow(`--partition ${JSON.stringify(text)}: ${why}; allowed: `)
  })

  it('truncates a long or multi-line value in its error message', () => {
    const read = () => readStops('--kill', [`node-\n${'x'.repeat(500)}`], NODES)
    expect(read).toThrow(
      /^--kill "node-\\nx{1,80}…": expected exactly one @, followed by a time; allowed: [^\n]{1,80}$/,
    )
  })

  it.each([
    [() => readCuts('--cut', ['node-0node-1@1s-2s'], NODES), '--cut'],
    [() => readRestarts('--restart', ['node-0@1s/new'], NODES), '--restart'],
    [() => readSlowness('--slow', ['node-0@1s-2s'], NODES), '--slow'],
    [() => readChurn('--churn', '0/s@1s-2s'), '--churn'],
    [() => readChurn('--churn', '-1/s@1s-2s'), '--churn'],
  ])('rejects invalid schedules of other kinds (%#)', (read, flag) => {
    expect(read).toThrow(ScheduleError)
    expect(read).toThrow(new RegExp(`^${flag} "[^\\n]+; allowed: [^\\n]+$`))
  })
})
