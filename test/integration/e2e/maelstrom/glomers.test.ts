import { spawn } from 'node:child_process'
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, expect, it } from '@jest/globals'
import { readGlomersCommand } from '#src/cli/glomers/options.ts'
import { runOnce } from '#src/cli/glomers/run.ts'
import { eventually } from '#support/eventually.ts'
import { itNeeding } from '#support/needs.ts'
import { ENTRY } from '#support/server-process.ts'

const NODE = join(import.meta.dirname, 'glomers', 'node.js')

const folder = mkdtempSync(join(tmpdir(), 'glomers-test-'))
afterAll(() => rmSync(folder, { recursive: true, force: true }))

/** The arguments for a short run with two node processes. `mode` selects how the nodes misbehave. */
const echo = (mode: string, ...flags: string[]) => [
  ...'run -w echo --node-count 2 --rate 100 --time-limit 0.2 --bin'.split(' '),
  process.execPath,
  ...flags,
  '--',
  NODE,
  mode,
]

/** Runs the bench in this process. */
async function run(...args: string[]) {
  const command = readGlomersCommand(args)
  if (command.what !== 'run') throw new Error(`not a run: ${command.what}`)
  const phases = new Set<string>()
  const watcher = {
    onProgress: ({ phase }: { readonly phase: string }) => void phases.add(phase),
    onLog: () => undefined,
  }
  return { ...(await runOnce(command, new AbortController().signal, watcher)), phases }
}

/** Runs `gamemesh glomers` as a process with a separate temporary folder. `onLog` receives its stderr. */
function glomers(
  args: readonly string[],
  onLog: (text: string, stop: (signal: NodeJS.Signals) => void) => void = () => undefined,
) {
  const temporary = mkdtempSync(join(folder, 'tmp-'))
  const child = spawn(process.execPath, [ENTRY, 'glomers', ...args], {
    stdio: ['ignore', 'pipe', 'pipe'],
    env: { ...process.env, TMPDIR: temporary, TEMP: temporary },
  })
  let [stdout, stderr] = ['', '']
  child.stdout.setEncoding('utf8').on('data', (text: string) => (stdout += text))
  child.stderr.setEncoding('utf8').on('data', (text: string) => {
    stderr += text
    onLog(stderr, (signal) => child.kill(signal))
  })
  return new Promise<{ status: number | null; stdout: string; stderr: string; left: string[] }>((resolve) => {
    child.once('close', (status) => resolve({ status, stdout, stderr, left: readdirSync(temporary) }))
  })
}

function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0)
    return true
  } catch {
    return false
  }
}

const pidsIn = (log: string) => [...log.matchAll(/is process (\d+)/g)].map(([, pid]) => Number(pid))

/** A killed process exists until its parent reaps it. */
async function allExited(pids: readonly number[]): Promise<void> {
  await eventually('the nodes exit', () => !pids.some(isAlive))
}

