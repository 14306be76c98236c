import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, utimesSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, expect, it } from '@jest/globals'
import { glomersHelp, glomersList } from '#src/cli/glomers/glomers.ts'
import { readGlomersCommand } from '#src/cli/glomers/options.ts'
import { removeOldFolders, temporaryFolder } from '#src/cli/glomers/run.ts'
import { limitReports } from '#src/lab/maelstrom/bench/presets/metrics.ts'
import { findPreset, PRESETS } from '#src/lab/maelstrom/bench/presets/presets.ts'
import { allTable } from '#src/lab/maelstrom/bench/report/all-table.ts'
import { runPage } from '#src/lab/maelstrom/bench/report/run-page.ts'
import { formatRun } from '#src/lab/maelstrom/bench/report/run-text.ts'
import { storeRun } from '#src/lab/maelstrom/bench/report/store-run.ts'
import { loadPageRenderer } from '#src/platform/http/web-files.ts'
import { broadcastNode } from '../../lab/maelstrom/bench/nodes/set-nodes.ts'
import { runSmall } from '../../lab/maelstrom/bench/run-small.ts'

const run = (...args: string[]) => {
  const command = readGlomersCommand(args)
  if (command.what !== 'run') throw new Error(`not a run: ${command.what}`)
  return command
}

describe('the glomers command line', () => {
  it('uses the same defaults as Maelstrom', () => {
    expect(run('run', '-w', 'echo').options).toMatchObject({
      nodeCount: 5,
      concurrency: 5,
      rate: 5,
      timeLimitMs: 60_000,
      latency: { meanMs: 0, kind: 'constant' },
      topology: 'grid',
      partitions: false,
      nemesisIntervalMs: 10_000,
      availability: undefined,
      consistencyModel: 'strict-serializable',
      keyCount: 10,
      maxTxnLength: 4,
      maxWritesPerKey: 16,
    })
  })

  it('parses every flag, and passes the arguments after -- to the executable', () => {
    const args =
      'run -w kafka --bin ./x --node-count 3 --concurrency 2n --rate 1000 --time-limit 20 --latency 100 --latency-dist uniform --topology tree4 --nemesis partition --nemesis-interval 5 --availability 0.9 --key-count 4 --seed 7 --probe 50 --log-stderr --json --out /o -- a --b'
    const command = run(...args.split(' '))
    expect(command.nodes).toEqual({ kind: 'bin', file: './x', args: ['a', '--b'] })
    expect(command).toMatchObject({
      inProcess: false,
      seeds: 1,
      probeMs: 50,
      logStderr: true,
      json: true,
      out: '/o',
    })
    expect(command.options).toMatchObject({
      nodeCount: 3,
      concurrency: 6,
      rate: 1000,
      timeLimitMs: 20_000,
      latency: { meanMs: 100, kind: 'uniform' },
      topology: 'tree4',
      partitions: true,
      nemesisIntervalMs: 5000,
      availability: 0.9,
      keyCount: 4,
      seed: 7,
    })
  })

  it.each([
    ['run', /requires -w WORKLOAD.*echo, unique-ids, broadcast/],
    ['run -w nonsense', /unknown workload: "nonsense"; choose from: echo, unique-ids, broadcast/],
    ['run -w broadcast --variant x', /unknown variant of broadcast: "x"; choose from: single/],
    ['7z', /unknown challenge or command: "7z"; choose from: run, all, list, 1, 2, 3a/],
    ['run -w echo --nemesis storm', /--nemesis: "storm" is not one of partition, none/],
    ['run -w echo --latency-dist x', /is not one of constant, uniform, exponential/],
    ['run -w echo --concurrency 0', /--concurrency: "0" is not a number from 1/],
    ['run -w echo --node-count 1.5', /--node-count: "1.5" is not a whole number/],
    ['run -w echo --rate fast', /--rate: "fast" is not a number/],
    ['run -w echo --consistency-models sloppy', /is not one of read-uncommitted/],
    ['run -w echo --bin x --seeds 3', /--bin runs in real time/],
    ['run -w echo --clock-error 5', /--clock-error requires --in-process/],
    ['run -w echo --bin x --variant plain', /--variant cannot be combined with --bin/],
    ['run -w echo -- a', /arguments after -- require --bin/],
    ['3a -w kafka', /challenge 3a uses the broadcast workload/],
    ['all --bin x', /"all" runs every built-in variant/],
    ['run more', /"glomers": expected \[CHALLENGE\]/],
  ])('rejects "%s" with one line that lists the allowed values', (args, message) => {
    expect(() => readGlomersCommand(args.split(' '))).toThrow(message)
  })

  it('supports --help and list', () => {
    expect(glomersHelp()).toContain('gamemesh glomers run -w WORKLOAD')
    expect(glomersList()).toContain(
      'messages per operation < 30; median latency in ms < 400; maximum latency in ms < 600',
    )
  })
})

