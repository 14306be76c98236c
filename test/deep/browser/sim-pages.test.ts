import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { afterAll, beforeAll, describe, expect, it } from '@jest/globals'
import type { Browser, Page } from 'playwright-core'
import { openBrowser } from '../../support/browser/browser.ts'
import { freshFolder, gamemeshSim } from '../../support/e2e/sim-commands.ts'

const AXE = readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8')
const VIEWPORTS = [
  [1280, 'light'],
  [400, 'dark'],
] as const
const folder = freshFolder()
const reportPath = (name: string) => join(folder, `${name}.html`)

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
  bench: ['bench', '--seeds', '2', '--sizes', '10,30'],
}

let browser: Browser

beforeAll(async () => {
  for (const [name, args] of Object.entries(PAGES)) await gamemeshSim(...args, '--html', reportPath(name))
  browser = await openBrowser()
})

afterAll(async () => {
  await browser.close()
})

interface Visit {
  readonly page: Page
  readonly browserErrors: readonly string[]
  /** All requests other than the request for the page itself. */
  readonly requests: readonly string[]
}

async function visit(name: string, options: Parameters<Browser['newPage']>[0] = {}): Promise<Visit> {
  const page = await browser.newPage(options)
  const browserErrors: string[] = []
  const requests: string[] = []
  const url = pathToFileURL(reportPath(name)).href
  page.on('console', (message) => message.type() === 'error' && browserErrors.push(message.text()))
  page.on('pageerror', (error) => browserErrors.push(error.message))
  page.on('request', (request) => {
    if (request.url() !== url && !request.url().startsWith('data:')) requests.push(request.url())
  })
  await page.goto(url)
  return { page, browserErrors, requests }
}

describe('the report page of a run', () => {
  it.each(Object.keys(PAGES).flatMap((name) => VIEWPORTS.map((viewport) => [name, ...viewport] as const)))(
    '[SIMR-5] fits the screen, is accessible, and does not use third-party resources: %s at %d pixels, %s',
    async (name, width, colorScheme) => {
      const { page, browserErrors, requests } = await visit(name, {
        viewport: { width, height: 900 },
        colorScheme,
      })
      const overflow = await page.evaluate(
        'document.documentElement.scrollWidth - document.documentElement.clientWidth',
      )
      expect(overflow).toBe(0)
      await page.evaluate(AXE)
      const violations = await page.evaluate(
        'axe.run().then(({ violations }) => violations.map(({ id, nodes }) => `${id}: ${nodes[0]?.html}`))',
      )
      expect(violations).toEqual([])
      expect(browserErrors).toEqual([])
      expect(requests).toEqual([])
      await page.close()
    },
  )

  it('[SIMR-5] steps through the messages with the keyboard or a button', async () => {
    const { page } = await visit('epidemic')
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
    await page.getByRole('button', { name: 'Play' }).press('Enter')
    await page.getByRole('button', { name: 'Pause' }).press('Enter')
    await page.getByRole('button', { name: 'Play' }).waitFor()
    await page.close()
  })

  it('[SIMR-5] shows everything except the replay without JavaScript', async () => {
    const context = await browser.newContext({ javaScriptEnabled: false })
    const page = await context.newPage()
    await page.goto(pathToFileURL(reportPath('epidemic')).href)
    expect(await page.locator('.ring .lines path').count()).toBeGreaterThan(10)
    expect(await page.getByRole('slider').isVisible()).toBe(false)
    expect(await page.getByRole('row').count()).toBeGreaterThan(3)
    await context.close()
  })

  it("[SIMR-5, CLU-11] shows a cluster's membership over time, including a node failure", async () => {
    const { page } = await visit('cluster')
    const timeline = page.getByRole('img', { name: /^Membership of 6 nodes: 1 deaths/ })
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

  it('[SIM-1] is byte-identical for the same seed', async () => {
    const before = readFileSync(reportPath('cluster'), 'utf8')
    await gamemeshSim(...(PAGES['cluster'] ?? []), '--html', reportPath('again'))
    expect(readFileSync(reportPath('again'), 'utf8')).toBe(before)
  })
})
