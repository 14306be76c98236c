import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { appendFileSync, cpSync, mkdtempSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, it } from '@jest/globals'
import type { Page } from 'playwright-core'
import { eventually } from '../../support/eventually.ts'
import { freePorts } from '../../support/ports.ts'
import { readProjectFile, ROOT } from '../../tidy/project-files.ts'
import { openBrowser } from '../../browser/browser.ts'

const NOT_COPIED = new Set(['.env', '.git', '.gamemesh-up.json', 'data', 'node_modules', 'test'])

/** Copies the project without its local state. The copy shares the installed dependencies, to save time. */
function copyProject(clone: string): void {
  for (const name of readdirSync(ROOT).filter((each) => !NOT_COPIED.has(each)))
    cpSync(join(ROOT, name), join(clone, name), { recursive: true })
  symlinkSync(join(ROOT, 'node_modules'), join(clone, 'node_modules'))
}

/** Starts a command that keeps running. Disposing of the result stops the command as Ctrl-C would. */
function runInBackground(command: string, cwd: string): AsyncDisposable {
  const child = spawn('sh', ['-c', command], { cwd, detached: true, stdio: ['ignore', 'pipe', 'inherit'] })
  child.stdout.resume()
  const closed = once(child, 'close')
  return {
    async [Symbol.asyncDispose]() {
      if (child.pid !== undefined && (child.exitCode ?? child.signalCode) === null)
        process.kill(-child.pid, 'SIGINT')
      await closed
    },
  }
}

const expectText = (pages: readonly Page[], text: string) =>
  Promise.all(pages.map((page) => page.getByText(text, { exact: true }).waitFor()))
const take = (page: Page, count: number) => page.getByRole('button', { name: `Take ${count}` }).click()

it('[DOC-20] the commands and code in docs/tutorial.md build a game that survives a killed region, and then add rules and a lobby', async () => {
  await using cleanup = new AsyncDisposableStack()
  const folder = mkdtempSync(join(tmpdir(), 'gamemesh-tutorial-'))
  cleanup.defer(() => rmSync(folder, { recursive: true, force: true }))
  const [clone, game] = [join(folder, 'gamemesh'), join(folder, 'last-stone')]
  copyProject(clone)

  // Only the ports differ from the tutorial, so that the test can run in parallel with others.
  const [port, gamePort] = [await freePorts(3), await freePorts(1)]
  const [serverUrl, gameUrl] = [`http://localhost:${port}`, `http://localhost:${gamePort}`]
  const tutorial = readProjectFile('docs/tutorial.md').replaceAll('http://localhost:8080', serverUrl)
  const blocks = [...tutorial.matchAll(/^```\w+(?: title="([^"]+)")?\n(.*?)\n```$/gms)]
  const nextBlock = (expectedTitle: string) => {
    const [, title, code = ''] = blocks.shift() ?? []
    expect(title).toBe(expectedTitle)
    return code
  }
  const runIn = (terminal: string) => promisify(execFile)('sh', ['-ec', nextBlock(terminal)], { cwd: clone })
  const appendTo = (file: string) => appendFileSync(join(game, file), `${nextBlock(file)}\n`)
  const waitForRegions = (count: number) =>
    eventually(`${count} regions are available`, async () => {
      const { regions } = JSON.parse(await (await fetch(`${serverUrl}/game/regions`)).text())
      return regions.length === count
    })

  const startGamemesh = () =>
    cleanup.use(runInBackground(`${nextBlock('Terminal 1')} -- --port ${port}`, clone))

  const gamemesh = startGamemesh()
  await waitForRegions(2)
  await runIn('Terminal 2')
  appendTo('index.html')
  const connectingCode = nextBlock('main.js')
  writeFileSync(join(game, 'main.js'), `${connectingCode}\n`)
  cleanup.use(runInBackground(`${nextBlock('Terminal 2')} --port ${gamePort}`, game))
  await eventually('Vite serves the page', async () => (await fetch(gameUrl)).ok)

  const browser = cleanup.use(await openBrowser())
  const window = await browser.newContext()
  const [first, second] = [await window.newPage(), await window.newPage()]
  const tabs = [first, second]
  await first.goto(gameUrl)
  await expectText([first], 'Region: eu')

  appendTo('main.js')
  await expectText([first], 'Looking for an opponent…')
  const cooldown = { code: 'cooldown', detail: 'Try again in 5 s.' }
  const headers = { 'access-control-allow-origin': '*' }
  await second.route('**/ticket', (route) => route.fulfill({ status: 429, headers, json: cooldown }))
  await second.goto(gameUrl)
  await second.getByText(cooldown.detail).waitFor()
  await second.unrouteAll()
  await second.reload()
  await expectText(tabs, 'Opponent found.')

  appendTo('main.js')
  await expectText(tabs, '•'.repeat(12))
  const winner = await Promise.any(tabs.map((tab) => expectText([tab], 'Your turn.').then(() => tab)))
  const loser = winner === first ? second : first
  await take(winner, 3)
  await take(loser, 2)
  await expectText(tabs, '•'.repeat(7))
  await expectText(tabs, 'Region: eu')

  await runIn('Terminal 3')
  await expectText(tabs, 'Region: us')
  await expectText(tabs, '•'.repeat(7))
  await take(winner, 3)
  await take(loser, 1)
  await take(winner, 3)
  await expectText([winner], 'You win! Reload to play again.')
  await expectText([loser], 'You lose. Reload to play again.')

  await runIn('Terminal 3')
  await waitForRegions(2)
  for (const tab of tabs) await tab.reload()
  await expectText(tabs, '•'.repeat(12))

  appendTo('rules.mjs')
  appendTo('queues.json')
  for (const tab of tabs) await tab.close()
  await gamemesh[Symbol.asyncDispose]()
  startGamemesh()
  writeFileSync(join(game, 'main.js'), `${connectingCode}\n${nextBlock('main.js')}\n`)
  await waitForRegions(2)
  const [host, guest] = [await window.newPage(), await window.newPage()]
  await host.goto(gameUrl)
  const invitation = await host.getByText('Invite a friend').innerText()
  await guest.goto(invitation.replace('Invite a friend: ', ''))
  await expectText([guest], 'Waiting for your opponent…')
  await take(guest, 1)
  await expectText([guest], 'It is not your turn.')
  for (const tab of [host, guest, host, guest]) {
    await expectText([tab], 'Your turn.')
    await take(tab, 3)
    await tab.getByText('Your turn.', { exact: true }).waitFor({ state: 'detached' })
  }
  await expectText([guest], 'You win!')
  await expectText([host], 'You lose.')
  expect(blocks).toEqual([])
})
