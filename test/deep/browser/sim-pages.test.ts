import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { afterAll, beforeAll, describe, expect, it } from '@jest/globals'
import type { Browser } from 'playwright-core'
import { expectAccessibleInBothThemes } from '#support/browser/accessibility.ts'
import { openBrowser } from '#support/browser/browser.ts'
import { freshFolder } from '#support/e2e/sim-commands.ts'
import { ENTRY } from '#support/server-process.ts'
import { pauseClock, visit } from '#support/browser/visit.ts'

const folder = freshFolder()
const reportPath = (name: string) => join(folder, `${name}.html`)
const reportUrl = (name: string) => pathToFileURL(reportPath(name)).href

const PAGES: Readonly<Record<string, readonly string[]>> = {
  epidemic: ['epidemic', '--nodes', '20', '--kill', 'node-5@5ms'],
  large: ['--nodes', '5000', '--latency', '1ms..100ms'],
  cluster: [
    'cluster',
    '--nodes',
    '6',
    '--kill',
    'node-3@500ms',
    '--partition',
    'node-0|*@5s-9s',
    '--duration',
    '15s',
  ],
  seeds: ['--nodes', '30', '--seeds', '20'],
  bench: ['bench', '--seeds', '2', '--nodes', '10', '--sizes', '3,6'],
}

let browser: Browser

/**
 * Starts a process, because `sim bench` forces garbage collections, which take long with a test worker's large heap.
 */
function writeReport(name: string, args: readonly string[] = []): void {
  execFileSync(process.execPath, [ENTRY, 'sim', ...args, '--html', reportPath(name)], { stdio: 'pipe' })
}

beforeAll(async () => {
  for (const [name, args] of Object.entries(PAGES)) writeReport(name, args)
  browser = await openBrowser()
})

afterAll(async () => {
  await browser.close()
})

describe('the report page of a run', () => {
  it.each(Object.keys(PAGES))(
    '[SIMR-5] is accessible in both themes, fits the screen, and does not use third-party resources: %s',
    async (name) => {
      const { page, browserErrors, hosts } = await visit(browser, reportUrl(name))
      expect(await page.evaluate('document.documentElement.scrollWidth > innerWidth')).toBe(false)
      await page.setViewportSize({ width: 400, height: 900 })
      await expectAccessibleInBothThemes(page)
      expect([...browserErrors, ...hosts]).toEqual([])
      await page.close()
    },
  )

  it('[SIMR-5] steps through the messages with the keyboard or a button', async () => {
    const { page } = await visit(browser, reportUrl('epidemic'))
    const slider = page.getByRole('slider')
    await slider.focus()
    await page.keyboard.press('Home')
    expect(await page.locator('output').innerText()).toContain('(1 of 20')
    expect(await page.locator('.ring .lines path').count()).toBe(0)
    await page.keyboard.press('ArrowRight')
    expect(await page.locator('output').innerText()).toMatch(/node-\d+ to node-\d+/)
    await page.keyboard.press('End')
    expect(await page.locator('.ring .filled').count()).toBe(19)
    expect(await page.locator('.ring .hollow').count()).toBe(1)
    await pauseClock(page)
    await page.getByRole('button', { name: 'Play' }).press('Enter')
    await page.getByRole('button', { name: 'Pause' }).press('Enter')
    await page.getByRole('button', { name: 'Play' }).waitFor()
    await page.close()
  })

  it('[SIMR-5] shows everything except the replay without JavaScript', async () => {
    const context = await browser.newContext({ javaScriptEnabled: false })
    const page = await context.newPage()
    await page.goto(reportUrl('epidemic'))
    expect(await page.locator('.ring .lines path').count()).toBeGreaterThan(10)
    expect(await page.getByRole('slider').isVisible()).toBe(false)
    expect(await page.getByRole('row').count()).toBeGreaterThan(3)
    await context.close()
  })

  it("[SIMR-5, CLU-11] shows a cluster's membership over time, including a node failure", async () => {
    const { page } = await visit(browser, reportUrl('cluster'))
    const timeline = page.getByRole('img', { name: /^Membership of 6 nodes: 1 death$/ })
    await timeline.waitFor()
    expect(await timeline.locator('i[title^="partition"]').count()).toBe(1)
    expect(await timeline.locator('i[title^="node-3: declared dead"]').count()).toBeGreaterThan(0)
    expect(await page.getByRole('rowheader', { name: 'node-3' }).count()).toBe(1)
    await page.close()
  })

  it('[SIMR-5] is one self-contained file', () => {
    for (const name of Object.keys(PAGES)) {
      const text = readFileSync(reportPath(name), 'utf8')
      expect(text).not.toMatch(/(?:src|href)="(?!data:)|https?:\/\/(?!www\.w3\.org\/)|@import|url\(/)
      expect(text.length).toBeLessThan(1_000_000)
    }
  })

  it('[SIM-1] is byte-identical for the same seed', () => {
    const before = readFileSync(reportPath('cluster'), 'utf8')
    writeReport('again', PAGES['cluster'])
    expect(readFileSync(reportPath('again'), 'utf8')).toBe(before)
  })
})
