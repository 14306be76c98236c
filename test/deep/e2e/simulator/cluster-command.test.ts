import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it } from '@jest/globals'
import { freshFolder, gamemeshSim } from '#support/e2e/sim-commands.ts'

const KILL = [
  'cluster',
  '--nodes',
  '6',
  '--kill',
  'node-3@500ms',
  '--duration',
  '15s',
  '--broadcasts',
  '2',
  '--writes',
  '2',
]

describe('gamemesh sim --kill', () => {
  it('[CLU-11] reports that all live nodes list the killed node as dead', async () => {
    const { status, stdout } = await gamemeshSim('--kill', 'node-3@500ms')
    expect(status).toBe(0)
    expect(stdout).toMatch(/^node-3 .*\bdead\b.* 9 of 9 /m)
  })
})

describe('gamemesh sim cluster', () => {
  it("[CLU-11] reports the death, its detection time and each node's view", async () => {
    const { status, stdout, stderr } = await gamemeshSim(...KILL, '--members')
    expect(stderr).toBe('')
    expect(status).toBe(0)
    expect(stdout).toMatch(/^=== Gossip Cluster Simulation ===\nNodes: 6\n/)
    expect(stdout).toContain('500ms: node-3 is killed')
    expect(stdout).toMatch(/^\d+ms: node-3 is declared dead by node-\d and 4 more \(last at \d+ms\)$/m)
    expect(stdout).toMatch(/^node-3 died at 500ms: suspected after \d+ms, declared dead by 5 of 5 nodes /m)
    const views = stdout.split('\n').filter((line) => line.includes(' sees node-0 '))
    expect(views).toHaveLength(5)
    for (const view of views) expect(view).toMatch(/node-3 (dead|left)/)
    expect(stdout).toMatch(/^CONVERGED: all live nodes agree/m)
  })

  it('[SIM-1, SIMR-5] prints identical output for the same seed, in the common JSON envelope', async () => {
    const [one, other] = [await gamemeshSim(...KILL, '--json'), await gamemeshSim(...KILL, '--json')]
    expect(other.stdout).toBe(one.stdout)
    const report = JSON.parse(one.stdout)
    expect(report).toMatchObject({
      level: 'cluster',
      seed: 1,
      ok: true,
      options: { nodes: 6, detector: 'swim' },
      result: { deaths: [{ node: 'node-3' }] },
    })
    expect(report.traceHash).toBe(report.result.traceHash)
  })

  it('[SIMR-5] writes view accuracy as CSV, and frames as a trace with the common fields', async () => {
    const file = join(freshFolder(), 'out.jsonl')
    const { stdout } = await gamemeshSim(...KILL, '--csv', '--trace', file)
    expect(stdout).toMatch(/^at_ms,live_nodes,accuracy,missing,suspected,lingering,states\n0,6,1,/)
    const [first = ''] = readFileSync(file, 'utf8').split('\n')
    expect(Object.keys(JSON.parse(first)).slice(0, 8)).toEqual([
      'timestamp',
      'from',
      'to',
      'messageId',
      'type',
      'hops',
      'dropped',
      'payload',
    ])
  })

  it('compares both failure detectors under the same faults', async () => {
    const { status, stdout } = await gamemeshSim(...KILL, '--detector', 'both')
    expect(status).toBe(0)
    const [header = '', swim = '', phi = ''] = stdout.split('\n')
    expect(header).toMatch(/^Detector +First detection +Last detection +False deaths +Refuted/)
    expect(swim).toMatch(/^swim +\d+ms +\d+ms +0 +0 +\d/)
    expect(phi).toMatch(/^phi +\d+ms +\d+ms +0 +0 +\d/)
    const { result } = JSON.parse((await gamemeshSim(...KILL, '--detector', 'both', '--json')).stdout)
    expect(result.detectors.map(({ detector }: { detector: string }) => detector)).toEqual(['swim', 'phi'])
    const rejected = await gamemeshSim(...KILL, '--detector', 'both', '--csv')
    expect(rejected.status).toBe(2)
    expect(rejected.stderr).toContain('--csv cannot be combined with --detector both')
  })

  it('runs a range of seeds', async () => {
    const { status, stdout } = await gamemeshSim(...KILL, '--seeds', '3')
    expect(status).toBe(0)
    expect(stdout).toContain('Seeds 1 to 3: 3 of 3 converged')
  })
})

describe('gamemesh sim bench', () => {
  it('prints push, pull and push-pull side by side', async () => {
    const { status, stdout, stderr } = await gamemeshSim(
      'bench',
      'strategies',
      '--nodes',
      '100',
      // Each row forces two garbage collections, which are slow in a worker that has run other tests.
      '--sizes',
      '100',
      '--seeds',
      '5',
    )
    expect(stderr).toBe('')
    expect(status).toBe(0)
    for (const name of ['push ', 'pull ', 'push-pull ', 'broadcast ', 'chain ', 'push (blockchain)'])
      expect(stdout).toContain(`\n${name}`)
    expect(stdout).toContain('n(n-1)/2 = 4,950')
  })

  it('compares all-to-all heartbeats with SWIM on the real engine', async () => {
    const { stdout } = await gamemeshSim('bench', 'failure-detection', '--sizes', '4,16', '--json')
    const rows: Record<string, number>[] = JSON.parse(stdout).result.failureDetection
    const [few, many] = rows
    expect([few?.['heartbeats'], many?.['heartbeats']]).toEqual([3, 15])
    expect(many?.['swimMessages']).toBeLessThan(15 / 3)
    expect(many?.['swimMessages']).toBeLessThan(2 * (few?.['swimMessages'] ?? 0))
    for (const { lastAfterMs, falseDeaths } of rows) {
      expect(lastAfterMs).toBeLessThan(10_000)
      expect(falseDeaths).toBe(0)
    }
  })
})