describe('the challenges', () => {
  it('all have a preset with the standard settings', () => {
    expect(PRESETS.map(({ name }) => name).join(' ')).toBe(
      '1 2 3a 3b 3c 3d 3e g-set 4 pn-counter 5a 5b 5c 6a 6b 6c',
    )
    expect(run('3d').options).toMatchObject({
      nodeCount: 25,
      concurrency: 25,
      rate: 100,
      latency: { meanMs: 100 },
      timeLimitMs: 20_000,
    })
    expect(run('5a').options).toMatchObject({ nodeCount: 1, concurrency: 2, rate: 1000 })
    expect(run('6c').options).toMatchObject({
      concurrency: 4,
      consistencyModel: 'read-committed',
      partitions: true,
    })
    expect(run('6b', '--nemesis', 'none').options.partitions).toBe(false)
    expect(run('2').options.availability).toBe('total')
  })

  it('show their limits next to the results', () => {
    const { result } = runSmall('broadcast', broadcastNode())
    const limits = { 'msgs-per-op': 1, 'max-latency': 600 }
    expect(limitReports(limits, result).map(({ name, isKept }) => [name, isKept])).toEqual([
      ['msgs-per-op', false],
      ['max-latency', true],
    ])
    expect(formatRun(result, limits)).toMatch(/messages per operation < 1: MISSED \(1\.9/)
    const preset = findPreset('3d')
    const table = preset
      ? allTable([
          { preset, solution: { variant: 'x', target: { 'msgs-per-op': 0.95, 'max-latency': 595 } }, result },
          { preset, solution: { variant: 'x', target: {}, withoutPartitions: true }, result },
          { preset, solution: { variant: 'y', target: { 'max-latency': 595 } }, result },
          { preset, solution: { variant: 'z', target: { 'max-visible': 150 } }, result },
          { preset, solution: { variant: 'z', target: {} }, result: 'it broke' },
        ])
      : ''
    const [results = [], goals = [], published] = table
      .split('\n\n')
      .map((section) => section.trim().split('\n'))
    const [, first, , , , broken] = results
    const [, missed, calm, reached, unmeasured] = goals
    expect(first).toMatch(/^3d +broadcast +x +valid +1\.9\d+ /)
    expect(missed).toMatch(/^3d +x +< 30, < 400, < 600: met +0\.95 msgs\/op, 595 ms max +NO: 1\.9/)
    expect(calm).toMatch(/^3d +x, no partitions .* met +- +-$/)
    expect(published).toEqual([expect.any(String), expect.stringMatching(/^3d +1\.987/)])
    expect(reached).toMatch(/ 595 ms max +yes$/)
    expect(unmeasured).toMatch(/ 150 ms visible +-$/)
    expect(broken).toMatch(/ERROR +it broke/)
  })
})

describe("a run's output files", () => {
  const folder = mkdtempSync(join(tmpdir(), 'glomers-kept-'))
  afterAll(() => rmSync(folder, { recursive: true, force: true }))

  it('are truncated at the size limit and report how much was omitted', () => {
    storeRun(folder, 'x', runSmall('broadcast', broadcastNode()), {}, 200_000)
    const lines = readFileSync(join(folder, 'messages.jsonl'), 'utf8').trim().split('\n')
    expect(lines.join('\n').length).toBeLessThan(200_000)
    expect(JSON.parse(lines.at(-1) ?? '')).toEqual({ leftOut: expect.any(Number) })
    expect(lines.length).toBeGreaterThan(1)
  })

  it('are deleted with old temporary folders, while unrelated files are kept', () => {
    const parent = join(folder, 'temporary')
    mkdirSync(join(parent, 'another folder'), { recursive: true })
    const inUse = join(parent, `gamemesh-glomers-${process.ppid}-x-abc`)
    mkdirSync(inUse)
    utimesSync(inUse, 0, 0)
    const made = Array.from({ length: 8 }, (_, index) => {
      const path = temporaryFolder('3d ../x', parent)
      utimesSync(path, index, index)
      return path
    })
    removeOldFolders(parent)
    const left = readdirSync(parent).map((name) => join(parent, name))
    expect(left.toSorted()).toEqual([...made.slice(-5), inUse, join(parent, 'another folder')].toSorted())
  })
})

describe('the report page of a run', () => {
  it('[GLOM-16] shows the verdict and messages in one file, with no scripts and with all text escaped', () => {
    const finished = runSmall('broadcast', broadcastNode(), { partitions: true })
    const evil = '<script>alert(1)</script>'
    const { journal, startedMs } = finished.record
    journal.entries.push({ kind: 'send', atMs: startedMs, id: -1, src: `n"${evil}`, dest: 'n0', type: evil })
    const page = loadPageRenderer().report(runPage(evil, finished, { 'msgs-per-op': 30 }))
    expect(page).not.toMatch(/<script|(?:src|href)=(?!"data:)/)
    expect(page).toContain('&lt;script>alert(1)&lt;/script>')
    expect(page).toMatch(/<dt>Verdict<\/dt><dd class="good">valid/)
    expect(page).toContain('challenge limit: 30')
    expect(page.match(/class="message /g)?.length).toBeGreaterThan(100)
    expect(page).toMatch(/The first 1500 of \d{4} messages/)
  })

  it('[GLOM-16] shows 25 nodes side by side, with sticky headings and one row per timestamp', () => {
    const finished = runSmall('broadcast', broadcastNode(), { nodeCount: 25, rate: 5 })
    const [first] = finished.record.journal.entries
    if (!first) throw new Error('a run has messages')
    for (const atMs of [77_777, 77_777.000_1])
      finished.record.journal.entries.push({ ...first, kind: 'send', id: -atMs, atMs })
    const page = loadPageRenderer().report(runPage('x', finished, {}))
    const [, width, names = ''] = /<svg class="names" width="(\d+)".*?>(.*?)<\/svg>/.exec(page) ?? []
    expect(Number(width)).toBeLessThan(1280)
    expect(names.match(/<text/g)).toHaveLength(25)
    expect(page.match(/>77777\.0 ms</g)).toHaveLength(1)
  })
})
