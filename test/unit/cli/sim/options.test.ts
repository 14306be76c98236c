import { describe, expect, it } from '@jest/globals'
import type { CheckOptions } from '#src/cli/sim/check-options.ts'
import { readSimCommand, SIM_LEVELS, simHelp } from '#src/cli/sim/sim.ts'
import { manyRuns } from '#src/lab/simulator/compare/many-runs.ts'
import { readProjectFile } from '#support/project-files.ts'

const MESH_DEFAULTS: CheckOptions = { from: 1, seeds: 100, jobs: 1, json: false, once: false }

const read = (line: string) => readSimCommand(line.split(' ').filter((arg) => arg !== ''))

describe('gamemesh sim mesh', () => {
  it.each<[string, Partial<CheckOptions>]>([
    ['mesh', {}],
    ['mesh --seed 7', { from: 7, seeds: 1 }],
    ['mesh --seed 7 --trace', { from: 7, seeds: 1, trace: '' }],
    ['mesh --trace --seed 7', { from: 7, seeds: 1, trace: '' }],
    ['mesh --seeds 9 --from 4 --jobs 2', { seeds: 9, from: 4, jobs: 2 }],
    ['mesh --once --json', { once: true, json: true }],
  ])('parses "%s"', (line, changed) => {
    expect(read(line)).toEqual({ what: 'mesh', options: { ...MESH_DEFAULTS, ...changed } })
  })

  it.each([
    ['mesh now', 'unexpected argument: now'],
    ['mesh --seed 1 --seeds 2', '--seed cannot be combined with --seeds'],
    ['mesh --trace', '--trace requires a single seed'],
    ['mesh --seeds 0', '--seeds: "0" is not a whole number from 1'],
    ['mesh --jobs many', '--jobs: "many" is not a whole number from 1'],
    ['mesh --port 8080', '--port'],
  ])('rejects "%s": %s', (line, message) => {
    expect(() => read(line)).toThrow(message)
  })
})

