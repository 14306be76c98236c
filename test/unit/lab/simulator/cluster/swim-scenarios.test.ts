import { describe, expect, it } from '@jest/globals'
import { TIMING_PRESETS } from '#src/mesh/membership/timing.ts'
import { readCuts, readPartitions, readPauses, readStops } from '#src/lab/simulator/world/schedule.ts'
import { run, eventKinds, watched } from './watched-run.ts'

const kills = readStops('--kill', ['node-3@500ms'], 6)

describe('the failure detector', () => {
  it('[MESH-14] probes a killed node directly, then through K peers, then suspects it and declares it dead', () => {
    const { messages, events } = watched({ preset: 'lan', durationMs: 30_000 }, { kills })
    const { indirectProbes } = TIMING_PRESETS.lan
    const suspicion = events.find(({ kind, subject }) => kind === 'suspect' && subject === 'node-3')
    const accuser = suspicion?.observer ?? ''
    const fromAccuser = messages.filter(({ atMs, from }) => from === accuser && atMs > 500)
    const pingRequests = fromAccuser.filter(
      ({ frame, summary }) => frame === 'ping-request' && summary.includes('node-3'),
    )
    const pinged = fromAccuser.find(({ frame, to }) => frame === 'ping' && to === 'node-3')
    const died = events.find(
      ({ kind, subject, observer }) => kind === 'dead' && subject === 'node-3' && observer === accuser,
    )
    expect(pingRequests.slice(0, indirectProbes).map(({ type }) => type)).toEqual(['ping', 'ping', 'ping'])
    expect(new Set(pingRequests.slice(0, indirectProbes).map(({ to }) => to)).size).toBe(indirectProbes)
    const order = [pinged?.atMs, pingRequests[0]?.atMs, suspicion?.atMs, died?.atMs].map(
      (atMs) => atMs ?? Number.NaN,
    )
    expect(order).toEqual(order.toSorted((a, b) => a - b))
    const [pingMs = 0, pingRequestMs = 0, suspectMs = 0, deadMs = 0] = order
    expect(pingRequestMs - pingMs).toBeGreaterThanOrEqual(TIMING_PRESETS.lan.minProbeTimeoutMs)
    expect(suspectMs).toBeGreaterThan(pingRequestMs)
    expect(deadMs).toBeGreaterThan(suspectMs)
  })

  it('[MESH-14] probes every second with a 500 ms timeout and three indirect probes in the lan preset', () => {
    expect(TIMING_PRESETS.lan).toMatchObject({
      probeIntervalMs: 1_000,
      minProbeTimeoutMs: 500,
      indirectProbes: 3,
    })
  })

  it('[CLU-11] detects a death on all nodes within seconds, and reports the first and last observer', () => {
    const { deaths, mistakes } = run({ preset: 'lan', nodes: 10, durationMs: 30_000 }, { kills })
    expect(deaths).toMatchObject([{ node: 'node-3', atMs: 500, noticedBy: 9, observers: 9 }])
    const [{ suspectedAfterMs = NaN, firstAfterMs = NaN, lastAfterMs = NaN } = {}] = deaths
    expect(suspectedAfterMs).toBeLessThan(firstAfterMs)
    expect(firstAfterMs).toBeLessThan(lastAfterMs)
    expect(lastAfterMs).toBeLessThan(10_000)
    expect(mistakes.falseDeaths).toBe(0)
  })

  it('[MESH-16] lets a briefly paused node refute its suspicion with a higher incarnation', () => {
    const pauses = readPauses('--pause', ['node-3@1s-1250ms'], 6)
    const { events, report } = watched({}, { pauses })
    const about = events.filter(({ subject, observer }) => subject === 'node-3' && observer !== 'world')
    expect(about.filter(({ kind }) => kind === 'dead')).toEqual([])
    expect(about.some(({ kind }) => kind === 'suspect')).toBe(true)
    const refutations = about.filter(({ kind }) => kind === 'refute')
    expect(refutations.length).toBeGreaterThan(0)
    for (const { incarnation } of refutations) expect(incarnation).toBeGreaterThan(0)
    expect(report.mistakes).toMatchObject({ falseDeaths: 0, deathsOfTheUnreachable: 0 })
    for (const { members } of report.views)
      expect(members.find(({ name }) => name === 'node-3')).toMatchObject({ status: 'alive' })
  })

  it('[MESH-63] does not suspect a node when only the link between two nodes is cut', () => {
    const cuts = readCuts('--cut', ['node-1<>node-2@500ms-20s'], 6)
    for (const nodes of [3, 6]) {
      const { events } = watched({ nodes, durationMs: 20_000 }, { cuts })
      expect(eventKinds(events, 'node-2', 'node-1')).toEqual([])
      expect(eventKinds(events, 'node-1', 'node-2')).toEqual([])
    }
  })

  it('[MESH-63] reaches a node through indirect probes while the direct link is cut', () => {
    const cuts = readCuts('--cut', ['node-1<>node-2@500ms-10s'], 6)
    const { messages } = watched({ durationMs: 10_000 }, { cuts })
    const relayed = messages.filter(
      ({ to, frame, summary }) =>
        to === 'node-1' && frame === 'relay-ack' && summary.includes('node-2 responded'),
    )
    expect(relayed.length).toBeGreaterThan(0)
  })

  it('[MESH-14] suspects an isolated node and then declares it dead on all other nodes', () => {
    const partitions = readPartitions('--partition', ['node-2|*@500ms-9s'], 6)
    const { events, report } = watched({ durationMs: 8_000 }, { partitions })
    for (const observer of ['node-0', 'node-1', 'node-3', 'node-4', 'node-5'])
      expect(
        eventKinds(
          events.filter(({ atMs }) => atMs > 0 && atMs < 8_000),
          'node-2',
          observer,
        ),
      ).toEqual(['suspect', 'dead'])
    expect(report.mistakes.falseDeaths).toBe(0)
    expect(report.mistakes.deathsOfTheUnreachable).toBeGreaterThanOrEqual(5)
    expect(report.violations).toEqual([])
  })

  it('suspects a node immediately when the transport reports it as unreachable', () => {
    const [reported, silent] = [true, false].map((reportsDown) =>
      run({ preset: 'lan', reportsDown, durationMs: 20_000 }, { kills }),
    )
    const after = (report: typeof reported) => report?.deaths[0]?.suspectedAfterMs ?? Number.NaN
    expect(after(reported)).toBeLessThan(after(silent))
    const { messages, events } = watched({ preset: 'lan', reportsDown: true, durationMs: 20_000 }, { kills })
    const suspicion = events.find(({ kind, subject }) => kind === 'suspect' && subject === 'node-3')
    const sent = messages.find(({ atMs, to }) => to === 'node-3' && atMs > 500)
    // The transport reports the error after one one-way trip to the address that has no listener.
    expect((suspicion?.atMs ?? NaN) - (sent?.atMs ?? NaN)).toBeLessThanOrEqual(20)
    expect(suspicion?.observer).toBe(sent?.from)
  })

  it('pushes membership updates, reports suspicions in pings, and sends digests in acks', () => {
    const partitions = readPartitions('--partition', ['node-2|*@500ms-9s'], 6)
    const { messages } = watched({ durationMs: 8_000 }, { partitions })
    const suspicion = messages.find(({ updates }) => updates.some(({ state }) => state === 'suspect'))
    expect(suspicion?.frame).toBe('rumor')
    const accusing = messages.filter(({ frame, updates }) => frame === 'ping' && updates.length > 0)
    expect(accusing.length).toBeGreaterThan(0)
    expect(new Set(accusing.flatMap(({ updates }) => updates.map(({ state }) => state)))).toEqual(
      new Set(['suspect', 'dead']),
    )
    const digests = messages.filter(({ frame, updates }) => frame === 'ack' && updates.length > 0)
    expect(
      digests.some(({ updates }) => updates.some(({ node, state }) => node === 'node-2' && state === 'dead')),
    ).toBe(true)
  })

  it('sends only pings and acks in an idle mesh', () => {
    const { traffic } = run()
    expect(Object.keys(traffic.framesByType).toSorted()).toEqual(['ack', 'ping'])
    expect(traffic.framesPerSecondAndNode).toBeCloseTo(20, 0)
  })
})
