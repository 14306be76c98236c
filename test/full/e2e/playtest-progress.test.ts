import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, it } from '@jest/globals'
import { type Running, runGamemesh } from '#support/e2e/gamemesh-process.ts'
import { eventually } from '#support/eventually.ts'
import { itNeeding } from '#support/needs.ts'

const itWithSignals = itNeeding('POSIX signals')

/** A game lasts for `length` moves. `planted` runs before each event, and `work` makes that event slow. */
function game(length: number, planted = ''): string {
  return `function work() { for (let count = 0; count < 1e7; count++) Math.sqrt(count) }
export function reduce(state, { type }, { queue }) {
  ${planted}
  if (!state) return { state: { total: 0 } }
  if (type !== 'move') return { state, result: {} }
  return { state: { total: state.total + 1 }, result: state.total + 1 >= ${length} ? {} : null }
}
export const view = () => null
export const moves = () => [1]
export const secrets = () => []`
}

/** With `ENDLESS_FLAGS`, the first game runs until the test stops it. */
const ENDLESS = game(Infinity, 'work()')
const ENDLESS_FLAGS = ['--max-moves', '100000']
/** Only the hostile games have departures. */
const CRASHES = game(100, `if (type === 'leave') throw new Error('planted')`)
/** The bug needs every move, so shrinking tries many shorter games in vain. */
const SLOW_TO_SHRINK = game(Infinity, `work(); if (state?.total === 100) throw new Error('planted')`)
/** Makes standard error look like a terminal. */
const AS_TERMINAL = [
  '--import',
  'data:text/javascript,Object.assign(process.stderr, { isTTY: true, columns: 80 })',
]

let folder: string
let running: Running | undefined

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'gamemesh-playtest-'))
})

afterEach(async () => {
  running?.signal('SIGKILL')
  await running?.finished
  rmSync(folder, { recursive: true })
})

/** Two queues use the rules. */
function playtest(source: string, flags: readonly string[], nodeFlags: string[] = []): Running {
  const queue = { teams: 2, team_size: 1, max_minutes: 1_440, rules: './rules.js' }
  writeFileSync(join(folder, 'queues.json'), JSON.stringify({ first: queue, second: queue }))
  writeFileSync(join(folder, 'rules.js'), source)
  running = runGamemesh(['playtest', 'rules.js', ...flags], { folder, nodeFlags })
  return running
}

async function interruptAfter(command: Running, output: RegExp, signal: NodeJS.Signals = 'SIGINT') {
  await eventually(`the output ${output}`, () =>
    output.test(command.written().stdout + command.written().stderr),
  )
  command.signal(signal)
  return command.finished
}

describe('the output of a playtest', () => {
  it('[RULES-2550] has a bug once for each queue, although it ends the playtest after 10 games', async () => {
    const { status, stdout } = await playtest(CRASHES, []).finished
    expect(stdout.match(/^(Bug \d|Stopped.*|Found \d+ bugs?)/gm)).toEqual(
      [1, 2].flatMap(() => ['Bug 1', 'Stopped, because 10 games had a bug.', 'Found 1 bug']),
    )
    expect(status).toBe(1)
  })

  it('[RULES-2551] has the games, the bugs and the time that remains', async () => {
    const command = playtest(game(5, 'work()'), ['--games', '1000000'])
    await eventually('two lines of progress', () => command.written().stderr.split('\n').length > 2)
    expect(command.written().stderr).toMatch(/% [1-9][\d,]* games?, 0 bugs in \d+:\d\d, [1-9]\d+:\d\d left\n/)
  })

  itWithSignals('[RULES-2550] names a bug once, while it is still being shrunk', async () => {
    const { stderr } = await interruptAfter(playtest(SLOW_TO_SHRINK, []), /shortening/)
    expect(stderr.match(/^gamemesh: found a bug: .*planted$/gm)).toHaveLength(1)
  })

  it('[RULES-2551] erases the progress bar before a bug', async () => {
    // With `--json`, the bar and the bug are in the same stream.
    const { stderr } = await interruptAfter(playtest(SLOW_TO_SHRINK, ['--json'], AS_TERMINAL), /shortening/)
    expect(stderr).toContain('\r\x1b[KBug 1')
  })
})

