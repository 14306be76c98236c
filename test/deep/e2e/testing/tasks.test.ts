import { writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { runInNewContext } from 'node:vm'
import { describe, expect, it } from '@jest/globals'
import { RulesBugError, startMatch } from '#src/testing/index.ts'
import { callCli } from '#support/cli.ts'
import { runGamemesh } from '#support/e2e/gamemesh-process.ts'
import { useProjects } from '#support/rules-project.ts'

const HOOK = `enum NeedsCompiler {}
  export const onTask = async ({ task }) => ({ next: task.total + 1 })`
const ENDLESS_TASKS = `if (type !== 'move') return { state: { total: 0 }, task: { total: 0 } }`

const writeProject = useProjects()

/** The computer and the players count to 6 in turns, and the computer begins. `planted` becomes line 2. */
function writeGame(planted = ''): string {
  const source = `export function reduce(state, { type, userId, move, answer }, { players, nowMs }) {
    ${planted}
    if (type === 'start') return { state: { total: 0 }, task: { total: 0 } }
    if (type === 'leave' || type === 'join' || move === 'wave') return { state }
    if ((state.total % 2 ? move : answer)?.next !== state.total + 1) return { error: 'Illegal.' }

    state.total += 1
    return { state, task: move && state, result: state.total === 6 ? { winner: userId } : null }
  }
  export const view = (state) => state
  export const moves = ({ total, canMove = total % 2 }) => (canMove ? [{ next: total + 1 }] : [])`
  return writeProject(source, { min_players: 1 })
}

function playtestArgs(planted: string, hook?: string): string[] {
  const path = writeGame(planted)
  const args = ['playtest', path, '--games', '20']
  if (hook === undefined) return args

  const hookPath = join(path, '../computer.ts')
  writeFileSync(hookPath, hook)
  return [...args, '--on-task', hookPath]
}

/** Needs its own process, because the command registers module hooks. */
const playtestWithHook = (planted: string, hook: string) =>
  runGamemesh(playtestArgs(planted, hook), { folder: tmpdir() }).finished

describe('a test match with tasks', () => {
  const path = writeGame(`if (answer === 'crash') state.a.b`)

  it('[TASK-20] keeps its task until the rules accept an answer', async () => {
    const match = await startMatch(path, { players: ['ann'] })
    expect(() => match.answer({ next: 5 })).toThrow(
      expect.objectContaining({ code: 'illegal_move', message: 'Illegal.' }),
    )
    expect(() => match.answer('crash')).toThrow(RulesBugError)
    expect(() => match.answer('x'.repeat(5_000))).toThrow('limit of 4096 bytes')
    match.assertNotStuck()
    expect(match.task).toEqual({ total: 0 })

    match.answer({ next: 1 })
    expect([match.state, match.task]).toEqual([{ total: 1 }, undefined])
    expect(() => match.answer({ next: 2 })).toThrow('no pending task')
  })

  it('[TASK-20] needs a move after 200 tasks', async () => {
    const match = await startMatch(writeGame(ENDLESS_TASKS), { players: ['ann'] })
    for (let run = 0; run < 200; run++) match.answer(1)
    expect(() => match.answer(1)).toThrow("waits for a player's move")
    expect(() => match.assertNotStuck()).toThrow(/stuck.*200 tasks/)

    match.move('ann', 'wave')
    expect(match.awaitsAnswer).toBe(true)
  })

  it.each([
    { options: { players: ['ann'] }, teams: [0, 1, 0] },
    { options: { players: ['ann'], seats: 3 }, teams: [0, 1, 2] },
    { options: { players: [{ userId: 'ann', team: 0 }] }, teams: [0, 0, 0] },
  ])('[TASK-23] seats a lone player and two who join on the teams $teams', async ({ options, teams }) => {
    const match = await startMatch(path, { ...options, backfill: true })
    match.join('bob')
    match.join('cat')
    expect(match.players.map(({ team }) => team)).toEqual(teams)
  })
})

describe('a playtest with tasks', () => {
  it('[TASK-21, TASK-23] plays alone against the hook, and exits although the hook keeps a worker', async () => {
    const hook = `import { once } from 'node:events'
      import { Worker } from 'node:worker_threads'
      const code = "import { parentPort as port } from 'node:worker_threads'; port.on('message', (n) => port.postMessage(n + 1))"
      const worker = new Worker(new URL('data:text/javascript,' + code))
      export async function onTask({ task, signal }) {
        worker.postMessage(task.total)
        const [next] = await once(worker, 'message', { signal })
        return { next }
      }`
    const { status, stdout, stderr } = await playtestWithHook('', hook)
    expect(status).toBe(0)
    expect(stdout).toMatch(/^1 +\d+ +3\/3\/3 +p1: 100%\n2 .*Found 0 bugs/ms)
    expect(stderr).not.toContain('--on-task')
  })

  it.each([
    {
      kind: 'a crash on a hostile answer',
      planted: `if (type === 'answer') answer.next.toFixed()`,
      message: /answer event failed.*\n.*rules\.ts:2/,
      steps: 1,
    },
    {
      kind: 'a crash that needs earlier answers',
      planted: `if (move && state.total === 3) state.a.b`,
      message: /move event failed/,
      steps: 4,
    },
    {
      kind: 'a task that a move has made stale',
      planted: `if (!state) return { state: { total: 0, canMove: true }, task: { total: 0 } }
        if (move && state.canMove) return { state: { total: 2 } }
        delete state.canMove`,
      message: /Illegal\./,
      steps: 2,
    },
    {
      kind: 'a wrong answer from the hook',
      hook: HOOK.replace('task.total + 1', 'task.total ? 9 : 1'),
      message: /Illegal\./,
      steps: 3,
    },
    {
      kind: 'an answer after which nobody can move',
      planted: `if (type === 'answer') return { state }`,
      message: /stuck/,
      steps: 2,
    },
    {
      kind: 'rules that expect a player on the first team',
      planted: `if (!state && players[0].team > 0) state.a`,
      message: /start event failed/,
      steps: 0,
    },
  ])(
    '[TASK-21, TASK-23] finds $kind, and prints code that reproduces it',
    async ({ planted = '', hook = HOOK, message, steps }) => {
      const { status, stdout } = await playtestWithHook(planted, hook)
      expect(stdout).toMatch(message)
      expect(status).toBe(1)

      const [code = ''] = /^ {2}const match.*(\n.+)*/m.exec(stdout) ?? []
      expect(code.split('\n').slice(1)).toHaveLength(steps)
      await expect(runInNewContext(`(async () => {${code}})()`, { startMatch })).rejects.toThrow(message)
    },
  )

  it.each([
    {
      kind: 'throws',
      hook: 'export const onTask = ({ task }) => task.a.b',
      message: /task {"total":0}\n.*computer\.ts:1/s,
      status: 1,
    },
    {
      kind: 'returns nothing',
      hook: 'export function onTask() {}',
      message: /answer is not a JSON value/,
      status: 1,
    },
    {
      kind: 'is not exported',
      hook: 'export default () => 1',
      message: /must export a function named onTask/,
      status: 2,
    },
  ])('[TASK-21] stops if the hook $kind', async ({ hook, message, status }) => {
    expect(await playtestWithHook('', hook)).toMatchObject({
      status,
      stderr: expect.stringMatching(message),
    })
  })

  it.each([
    { kind: 'leaves a waiting game unfinished', planted: '', wins: 'unfinished: 100%' },
    {
      kind: 'lets a timer end the wait',
      planted: `if (!state) return { state: { total: 0 }, task: 1, timerAtMs: nowMs + 9_000 }
        if (type === 'timer') return { state, result: { winner: 'p1' } }`,
      wins: 'p1: 100%',
    },
  ])('[TASK-22] without the hook, $kind and suggests the flag', async ({ planted, wins }) => {
    expect(await callCli(playtestArgs(planted))).toMatchObject({
      status: 0,
      stdout: expect.stringContaining(wins),
      stderr: expect.stringContaining('pass --on-task'),
    })
  })
})
