import { spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it } from '@jest/globals'
import { freshFolder, gamemeshSim } from '#support/e2e/sim-commands.ts'
import { itNeeding } from '#support/needs.ts'

describe('gamemesh sim', () => {
  it('[SIMR-2] runs the default simulation and prints the standard report', async () => {
    const { stdout, stderr, status } = await gamemeshSim()
    expect(stderr).toBe('')
    expect(status).toBe(0)
    const lines = stdout.split('\n')
    expect(lines.slice(0, 7)).toEqual([
      '=== Gossip Network Simulation ===',
      'Nodes: 10',
      'Fanout: 3',
      'Latency: 10ms',
      'Drop rate: 5%',
      '',
      'Initiating broadcast from node-0...',
    ])
    const rounds = lines.filter((line) => line.startsWith('Round '))
    for (const line of rounds)
      expect(line).toMatch(/^Round \d+: \d+ nodes have the message( \(CONVERGED\))?$/)
    const counts = rounds.map((line) => Number(/: (\d+) nodes/.exec(line)?.[1]))
    expect(counts).toEqual(counts.toSorted((a, b) => a - b))
    expect(rounds.map((line) => line.endsWith(' nodes have the message (CONVERGED)')).indexOf(true)).toBe(
      rounds.length - 1,
    )
    expect(counts.at(-1)).toBe(10)
    for (const line of [
      /^Total messages: \d+$/m,
      /^Dropped messages: \d+$/m,
      /^Convergence time: \d+ms$/m,
      /^Average hops: \d+\.\d$/m,
      /^Predicted rounds: .*, measured: \d/m,
    ])
      expect(stdout).toMatch(line)
  })

  it.each([
    [[]],
    [['epidemic', '--nodes', '300', '--json']],
    [['--nodes', '40', '--csv', '--seed', '9']],
    [['--nodes', '40', '--trace']],
    [['--nodes', '30', '--seeds', '5', '--json']],
  ])('[SIM-1] prints identical output for the same seed: %j', async (args: string[]) => {
    const [one, other] = [await gamemeshSim(...args), await gamemeshSim(...args)]
    expect(one.status).toBe(0)
    expect(one.stdout.length).toBeGreaterThan(100)
    expect(other.stdout).toBe(one.stdout)
  })

  it('[SIM-1] produces a different run for a different seed', async () => {
    const one = await gamemeshSim('--seed', '1', '--trace')
    const other = await gamemeshSim('--seed', '2', '--trace')
    expect(one.stdout).not.toBe(other.stdout)
  })

  it('[SIMR-5] reports five consistent statistics in JSON, along with the options that reproduce them', async () => {
    const report = JSON.parse((await gamemeshSim('--nodes', '50', '--seed', '3', '--json')).stdout)
    expect(report).toMatchObject({
      level: 'epidemic',
      version: expect.stringMatching(/^\d+\.\d+\.\d+/),
      seed: 3,
      ok: true,
      options: { nodes: 50, fanout: 3, drop: 0.05 },
      traceHash: expect.stringMatching(/^[0-9a-f]{16}$/),
    })
    const { totalMessages, deliveredMessages, droppedMessages, messagesByRound } = report.result
    expect(totalMessages).toBe(deliveredMessages + droppedMessages)
    expect(messagesByRound.reduce((sum: number, one: number) => sum + one, 0)).toBe(totalMessages)
    expect(report.result.convergenceMs).toBeGreaterThan(0)
    expect(report.result.averageHops).toBeGreaterThan(0)
    expect(report.result.nodeStates).toMatchObject({ informed: 50, missing: 0, down: 0 })
  })

  it('[SIMR-5] writes every message as a JSON line, including dropped messages', async () => {
    const file = join(freshFolder(), 'out.jsonl')
    const { stdout } = await gamemeshSim('--drop', '0.3', '--nodes', '30', '--trace', file)
    const lines = readFileSync(file, 'utf8').trim().split('\n')
    const events: Record<string, unknown>[] = lines.map((line) => JSON.parse(line))
    expect(stdout).toContain(`Total messages: ${events.length}\n`)
    expect(stdout).toContain(`Dropped messages: ${events.filter(({ dropped }) => dropped === true).length}\n`)
    for (const event of events)
      expect(Object.keys(event)).toEqual([
        'timestamp',
        'from',
        'to',
        'messageId',
        'type',
        'hops',
        'dropped',
        'payload',
      ])
    const types = new Set(events.map(({ type }) => type))
    expect([...types].every((type) => ['ping', 'ack', 'update', 'broadcast'].includes(String(type)))).toBe(
      true,
    )
  })

  itNeeding('a POSIX shell')(
    "[SIMR-5] exits quietly when the trace's reader closes the pipe, and buffers at most one chunk",
    () => {
      const command = `"${process.execPath}" --max-old-space-size=64 dist/cli/main.js sim --nodes 100000 --trace`
      const { stdout, stderr } = spawnSync(
        'bash',
        ['-c', `${command} | head -n 2; echo "\${PIPESTATUS[0]}"`],
        {
          encoding: 'utf8',
        },
      )
      expect(stderr).toBe('')
      expect(stdout.trim().split('\n')).toEqual([
        expect.stringContaining('"type":"broadcast"'),
        expect.stringContaining('"type":"broadcast"'),
        '0',
      ])
    },
  )

  itNeeding('a POSIX shell')('[SIMR-5] delivers the whole trace to a slow reader', async () => {
    const command = `"${process.execPath}" dist/cli/main.js sim --nodes 5000 --trace 2>/dev/null | (sleep 0.5; wc -l)`
    const { stdout } = spawnSync('bash', ['-c', command], { encoding: 'utf8' })
    const total = JSON.parse((await gamemeshSim('--nodes', '5000', '--json')).stdout).result.totalMessages
    expect(Number(stdout)).toBe(total)
  })

  it('[SIMR-2] exits with status 1 and reports the coverage if the run does not converge', async () => {
    const { status, stdout, stderr } = await gamemeshSim('--nodes', '100', '--strategy', 'relay-once')
    expect(status).toBe(1)
    expect(stdout).not.toContain('(CONVERGED)')
    expect(stderr).toMatch(
      /^gamemesh: seed 1: not converged: \d+ of 100 live nodes have the message after \d+ms\n$/,
    )
  })

  it('runs a range of seeds and reports how many converged', async () => {
    const all = await gamemeshSim('--nodes', '100', '--seeds', '100')
    expect(all.status).toBe(0)
    expect(all.stdout).toContain('Seeds 1 to 100: 100 of 100 converged')
    const none = await gamemeshSim('--nodes', '100', '--seeds', '5', '--strategy', 'relay-once')
    expect(none.status).toBe(1)
    expect(none.stderr).toContain('5 of 5 seeds did not converge')
    expect(none.stderr).not.toContain('--duration')
  })

  it('[SIMR-1586] names --duration if runs stop at the time limit', async () => {
    const slow = ['--nodes', '100', '--strategy', 'anti-entropy', '--duration', '1s']
    const hint = 'stopped at the time limit of 1000ms; to allow more time, raise --duration'
    expect((await gamemeshSim(...slow)).stderr).toContain(`the run ${hint}`)
    expect((await gamemeshSim(...slow, '--seeds', '3')).stderr).toContain(`3 of them ${hint}`)
  })

  it.each([
    ['--ttl 0', 'raise --ttl'],
    ['--ttl 1 --topology ring', 'raise --ttl'],
    ['--ttl 1 --strategy relay-once', 'raise --ttl'],
    ['--drop 1', 'lower --drop'],
  ])('[SIMR-2103] does not name --duration with %s, and advises: %s', async (flags, advice) => {
    for (const seeds of ['1', '2']) {
      const { stdout, stderr } = await gamemeshSim(...flags.split(' '), '--duration=1s', '--seeds', seeds)
      expect(stderr.trim().split('; ').at(-1)).toBe(advice)
      expect(stderr).not.toContain('time limit')
      expect(stdout).not.toMatch(/\b1 nodes/)
    }
  })

  it('counts the origin in a run that sends nothing', async () => {
    const { stdout } = await gamemeshSim('--ttl', '0', '--strategy', 'relay-once')
    expect(stdout).toContain('from node-0...\nNOT CONVERGED: 1 of 10 live nodes has the message')
  })

  it.each([['--drop', '1.5'], ['nothing']])(
    '[SIMR-2] rejects %j with a one-line error and status 2',
    async (...args) => {
      const { status, stdout, stderr } = await gamemeshSim(...args)
      expect(status).toBe(2)
      expect(stdout).toBe('')
      expect(stderr).toMatch(/^gamemesh: [^\n]+\n$/)
      expect(stderr).toContain(args.at(-1))
    },
  )

  it('[SIMR-2] prints a one-line error if the output file cannot be written', async () => {
    const { status, stderr } = await gamemeshSim('--html', '/nowhere/at/all.html')
    expect(status).toBe(1)
    expect(stderr).toMatch(/^gamemesh: cannot write to \/nowhere\/at\/all\.html: [^\n]+\n$/)
  })

  it.each([
    ['lww', ['x=7@node-0', 'x=3@node-5', 'y="a"@node-2'], { x: 3, y: 'a' }],
    ['max', ['x=7@node-0', 'x=3@node-5'], { x: 7 }],
    ['vector', ['x=7@node-0', 'x=3@node-5'], { x: [7, 3] }],
    ['crdt', ['x=7@node-0', 'x=3@node-5'], { x: 10 }],
  ])('merges conflicting writes with %s after a partition heals', async (merge, writes, state) => {
    const args = ['--nodes', '8', '--partition', 'node-0..node-3|*@0s-1s', '--merge', merge, '--json']
    const { stdout, status } = await gamemeshSim(...args, ...writes.flatMap((write) => ['--write', write]))
    expect(status).toBe(0)
    const { result } = JSON.parse(stdout)
    expect(result.agree).toBe(true)
    expect(result.states).toEqual([{ state, nodes: 8 }])
    expect(Object.values(result.nodeStates.nodes)).toEqual(Array.from({ length: 8 }, () => state))
  })

  it('keeps a separate state on each side during a partition', async () => {
    const args = ['--nodes', '8', '--partition', 'node-0..node-3|*@0s-1s', '--duration', '500ms']
    const { stdout, status } = await gamemeshSim(...args, '--write', 'x=7@node-0', '--write', 'x=3@node-5')
    expect(status).toBe(1)
    expect(stdout.split('\n').slice(-4, -1)).toEqual([
      'States: different',
      '  4 nodes have {"x":7}',
      '  4 nodes have {"x":3}',
    ])
  })
})

describe('gamemesh sim --partition', () => {
  it("[SIMR-6] converges only after the help's example has healed, and predicts no rounds for it", async () => {
    const help = (await gamemeshSim('--help')).stdout
    const [, example = '', healedMs] = /--partition SCHEDULE.*'(.*-(\d+)ms)'/.exec(help) ?? []
    const { stdout, stderr, status } = await gamemeshSim('--partition', example)

    expect([status, stderr]).toEqual([0, ''])
    expect(Number(/Convergence time: (\d+)ms/.exec(stdout)?.[1])).toBeGreaterThan(Number(healedMs))
    expect(stdout).toContain('Predicted rounds: none')
  })

  it.each(['1', '3'])('[SIMR-6] warns once if a run converges first, with --seeds %s', async (seeds) => {
    const { stderr, status } = await gamemeshSim('--partition', 'node-0,node-1|*@1s-3s', '--seeds', seeds)
    expect(status).toBe(0)
    expect(stderr).toBe(
      'gamemesh: seed 1 converged at 30ms, so the partition at 1000ms had no effect; start it earlier, such as at 0ms\n',
    )
  })
})
