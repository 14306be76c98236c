// The starter with the service worker from docs/build/offline.md. test/deep/browser/template.test.ts plays
// it without one.
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, it } from '@jest/globals'
import { openBrowser } from '#support/browser/browser.ts'
import {
  button,
  createGame,
  discs,
  drop,
  playUntilEnd,
  shell,
  startServing,
  status,
} from '#support/browser/generated-game.ts'
import { takeScreenshots } from '#support/browser/screenshots.ts'
import { applyDiff, followGuide } from '#support/guide-project.ts'
import { freePorts } from '#support/ports.ts'
import { readProjectFile } from '#support/project-files.ts'

let folder: string

beforeAll(async () => {
  const guide = readProjectFile('docs/build/offline.md')
  const [install] = /^npm install .*pwa.*/m.exec(guide) ?? []
  const [, diff = ''] = /^```diff title="vite.config.ts"\n(.*?)\n```$/ms.exec(guide) ?? []

  folder = mkdtempSync(join(tmpdir(), 'gamemesh-offline-'))
  await createGame(folder)
  applyDiff(join(folder, 'vite.config.ts'), diff)
  await shell(`${install} --no-audit && npm run build`, folder)
})

afterAll(() => rmSync(folder, { recursive: true, maxRetries: 5 }))

async function startGame(cleanup: AsyncDisposableStack) {
  const port = String(await freePorts(1))
  const url = `http://localhost:${port}`
  const server = cleanup.use(await startServing('npm start', folder, url, { PORT: port }))
  const browser = cleanup.use(await openBrowser())
  const context = await browser.newContext({ reducedMotion: 'reduce' })
  return { url, server, context, page: await context.newPage() }
}

it('[GAME-1863] after one visit, a player plays a whole game without a network, through a reload', async () => {
  await using cleanup = new AsyncDisposableStack()
  const { url, server, context, page } = await startGame(cleanup)
  await page.goto(url)
  await page.evaluate('navigator.serviceWorker.ready')

  for (const path of ['/console', '/game/regions', '/api/matches']) {
    const response = await page.goto(url + path)
    expect(response?.fromServiceWorker()).toBe(false)
  }
  const [, home] = await Promise.all([page.waitForResponse(/\/ticket/), page.goto(url)])
  expect(home?.fromServiceWorker()).toBe(true)
  await status(page, 'Looking for an opponent')

  // The ticket can no longer be canceled, which must not keep the player waiting.
  await server[Symbol.asyncDispose]()
  await context.setOffline(true)
  await button(page, 'Play offline').click()
  await drop(page, 1)
  await status(page, 'Your turn')
  const count = await discs(page).count()

  await page.reload()
  await status(page, 'Your turn')
  expect(await discs(page).count()).toBe(count)
  await playUntilEnd(page)
  expect(await page.locator('#detail').innerText()).toMatch(/Four in a row|The board is full/)

  await page.goto(url)
  await button(page, 'Pass and play').click()
  await status(page, 'Red’s turn')
})

it('[GAME-1862] a player continues after a second tab, a damaged save and full storage', async () => {
  await using cleanup = new AsyncDisposableStack()
  const { url, context, page } = await startGame(cleanup)
  await page.goto(`${url}/?local=pass`)
  await status(page, 'Red’s turn')

  const other = await context.newPage()
  await other.goto(page.url())
  await button(other, 'Column 1').click()
  await status(other, 'Yellow’s turn')
  await page.getByText('opened in another tab').waitFor()
  await button(page, 'Try again').click()
  await status(page, 'Yellow’s turn')

  await page.evaluate("Object.keys(localStorage).forEach((key) => localStorage.setItem(key, '{'))")
  await page.reload()
  await button(page, 'New game').click()
  await status(page, 'Red’s turn')

  await page.evaluate(`void (Storage.prototype.setItem = () => {
    throw new DOMException('', 'QuotaExceededError')
  })`)
  await button(page, 'Column 1').click()
  await status(page, 'You cannot play right now')
  await page.getByText('the storage is full').waitFor()
  await takeScreenshots([page], 'save-failed')
  await button(page, 'New game without saving').click()
  await button(page, 'Column 1').click()
  await status(page, 'Yellow’s turn')
})

it("[GAME-1864] the README's steps remove the rules from the page", async () => {
  using project = followGuide('template/README.md')
  const build = () =>
    shell('node node_modules/vite/bin/vite.js build && cat dist/assets/*.js', project.folder)
  expect(await build()).toContain('You cannot play that column.')

  const main = join(project.folder, 'src/main.ts')
  const [, lastLine = ''] = /last line to `(.+?)`/.exec(readProjectFile('template/README.md')) ?? []
  const withoutImport = readFileSync(main, 'utf8').replace(/^import \{ startMode.*/m, '')
  writeFileSync(main, withoutImport.replace(/.*\n$/, lastLine))
  await shell('rm src/local.ts src/modes.ts', project.folder)

  const page = await build()
  expect(page).toContain('Looking for an opponent')
  expect(page).not.toContain('You cannot play that column.')
})