describe('Ctrl-C in a playtest', () => {
  itWithSignals('[RULES-2551, RULES-2552, RULES-2553] ends a long game, which does not count', async () => {
    const command = playtest(ENDLESS, [...ENDLESS_FLAGS, '--duration', '1h'])
    const { status, stdout, stderr } = await interruptAfter(command, /0 games, 0 bugs in .*, 5\d:\d\d left/)

    expect(stdout).toBe('Playing the queue "first" of queues.json.\n\nFound 0 bugs in 0 games.\n')
    expect(stderr.replace(/.* left\n/g, '')).toMatch(/^gamemesh: the playtest was interrupted.*\n$/)
    expect(status).toBe(1)
  })

  itWithSignals('[RULES-2552, RULES-2640] fails after SIGTERM too', async () => {
    const { status, stdout } = await interruptAfter(playtest(ENDLESS, ENDLESS_FLAGS), /Playing/, 'SIGTERM')

    expect(stdout).toContain('Found 0 bugs in 0 games.')
    expect(status).toBe(1)
  })

  itWithSignals('[RULES-2552] prints a bug that is not yet shrunk, and fails', async () => {
    const { status, stdout } = await interruptAfter(
      playtest(SLOW_TO_SHRINK, []),
      /1 game, 1 bug .* shortening/,
    )

    expect(stdout).toMatch(/^Bug 1: .*planted.*match\.move.*Found 1 bug in 1 game\.\n$/ms)
    expect(status).toBe(1)
  })

  itWithSignals('[RULES-2550, RULES-2552, RULES-2555] ends the wait for a hook, after a bug', async () => {
    const source = game(
      100,
      `console.log('from the rules')
      if (type === 'leave') throw new Error('planted')
      if (type === 'move' && state.total === 50) return { state, task: {} }`,
    )
    const hook = `import { setTimeout as sleep } from 'node:timers/promises'
      let calls = 0
      export async function onTask() {
        if (++calls < 5) return 1
        console.log('from the hook')
        await sleep(20_000)
        console.log('the hook has finished')
      }`
    writeFileSync(join(folder, 'hook.mjs'), hook)
    const command = playtest(source, ['--on-task', 'hook.mjs', '--json'])
    const { status, stdout, stderr } = await interruptAfter(command, /Bug 1.*from the hook/s)

    const bug = { message: expect.stringContaining('planted'), code: expect.stringContaining('startMatch') }
    expect(JSON.parse(stdout)).toMatchObject({ interrupted: true, queues: [{ name: 'first', bugs: [bug] }] })
    expect(stderr).not.toMatch(/has finished.*Found 1 bug/s)
    expect(status).toBe(1)
  })
})

describe('gamemesh playtest --duration', () => {
  async function gameCounts(source: string, ...flags: string[]): Promise<unknown[]> {
    const { status, stdout } = await playtest(source, [...flags, '--json']).finished
    expect(status).toBe(0)
    const { interrupted, queues } = JSON.parse(stdout)
    expect(interrupted).toBe(false)
    return queues.map(({ games }: { games: number }) => games)
  }

  it('[RULES-2554, RULES-2555] plays every queue until the time is up', async () => {
    const counts = await gameCounts(game(20, 'work()'), '--duration', '1s', '--games', '100')
    expect(counts).toHaveLength(2)
    for (const count of counts) expect(count).toBeGreaterThan(0)
    for (const count of counts) expect(count).toBeLessThan(100)
  })

  it('[RULES-2554] stops at --games if that comes first', async () => {
    expect(await gameCounts(game(1), '--duration', '1h', '--games', '3')).toEqual([3, 3])
  })

  it('[RULES-2554] plays more than 1,000 games', async () => {
    const command = playtest(game(1), ['--duration', '1h'])
    await eventually('more than 1,000 games', () => /(?!1,000)\d,\d{3} games/.test(command.written().stderr))
  })
})