describe('a run with real processes', () => {
  it('[GLOM-16] runs any executable as one process per node, saves all files, and stops every process', async () => {
    const out = join(folder, 'good')
    const { result, phases } = await run(...echo('good', '--out', out))
    expect(result).toMatchObject({ valid: true, net: { servers: { 'msg-count': 0 } } })
    expect(result.net.clients['msg-count']).toBeGreaterThan(4)
    expect([...phases]).toEqual(['starting the nodes', 'sending requests'])
    const files = ['history.jsonl', 'messages.jsonl', 'node-logs', 'results.json', 'timeline.html']
    expect(readdirSync(out).toSorted()).toEqual(files)
    const log = (node: string) => readFileSync(join(out, 'node-logs', `${node}.log`), 'utf8')
    const pids = ['n0', 'n1'].flatMap((node) => pidsIn(log(node)))
    expect(pids).toHaveLength(2)
    await allExited(pids)
    writeFileSync(join(out, 'node-logs', 'n0.log'), 'of an earlier run\n')
    await run(...echo('good', '--out', out))
    expect(log('n0')).toMatch(/^n0 is process \d+\n$/)
  })

  it('aborts when a node dies, and reports its exit status, last output and log location', async () => {
    const out = join(folder, 'dies')
    await expect(run(...echo('dies', '--out', out))).rejects.toThrow(
      /n\d exited with status 7 before the run finished; last output:[^]*something terrible happened[^]*node logs: .*dies.node-logs$/,
    )
  })

  itNeeding('POSIX signals')(
    'aborts when a node exits and leaves a child running, shows the partial last line, and kills the child',
    async () => {
      const ended = run(...echo('leaves a child', '--out', join(folder, 'child')))
      const { message } = await ended.then(
        () => new Error('it went on'),
        (error: Error) => error,
      )
      expect(message).toMatch(/n\d exited with status 9 before the run finished[^]*half a line/)
      expect(pidsIn(message).length).toBeGreaterThan(1)
      await allExited(pidsIn(message))
    },
  )

  it('reports an executable that does not exist', async () => {
    const out = ['--out', join(folder, 'missing')]
    const missing = run('run', '-w', 'echo', '--bin', join(folder, 'nothing'), ...out)
    await expect(missing).rejects.toThrow(/n0 failed to start .*ENOENT/)
    const below = run('run', '-w', 'echo', '--bin', join(NODE, 'file'), ...out)
    await expect(below).rejects.toThrow(
      process.platform === 'win32' ? /n0 failed to start .*ENOENT/ : /n0 failed to start: .*ENOTDIR/,
    )
  })

  it('[GLOM-16] reports an unusable output folder, before the run if possible', async () => {
    await expect(run('1', '--in-process', '--out', NODE)).rejects.toThrow(
      /cannot write to the output folder: EEXIST/,
    )
    const full = join(folder, 'full')
    mkdirSync(join(full, 'results.json'), { recursive: true })
    await expect(run('1', '--in-process', '--time-limit', '1', '--out', full)).rejects.toThrow(
      /verdict: valid, but the files could not be saved in .*EISDIR/,
    )
  })
})

describe('gamemesh glomers', () => {
  it('exits with status 0 after a valid run, without leaving files behind', async () => {
    const { status, stdout, left } = await glomers(['1', '--in-process', '--time-limit', '1', '--json'])
    expect(JSON.parse(stdout)).toMatchObject({ valid: true, folder: null })
    expect([status, left]).toEqual([0, []])
  })

  it('[GLOM-1] exits with status 1 after an invalid run, and prints the reasons and the output folder', async () => {
    const { status, stdout, left } = await glomers(echo('talks'))
    expect(status).toBe(1)
    expect(stdout).toMatch(
      /^verdict: INVALID[^]*protocol +INVALID: lines that are not valid messages .*: just some words\n/,
    )
    expect(left).toHaveLength(1)
    expect(stdout).toMatch(new RegExp(`timeline: .*${left[0]} \\(deleted after 5 more failed runs\\)\n$`))
  })

  it('exits with status 2 after a run that is too short for a verdict', async () => {
    const { status, stdout } = await glomers(['1', '--in-process', '--time-limit', '0'])
    expect(stdout).toMatch(/^verdict: unknown/)
    expect(status).toBe(2)
  })

  it('exits with status 0 when stdout is closed', async () => {
    const child = spawn(process.execPath, [ENTRY, 'glomers', 'list'], { stdio: ['ignore', 'pipe', 'pipe'] })
    child.stdout.destroy()
    const status = await new Promise((resolve) => child.once('close', resolve))
    expect(status).toBe(0)
  })

  itNeeding('POSIX signals')('kills its nodes when its terminal closes', async () => {
    let isStopped = false
    const args = echo('deaf', '--log-stderr').map((arg) => (arg === '0.2' ? '600' : arg))
    const { status, stderr } = await glomers(args, (log, stop) => {
      if (isStopped || pidsIn(log).length < 2) return
      isStopped = true
      stop('SIGHUP')
    })
    expect(status).toBe(1)
    expect(stderr).toContain('the run was stopped')
    await allExited(pidsIn(stderr))
  })

  itNeeding('POSIX signals')('skips the remaining challenges after Ctrl-C', async () => {
    let isStopped = false
    const { status, stdout, stderr } = await glomers(['all', '--processes'], (log, stop) => {
      if (isStopped || !log.includes('challenge 1 plain')) return
      isStopped = true
      stop('SIGINT')
    })
    expect(status).toBe(1)
    expect(stderr).not.toContain('challenge 2')
    expect(stdout.trim().split('\n')).toHaveLength(2)
    expect(stdout).toMatch(/ERROR +the run was stopped/)
  })
})
