import { afterAll, afterEach, beforeAll, describe, expect, it } from '@jest/globals'
import { readFileSync } from 'node:fs'
import type { Browser, BrowserContextOptions } from 'playwright-core'
import { type LocalCluster, startCluster } from '../../support/e2e/live-server.ts'
import { openBrowser } from '../../support/browser/browser.ts'
import { openConsole, takeBrowserErrors, waitForHeadline } from './console-page.ts'

const AXE = readFileSync(new URL('../../../node_modules/axe-core/axe.min.js', import.meta.url), 'utf8')

let browser: Browser
let cluster: LocalCluster

beforeAll(async () => {
  ;[browser, cluster] = await Promise.all([openBrowser(), startCluster()])
})

afterAll(async () => {
  await browser.close()
  await cluster.close()
})

afterEach(() => expect(takeBrowserErrors()).toEqual([]))

const open = (path = '', options?: BrowserContextOptions) =>
  openConsole(browser, `${cluster.url}/${path}`, options)

describe('the overview', () => {
  it.each(['en-US', 'ru-RU'])('[CON-9] scrolls wide code samples instead of the page: %s', async (locale) => {
    const page = await open('', { locale })
    // The test browser may have no monospace font, and its fallback is narrow enough to fit.
    await page.evaluate(
      "for (const sample of document.querySelectorAll('pre')) sample.style.letterSpacing = '3px'",
    )
    for (const width of [1280, 375]) {
      await page.setViewportSize({ width, height: 800 })
      expect(await page.evaluate('document.documentElement.scrollWidth')).toBeLessThanOrEqual(width)
      expect(
        await page.evaluate(
          "[...document.querySelectorAll('pre')].some((one) => one.scrollWidth > one.clientWidth)",
        ),
      ).toBe(true)
    }
    await page.context().close()
  })
})

describe('the console on a regional server', () => {
  it('[CON-8] keeps working and reports a frozen main server, whose own page links to the other servers', async () => {
    const page = await open()
    await page.goto(`http://127.0.0.1:${cluster.port + 1}/#mesh`)
    await waitForHeadline(page, /^All 3 servers are healthy/)
    const mainPage = await open()
    const resume = cluster.freeze('main')
    try {
      // A frozen server counts as dead soon.
      await waitForHeadline(page, /^2 of 3 servers are healthy\. No response from main/)
      await page.getByRole('cell', { name: 'unavailable' }).first().waitFor()
      await page.goto(`http://127.0.0.1:${cluster.port + 1}/#overview`)
      await waitForHeadline(page, /^main is unavailable/)
      expect(await page.getByRole('alert').count()).toBe(0)
      await mainPage.getByRole('alert').getByRole('link', { name: 'eu' }).waitFor()
    } finally {
      resume()
    }
    await page.goto(`http://127.0.0.1:${cluster.port + 1}/#mesh`)
    await waitForHeadline(page, /^All 3 servers are healthy/)
    await Promise.all([page.close(), mainPage.close()])
  })
})

describe('every page', () => {
  it.each(['', '#sessions', '#players/alice', '#leaderboard', '#matches', '#regions', '#mesh'])(
    '[CON-9] has no serious accessibility violations in either theme, and fits a phone screen: %s',
    async (path) => {
      for (const colorScheme of ['light', 'dark'] as const) {
        const page = await open(path, { colorScheme, viewport: { width: 375, height: 800 } })
        await page.waitForSelector('h1, table, .panel')
        expect(await page.evaluate('document.documentElement.scrollWidth')).toBeLessThanOrEqual(375)
        const script = `(() => { const module = undefined, exports = undefined, define = undefined; ${AXE} })()`
        const axe = await page.context().newCDPSession(page)
        await axe.send('Runtime.evaluate', { expression: script })
        const found = await page.evaluate<{ violations: { id: string; impact: string }[] }>('axe.run()')
        const serious = found.violations.filter(({ impact }) => ['serious', 'critical'].includes(impact))
        expect(serious.map(({ id }) => id)).toEqual([])
        await page.context().close()
      }
    },
  )
})
