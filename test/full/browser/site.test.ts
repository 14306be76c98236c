import { exec } from 'node:child_process'
import { once } from 'node:events'
import type { Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { afterAll, beforeAll, expect, it } from '@jest/globals'
import express from 'express'
import type { Browser } from 'playwright-core'
import { findViolations } from '#support/browser/accessibility.ts'
import { openBrowser } from '#support/browser/browser.ts'
import { takeScreenshots } from '#support/browser/screenshots.ts'
import { readProjectFile } from '#support/project-files.ts'

const SITE = join(import.meta.dirname, '../../../site')
/** Among the scripts, only the engine has this string. */
const ENGINE = 'A local match has no lobby.'

let server: Server
let browser: Browser
let url: string

beforeAll(async () => {
  // GitHub Pages serves a project's site under a path.
  const env = { ...process.env, NODE_ENV: 'production', SITE_URL: 'https://example.github.io/gamemesh' }
  await promisify(exec)('npm run -s build', { cwd: SITE, env })

  server = express()
    .use('/gamemesh', express.static(join(SITE, '.vitepress/dist')))
    .listen(0, '127.0.0.1')
  await once(server, 'listening')
  url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/gamemesh/`
  browser = await openBrowser()
})

afterAll(async () => {
  await browser.close()
  server.close()
})

it.each([
  ['laptop', 'light', { width: 1280, height: 720 }],
  ['phone', 'dark', { width: 390, height: 844 }],
] as const)(
  '[DOC-1877] a visitor plays beside the rules on a %s, in the %s theme',
  async (_, colorScheme, viewport) => {
    const page = await browser.newPage({ viewport, colorScheme })
    const board = page.getByRole('group', { name: 'Board' })
    const emptySquares = board.getByRole('button', { name: 'empty' })
    const status = page.getByRole('status')
    await page.goto(url)
    await status.getByText('Your turn').waitFor()
    await page.context().setOffline(true)

    expect(await page.locator('.game code').textContent()).toBe(readProjectFile('site/game/rules.ts').trim())
    expect(await board.evaluate((element) => element.getBoundingClientRect().bottom)).toBeLessThan(
      viewport.height,
    )
    expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(viewport.width)

    await emptySquares.first().click()
    await board.getByText('O').click()
    await status.getByText('That square is taken.').waitFor()
    expect(await findViolations(page, {}, '.game')).toEqual([])

    while (!(await status.getByText(/win/).isVisible())) {
      const isDraw = await status.getByText('draw').isVisible()
      if (isDraw) await page.getByRole('button', { name: 'New game' }).click()
      await emptySquares.first().press('Enter')
      await status.getByText(/Your turn|win|draw/).waitFor()
    }
    const winningSquares = board.getByRole('button', { name: 'winning line' })
    expect(await winningSquares.count()).toBe(3)
    expect(await findViolations(page, {}, '.board')).toEqual([])
    await takeScreenshots([page], `site-${colorScheme}`)

    await page.getByRole('button', { name: 'New game' }).click()
    expect(await emptySquares.count()).toBe(9)
    expect(await winningSquares.count()).toBe(0)
  },
)

it('[DOC-1877] only the first page loads the engine', async () => {
  const page = await browser.newPage()
  const scripts: Promise<string>[] = []
  page.on('request', (request) => {
    if (request.url().endsWith('.js')) scripts.push(fetch(request.url()).then((response) => response.text()))
  })
  const hasEngine = async () => (await Promise.all(scripts)).some((script) => script.includes(ENGINE))

  await page.goto(`${url}start/quick-start.html`, { waitUntil: 'networkidle' })
  expect(await hasEngine()).toBe(false)

  await page.getByRole('link', { name: 'Gamemesh', exact: true }).click()
  await page.getByRole('status').getByText('Your turn').waitFor()
  expect(await hasEngine()).toBe(true)
})
