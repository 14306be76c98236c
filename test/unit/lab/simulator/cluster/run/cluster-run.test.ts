import { describe, expect, it } from '@jest/globals'
import { compareDetectors, runCluster } from '#src/lab/simulator/cluster/run/cluster-run.ts'
import { NO_DELAY } from '#src/lab/simulator/cluster/cluster-world.ts'
import {
  readChurn,
  readPauses,
  readRestarts,
  readSlowness,
  readStops,
} from '#src/lab/simulator/world/schedule.ts'
import { QUIET, run, eventKinds, watched } from '../watched-run.ts'

const LOSSY = { ...NO_DELAY, fastestMs: 1, slowestMs: 40, lossShare: 0.05, heldUpShare: 0.05, heldUpMs: 300 }

describe('a cluster run', () => {
  it('[SIM-1] produces an identical report for the same seed, and a different one for a different seed', () => {
    const options = { links: LOSSY, writes: 20, broadcasts: 10, driftShare: 0.02 }
    const schedule = {
      churn: readChurn('--churn', '1/s@0s-4s'),
      pauses: readPauses('--pause', ['node-4@1s-2s'], 6),
    }
    const one = run({ ...options, seed: 7 }, schedule)
    expect(run({ ...options, seed: 7 }, schedule)).toEqual(one)
    expect(JSON.parse(JSON.stringify(one))).toEqual(one)
    expect(run({ ...options, seed: 8 }, schedule).traceHash).not.toBe(one.traceHash)
  })

  it('[SIM-1] is not affected by observers', () => {
    expect(watched({ links: LOSSY }).report).toEqual(run({ links: LOSSY }))
  })

  it('keeps all views accurate when there are no faults', () => {
    const report = run({ writes: 20, broadcasts: 10 })
    expect(report).toMatchObject({ violations: [], deaths: [], faults: {} })
    expect(report.settledAfterMs).toBeLessThan(1_000)
    expect(report.mistakes).toEqual({
      falseDeaths: 0,
      deathsOfTheUnreachable: 0,
      suspicions: 0,
      refutations: 0,
      suspicionsOfTheDead: 0,
    })
    expect(report.accuracy.every(({ accuracy }) => accuracy === 1)).toBe(true)
    expect(report.formedAfterMs).toBeLessThan(2_000)
    expect(report.broadcasts).toMatchObject({ sent: 10, missed: 0, doubled: 0 })
    expect(report.keys).toMatchObject({ written: 20, agreed: true })
    expect(report.views).toHaveLength(6)
  })

  it('does not send frames if there is only one node', () => {
    const report = run({ nodes: 1, writes: 3, broadcasts: 3 })
    expect(report).toMatchObject({ violations: [], formedAfterMs: 0 })
    expect(report.traffic.frames).toBe(0)
  })

  it('counts and tolerates lost, delayed, duplicated and corrupted frames', () => {
    const report = run({
      links: LOSSY,
      frames: { duplicateShare: 0.1, corruptShare: 0.05 },
      writes: 20,
      broadcasts: 10,
      durationMs: 20_000,
    })
    const kinds = ['frame corrupted', 'frame delayed', 'frame duplicated', 'frame lost']
    expect(Object.keys(report.faults)).toEqual(kinds)
    expect(report.violations).toEqual([])
    expect(report.traffic.droppedFrames).toBeGreaterThan(0)
  })

  it('forms a mesh when all nodes join simultaneously over lossy links', () => {
    const report = run({ nodes: 32, joinWithinMs: 0, links: LOSSY })
    expect(report.formedAfterMs).toBeLessThan(3_000)
    expect(report.accuracy.at(-1)?.accuracy).toBe(1)
  })

  it('does not declare a live node dead when clocks drift', () => {
    const report = run({ driftShare: 0.1, durationMs: 60_000 })
    expect(report.mistakes.falseDeaths).toBe(0)
    expect(report.violations).toEqual([])
    expect(report.traceHash).not.toBe(run({ durationMs: 60_000 }).traceHash)
  })

  it('does not declare a slow node dead', () => {
    const slowness = readSlowness('--slow', ['node-2@1s-4s/60ms'], 6)
    const report = run({ durationMs: 10_000 }, { slowness })
    expect(report.faults).toMatchObject({ slow: 1 })
    expect(report.mistakes.falseDeaths).toBe(0)
    expect(report.violations).toEqual([])
  })

  it('gives a restarted node one new generation, even if it lost its previous generation', () => {
    const restarts = readRestarts('--restart', ['node-2@1s', 'node-4@1s/lost'], 6)
    const { report, events } = watched({}, { restarts })
    expect(report.faults).toMatchObject({ restart: 1, 'restart with stale generation': 1 })
    expect(report.deaths).toEqual([])
    expect(report.violations).toEqual([])
    for (const subject of ['node-2', 'node-4'])
      expect(eventKinds(events, subject, 'node-5')).toContain('restart')
    const [view] = report.views
    const rows = view?.members.filter(({ name }) => name === 'node-2' || name === 'node-4')
    expect(rows?.map(({ status }) => status)).toEqual(['alive', 'alive'])
    for (const { generation } of rows ?? []) expect(generation).toBeGreaterThan(5)
  })

  it('marks a departing node as left instead of dead', () => {
    const leaves = readStops('--leave', ['node-2@1s'], 6)
    const { report, events } = watched({}, { leaves })
    for (const observer of ['node-0', 'node-1', 'node-3'])
      expect(eventKinds(events, 'node-2', observer)).toContain('left')
    expect(report.deaths).toEqual([])
    expect(report.violations).toEqual([])
  })

  it('has accurate views after churn ends', () => {
    const churn = readChurn('--churn', '3/s@0s-10s')
    const report = run({ nodes: 12, durationMs: 10_000, broadcasts: 20, writes: 20 }, { churn })
    expect(report.deaths.length).toBeGreaterThan(10)
    expect(report.deaths.some(({ backAfterMs }) => backAfterMs !== undefined)).toBe(true)
    expect(report.accuracy.some(({ accuracy }) => accuracy < 1)).toBe(true)
    expect(report.accuracy.at(-1)).toMatchObject({ accuracy: 1, states: 1 })
    expect(report.violations).toEqual([])
  })

  it('starts the timeline after the mesh has formed, and shows healing only after a fault', () => {
    const { events, messages } = watched()
    expect(events).toEqual([])
    expect(messages[0]).toMatchObject({ messageId: 0 })
    expect(messages[0]?.atMs).toBeGreaterThanOrEqual(0)
    const faults = { links: { ...NO_DELAY, lossShare: 0.01 } }
    expect(watched(faults).events.filter(({ kind }) => kind === 'heal')).toHaveLength(1)
  })

  it('uses the configured probe and suspicion timing', () => {
    const kills = readStops('--kill', ['node-3@500ms'], 6)
    const timing = { indirectProbes: 0, suspicionIntervals: 20, suspicionLogIntervals: 0 }
    const { report, messages } = watched({ timing }, { kills })
    expect(messages.filter(({ frame }) => frame === 'ping-request')).toEqual([])
    const [{ suspectedAfterMs = NaN, firstAfterMs = NaN } = {}] = report.deaths
    expect(firstAfterMs - suspectedAfterMs).toBeGreaterThanOrEqual(20 * 100)
  })

  it('does not count suspicions of dead nodes as false positives', () => {
    const kills = readStops('--kill', ['node-3@500ms'], 6)
    const { mistakes } = run({}, { kills })
    expect(mistakes).toMatchObject({ suspicionsOfTheDead: 5, suspicions: 0 })
  })

  it('compares all failure detectors under the same faults', () => {
    const kills = readStops('--kill', ['node-3@500ms'], 6)
    const both = compareDetectors({ ...QUIET, durationMs: 20_000, schedule: { ...QUIET.schedule, kills } })
    expect(both.map(({ detector }) => detector)).toEqual(['swim', 'phi'])
    for (const { deaths, traffic, mistakes } of both) {
      expect(deaths[0]).toMatchObject({ node: 'node-3', noticedBy: 5, observers: 5 })
      expect(traffic.bytesPerSecondAndNode).toBeGreaterThan(0)
      expect(mistakes.falseDeaths).toBe(0)
    }
    expect(both[0]?.deaths[0]?.lastAfterMs).not.toBe(both[1]?.deaths[0]?.lastAfterMs)
  })

  it('reports pings, acks, updates and broadcasts with their sender, receiver and content', () => {
    const { messages } = watched({ writes: 5, broadcasts: 5 })
    expect(new Set(messages.map(({ type }) => type))).toEqual(new Set(['ping', 'ack', 'update', 'broadcast']))
    const update = messages.find(({ summary }) => summary.includes('/key-'))
    expect(update).toMatchObject({ type: 'update', dropped: false })
    expect(Object.values(update?.payload ?? {})).toEqual([expect.stringMatching(/^write \d by node-\d$/)])
    const broadcast = messages.find(({ type }) => type === 'broadcast')
    expect(Object.values(broadcast?.payload ?? {})).toEqual(['Hello, cluster!'])
    expect(update?.bytes).toBeGreaterThan(12)
    expect(messages.map(({ messageId }) => messageId)).toEqual(messages.map((_, index) => index))
    expect(messages.filter(({ from, to }) => from === to)).toEqual([])
  })

  it('reports progress up to 1', () => {
    const shares: number[] = []
    runCluster(QUIET, { onProgress: (share) => shares.push(share) })
    expect(shares).toHaveLength(100)
    expect(shares.toSorted((a, b) => a - b)).toEqual(shares)
    expect(shares.at(-1)).toBe(1)
  })
})