describe('gamemesh sim', () => {
  it.each(['', 'epidemic'])('[SIMR-2] runs "%s" as an epidemic with the default options', (line) => {
    expect(read(line)).toEqual({
      what: 'epidemic',
      from: 1,
      seeds: 1,
      jobs: 1,
      options: {},
      output: { report: 'text' },
    })
  })

  it('parses the options of an epidemic', () => {
    const line =
      '--nodes 50 --fanout=4 --latency 10ms --jitter 4ms --drop .1 --strategy pull --topology ring --interval 0.5s ' +
      '--ttl 7 --max-rounds 9 --anti-entropy-interval 2s --dedup bloom --kill node-3@500ms --churn 2/s --seconds 9 ' +
      '--rumor blind-coin/4 --origin node-7'
    expect(read(line)).toMatchObject({
      options: {
        nodes: 50,
        fanout: 4,
        latency: { kind: 'uniform', fromMs: 6, toMs: 14 },
        drop: 0.1,
        strategy: 'pull',
        topology: 'ring',
        intervalMs: 500,
        ttl: 7,
        maxRounds: 9,
        antiEntropyMs: 2000,
        dedup: 'bloom',
        kills: [{ node: 3, atMs: 500 }],
        churn: { leavesPerSecond: 2, joinsPerSecond: 2 },
        durationMs: 9000,
        rumor: { feedback: 'blind', stop: 'coin', k: 4 },
        origins: [7],
      },
    })
  })

  it.each([
    ['--kill node-3@500ms --nodes 20', 'cluster'],
    ['epidemic --kill node-3@500ms', 'epidemic'],
    ['--kill node-3@500ms --strategy pull', 'epidemic'],
    ['--kill node-3@500ms --nodes 100000', 'epidemic'],
  ])('runs "%s" at the %s level', (line, what) => {
    expect(read(line)).toMatchObject({ what })
  })

  it.each([
    ['10', { kind: 'constant', ms: 10 }],
    ['1ms..100ms', { kind: 'uniform', fromMs: 1, toMs: 100 }],
    ['exponential:20ms', { kind: 'exponential', meanMs: 20 }],
    ['log-normal:20ms/0.3', { kind: 'log-normal', medianMs: 20, sigma: 0.3 }],
    ['regions', { kind: 'regions' }],
  ])('parses --latency %s', (text, latency) => {
    expect(read(`--latency ${text}`)).toMatchObject({ options: { latency } })
  })

  it('parses the options of a cluster', () => {
    const line =
      'cluster --nodes 9 --fanout 2 --latency 5ms --jitter 5ms --drop 0.2 --duplicate 0.1 --reorder 0.3/50ms --duration 9s ' +
      '--kill node-3@500ms --pause node-1@1s-2s --restart node-2@3s/lost --churn 1/s --partition node-0|*@1s-2s --members'
    expect(read(line)).toMatchObject({
      what: 'cluster',
      showsMembers: true,
      options: {
        nodes: 9,
        fanout: 2,
        durationMs: 9000,
        links: { fastestMs: 0, slowestMs: 10, lossShare: 0.2, heldUpShare: 0.3, heldUpMs: 50 },
        frames: { duplicateShare: 0.1, corruptShare: 0 },
        schedule: {
          kills: [{ nodes: [{ from: 3, to: 3 }], atMs: 500 }],
          pauses: [{ fromMs: 1000, toMs: 2000 }],
          restarts: [{ atMs: 3000, state: 'lost' }],
          churn: { perSecond: 1, fromMs: 0, toMs: 9000 },
          partitions: [{ fromMs: 1000, toMs: 2000 }],
        },
      },
    })
  })

  it('overrides individual timings of a preset', () => {
    const timings = '--probe-interval 200ms --probe-timeout 50ms --indirect-probes 1 --suspicion 3s'
    expect(read(`cluster --preset lan ${timings}`)).toMatchObject({
      options: {
        preset: 'lan',
        timing: {
          probeIntervalMs: 200,
          minProbeTimeoutMs: 50,
          maxProbeTimeoutMs: 50,
          indirectProbes: 1,
          suspicionIntervals: 15,
          suspicionLogIntervals: 0,
          suspicionRoundTrips: 0,
        },
      },
    })
    expect(read('cluster')).toMatchObject({ options: { timing: {} } })
  })

  it("reaches 99% of 1,000 nodes in 7 rounds with the README's command", () => {
    const [, line = ''] = /gamemesh\.js sim ([^`]+)`/.exec(readProjectFile('README.md')) ?? []
    const command = read(line)
    if (command.what !== 'epidemic') throw new Error(`"${line}" is not an epidemic run`)

    expect(command.options.nodes).toBe(1_000)
    expect(manyRuns(command.options, command).roundsTo99).toBe(7)
  })

  it('lets flags override the textbook preset', () => {
    expect(read('--preset textbook --fanout 5 --drop 0.1')).toMatchObject({
      options: { aligned: true, fanout: 5, repeatFanout: 5, drop: 0.1 },
    })
  })

  it('uses fanout 8 for the blockchain preset, capped at the number of nodes', () => {
    expect(read('--preset blockchain')).toMatchObject({ options: { fanout: 8 } })
    expect(read('--preset blockchain --nodes 5')).toMatchObject({ options: { fanout: 5 } })
    expect(read('--preset blockchain --fanout 2')).toMatchObject({ options: { fanout: 2 } })
  })

  it('omits the largest group of a partition that lists every node', () => {
    const partition = { fromMs: 1000, untilMs: 3000, groups: [[0, 1]] }
    expect(read('--partition node-0,node-1|*@1s-3s')).toMatchObject({ options: { partitions: [partition] } })
  })

  it("lists the levels in its help, and each level's flags in that level's help", () => {
    for (const level of SIM_LEVELS) expect(simHelp()).toContain(`\n  ${level} `)
    expect(simHelp('cluster')).toContain('  --partition SCHEDULE')
    expect(simHelp('cluster')).not.toContain('--topology')
  })

  it.each([
    ['--drop 1.5', '--drop: "1.5" is not a number from 0 to 1'],
    ['--drop -0.1', '--drop: "-0.1" is not a number from 0 to 1'],
    ['--drop much', '--drop: "much" is not a number from 0 to 1'],
    ['--nodes 0', '--nodes: "0" is not a whole number from 1 to'],
    ['--nodes 10 --fanout 11', '--fanout: 11 is not allowed; allowed: whole numbers from 1 to 10'],
    ['--strategy shout', '--strategy: "shout" is not one of push, pull'],
    ['--topology star', '--topology: "star" is not one of full, ring'],
    ['--write x=1e999@node-0', 'allowed: finite numbers'],
    ['--write x=0.5@node-0 --merge crdt', 'allowed: a non-negative integer'],
    ['--latency soon', '--latency: "soon" is not a valid latency; expected 10ms'],
    ['--kill node-3', '--kill "node-3": expected exactly one @, followed by a time; allowed: node-3@500ms'],
    ['--kill node-10@1s', '--kill "node-10@1s": node-10 does not exist; allowed: node-0 to node-9'],
    ['--nodes 0 --kill node-1@1s', '--nodes: "0"'],
    ['--partition node-0@1s-2s', '--partition "node-0@1s-2s": a partition must have 2 to'],
    ['--partition node-0|node-1@3s-1s', 'the time range must end after it starts'],
    ['--churn often', '--churn: "often" is not a rate such as 2/s'],
    ['--seconds 5 --duration 5s', '--seconds cannot be combined with --duration'],
    ['--nodes', '--nodes: requires a value'],
    ['--nodes --json', '--nodes: requires a value'],
    ['--nodes 1 --nodes 2', '--nodes: can be used only once'],
    ['--json=yes', '--json: "yes" is neither true nor false'],
    ['--nodez 1', '--nodez: unknown flag'],
    ['--pause node-1@1s-2s', '--pause: not supported by "sim epidemic", only by "sim cluster"'],
    ['--json --csv', '--json and --csv: only one of these'],
    ['--trace --json', '--json and --trace: only one of these'],
    ['--seeds 3 --trace x.jsonl', '--trace requires a single seed'],
    ['world', 'unknown level: "world"; choose from: epidemic, cluster'],
    ['cluster --drop 2', '--drop: "2" is not a number from 0 to 1'],
    ['cluster --nodes 0', '--nodes: "0" is not a whole number from 1 to 4096'],
    ['cluster --fanout 11', '--fanout: 11 is not a whole number from 1 to 10'],
    [
      'cluster --probe-interval 1ms',
      '--probe-interval: "1ms" is not a duration such as 500ms or 2s, from 10ms to 60s',
    ],
    ['cluster --indirect-probes 17', '--indirect-probes: "17" is not a whole number from 0 to 16'],
    ['cluster --merge best', '--merge: "best" is not one of lww, max, vector, crdt'],
    ['cluster --strategy push', '--strategy: not supported by "sim cluster"'],
    ['bench speed', 'unknown comparison: "speed"; choose from: strategies, fanout'],
    ['bench --sizes 10,x', '--sizes: "x" is not a whole number from 2'],
    ['serve --port 70000', '--port: "70000" is not a whole number from 0 to 65535'],
    ['serve --drop 2', '--drop: "2" is not a number from 0 to 1'],
  ])('[SIMR-2] rejects "%s" with a one-line error: %s', (line, message) => {
    expect(() => read(line)).toThrow(message)
    expect(() => read(line)).not.toThrow('\n')
  })

  it.each([
    ['--merge max', '--merge requires --write'],
    ['--write x=1@node-99', '--write "node-99": node-99 does not exist; allowed: node-0 to node-9'],
    ['--write x@node-1', '--write: "x@node-1" is not allowed; allowed: a key, a JSON value and a node'],
    ['--write x="q"@node-1 --merge crdt', 'allowed: a non-negative integer'],
    ['--write x=1@node-1 --messages 3', '--messages cannot be combined with --write'],
    ['--write x=1@node-1 --seeds 3', '--write cannot be combined with --seeds'],
  ])('rejects "%s" with a one-line error: %s', (line, message) => {
    expect(() => read(line)).toThrow(message)
    expect(() => read(line)).not.toThrow('\n')
  })

  it('[SIMR-2] allows the default fanout to exceed the number of nodes', () => {
    expect(read('--nodes 2')).toMatchObject({ options: { nodes: 2 } })
    expect(read('cluster --nodes 2')).toMatchObject({ options: { nodes: 2, fanout: 4 } })
  })

  it('[SIMR-2] keeps the error to one short line for a long or multiline value', () => {
    expect(() => readSimCommand(['--strategy', `push\n${'x'.repeat(1000)}`])).toThrow(
      /^--strategy: "push\\n.{0,400}$/,
    )
  })
})
