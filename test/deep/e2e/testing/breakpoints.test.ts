import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, it } from '@jest/globals'
import { TIMEOUT_MS } from '#src/backend/matches/rules/time-budget.ts'
import { applyDiff, followGuide } from '#support/guide-project.ts'
import { Inspector } from '#support/inspector.ts'
import { freePorts } from '#support/ports.ts'
import { ROOT } from '#support/project-files.ts'
import { playAlone } from '#support/rules-project.ts'
import { BackgroundProcess } from '#support/server-process.ts'

/** Runs Node as the guide describes for Chrome, and returns at the stop after the rules have loaded. */
async function debug(folder: string, ...args: string[]) {
  const port = await freePorts(1)
  const node = new BackgroundProcess({ name: 'node', folder, args: [`--inspect-brk=${port}`, ...args] })
  const inspector = await Inspector.attach(port)
  await inspector.resume()
  await inspector.paused()

  function detach() {
    inspector[Symbol.dispose]()
    return node.exited
  }
  return { inspector, detach, log: () => node.log(), [Symbol.asyncDispose]: () => node.kill() }
}

it('[DEV-910] a test passes after a pause that exceeds the time limit of the rules', async () => {
  using project = followGuide('docs/build/debugging.md')
  await using run = await debug(project.folder, '--import', 'gamemesh/register', 'rules.test.ts')

  // In minified code, this line would start where the early return above it ends.
  await run.inspector.breakAt(join(project.folder, 'rules.ts'), 'indexOf(null)] = turn')
  await run.inspector.resume()
  await run.inspector.paused()
  await sleep(3 * TIMEOUT_MS)

  expect(await run.inspector.read('[column, board[0][0]]')).toEqual([0, null])
  expect(await run.detach()).toBe(0)
})

it("[DEV-910] a playtest stops in an import and in onTask, and still reports a bug's source line", async () => {
  using project = followGuide('docs/build/computer-players.md')
  const file = (name: string) => join(project.folder, name)
  writeFileSync(file('hook.ts'), 'export function onTask({ task }) {\n  return 1\n}')
  writeFileSync(file('ask.ts'), 'export function ask(question: number) {\n  return { question }\n}')
  writeFileSync(
    file('rules.ts'),
    `import { ask } from './ask.ts'
    export const reduce = (state) => (state ? state.missing.field : { state: {}, task: ask(7) })
    export const view = () => null`,
  )
  const args = 'playtest rules.ts --games 5 --on-task hook.ts'.split(' ')
  await using run = await debug(project.folder, join(ROOT, 'bin/gamemesh.js'), ...args)

  await run.inspector.breakAt(file('ask.ts'), 'return')
  await run.inspector.resume()
  expect(await run.inspector.read('question')).toBe(7)
  await run.inspector.breakAt(file('hook.ts'), 'return')
  await run.inspector.resume()
  expect(await run.inspector.read('task')).toEqual({ question: 7 })

  expect(await run.detach()).toBe(1)
  expect(run.log()).toContain('(rules.ts:2)')
})

it('[DEV-912] a production server stops an endless loop while a profiler is attached', async () => {
  using project = followGuide('docs/build/computer-players.md')
  applyDiff(join(project.folder, 'rules.ts'), `     case 'move':\n+      for (;;);`)
  const port = await freePorts(1)
  await using game = await playAlone(project.folder, { NODE_OPTIONS: `--inspect=${port}` })
  using inspector = await Inspector.attach(port)
  await inspector.send('Profiler.enable')
  await inspector.send('Profiler.start')

  await expect(game.match.move(1)).rejects.toMatchObject({ code: 'rules_failed' })
})
