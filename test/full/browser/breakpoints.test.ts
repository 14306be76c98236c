import { appendFileSync, mkdtempDisposableSync, readFileSync, realpathSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, it } from '@jest/globals'
import { openBrowser } from '#support/browser/browser.ts'
import {
  button,
  createGame,
  discs,
  drop,
  openSeats,
  startServing,
  status,
} from '#support/browser/generated-game.ts'
import { eventually } from '#support/eventually.ts'
import { applyDiff } from '#support/guide-project.ts'
import { Inspector } from '#support/inspector.ts'
import { freePorts } from '#support/ports.ts'

/** Longer than a turn, a task's timeout and this test's session TTL. */
const PAUSE_MS = 1_000 * Number(process.env['PAUSE_SECONDS'] ?? 65)

/** Each turn requests a task, and a player who is reported as away loses. */
const RULES_DIFF = `+import { review } from './review.ts'
 const COLUMNS = 7
@@
+    case 'answer':
+      console.log('reviewed', event.answer)
+      return { state }
+    case 'away':
     case 'leave':
@@
-  return startTurn(state, 1 - turn, nowMs)
+  return { ...startTurn(state, 1 - turn, nowMs), task: review(column) }`

const SERVER_DIFF = ` await serve({
+  async onTask({ task, signal }) {
+    console.log('reviewing', task.column)
+    await new Promise((resolve) => setTimeout(resolve, 100))
+    signal.throwIfAborted()
+    return task.column
+  },`

it(
  '[DEV-910, DEV-911] a game continues after long pauses in the rules and in onTask',
  async () => {
    using folder = mkdtempDisposableSync(join(tmpdir(), 'gamemesh-breakpoints-'))
    const game = join(realpathSync(folder.path), 'My Game')
    const file = (name: string) => join(game, name)
    const log = () => readFileSync(file('../dev.log'), 'utf8')
    const answered = (column: number) =>
      eventually('the rules get the answer', () => log().includes(`reviewed ${column}`))
    await createGame(game)
    applyDiff(file('rules.ts'), RULES_DIFF)
    applyDiff(file('server.ts'), SERVER_DIFF)
    applyDiff(file('queues.json'), '-"teams"\n+"away_seconds":10,"teams"')
    writeFileSync(file('review.ts'), 'export function review(column: number) {\n  return { column }\n}')
    appendFileSync(file('.env'), 'SESSION_TTL_SECONDS=20\n')

    const port = await freePorts(2)
    const url = `http://localhost:${port}`
    applyDiff(file('vite.config.ts'), ` export default defineConfig({\n+  server: { port: ${port} },`)
    await using cleanup = new AsyncDisposableStack()
    cleanup.use(
      await startServing(`npm run debug -- --inspect-port=${port + 1} > ../dev.log 2>&1`, game, url),
    )
    using inspector = await Inspector.attach(port + 1)
    await using browser = await openBrowser()
    const page = await browser.newPage({ reducedMotion: 'reduce' })
    const [first, second] = await openSeats(page, url)
    // No session expires in a server's first TTL.
    await sleep(20_000)
    // A page reloads if its session has expired.
    let reloads = 0
    page.on('framenavigated', () => reloads++)

    await inspector.breakAt(file('rules.ts'), 'const winningLine = findLine')
    await button(first, 'Column 1').click()
    await inspector.paused()
    await sleep(PAUSE_MS)
    expect(await inspector.read('[column, board[column][0]]')).toEqual([0, 0])
    await inspector.resume()
    await discs(first).waitFor()
    await status(second, 'Your turn')
    await answered(0)

    await inspector.breakAt(file('server.ts'), 'reviewing')
    await button(second, 'Column 2').click()
    await inspector.paused()
    await sleep(PAUSE_MS)
    expect(await inspector.read('task')).toEqual({ column: 1 })
    await inspector.resume()
    await answered(1)
    for (const seat of [first, second])
      await seat
        .locator('body')
        .getByText(/^Online$/)
        .waitFor()
    await drop(first, 1)
    await status(second, 'Your turn')
    expect(reloads).toBe(0)
    expect(log().match(/reviewing 1/g)).toHaveLength(1)
    expect(log()).not.toContain('failed')

    applyDiff(file('review.ts'), `+  const version = 'reloaded'\n   return { column }`)
    await inspector.breakAt(file('review.ts'), 'return')
    await eventually('both seats reload', () => reloads >= 2)
    await status(second, 'Your turn')
    await button(second, 'Column 2').click()
    expect(await inspector.read('version')).toBe('reloaded')
    await inspector.resume()

    await drop(first, 1)
    await drop(second, 2)
    await drop(first, 1)
    await Promise.all([status(first, 'You win!'), status(second, 'You lose')])
    expect(await discs(second).count()).toBe(7)
  },
  600_000 + 2 * PAUSE_MS,
)
