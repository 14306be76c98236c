// The console on a running cluster, in a real browser: what it says is compared with what another server answers.
import { afterAll, afterEach, beforeAll, describe, expect, it } from '@jest/globals'
import { gzipSync } from 'node:zlib'
import type { Browser, BrowserContextOptions, Page } from 'playwright-core'
import { type LocalCluster, startCluster, startSession } from '#support/e2e/live-server.ts'
import { expectAccessibleInBothThemes } from '#support/browser/accessibility.ts'
import { openBrowser } from '#support/browser/browser.ts'
import { visit, type Visit } from '#support/browser/visit.ts'

const visits: Visit[] = []
let browser: Browser
let cluster: LocalCluster

beforeAll(async () => {
  ;[browser, cluster] = await Promise.all([openBrowser(), startCluster()])
})

afterAll(async () => {
  await browser.close()
  await cluster.close()
})

afterEach(async () => {
  for (const context of browser.contexts()) await context.close()

  // Tests stop servers, and the API responds with 404 for a player who has no score or no ticket.
  const errors = visits.splice(0).flatMap(({ browserErrors }) => browserErrors)
  expect(errors.filter((text) => !/WebSocket|ERR_CONNECTION|status of 404/.test(text))).toEqual([])
})

async function open(hash = '', options?: BrowserContextOptions): Promise<Page> {
  const opened = await visit(browser, `${cluster.url}/${hash}`, options)
  visits.push(opened)
  return opened.page
}

const headline = (page: Page, hasText: RegExp) => page.locator('h1', { hasText }).innerText()

/** Queries us, so that the count does not come from the console's own server. */
async function countActiveSessions(region: string): Promise<number> {
  const response = await fetch(
    `http://127.0.0.1:${cluster.port + 2}/game/sessions?region=${region}&status=active&limit=200`,
  )
  return ((await response.json()) as { sessions: unknown[] }).sessions.length
}

describe('the overview', () => {
  it('[CON-6, CON-8, CON-47] shows demo players next to real ones, and continuing after a region is killed, while the console of that region links to other servers', async () => {
    const page = await open()
    const press = (name: RegExp) => page.getByRole('button', { name }).press('Enter')
    await headline(page, /^3 servers, no players yet\.$/)
    await press(/Add 24 players/)
    const online = await headline(page, /^24 players online: \d+ in eu, \d+ in us\.$/)
    const [, inEu = ''] = /(\d+) in eu/.exec(online) ?? []
    expect(await countActiveSessions('eu')).toBe(Number(inEu))

    const euPage = await browser.newPage({ locale: 'en-US' })
    await euPage.goto(`http://127.0.0.1:${cluster.port + 1}/#mesh`)
    await headline(euPage, /^All 3 servers are healthy/)

    await press(/Kill region eu/)
    await headline(
      page,
      new RegExp(`^eu is unavailable\\. All ${inEu} affected players relocated to region us\\.$`),
    )
    expect(await countActiveSessions('us')).toBe(24)
    expect(await countActiveSessions('eu')).toBe(0)
    await page.locator('.stats', { hasText: 'Sessions lost0 of 24 checked' }).waitFor()
    await euPage.getByRole('alert').waitFor()
    expect(await euPage.getByRole('alert').getByRole('link').count()).toBe(2)

    await press(/Restart region eu/)
    await euPage.getByRole('alert').waitFor({ state: 'detached' })
    await euPage.close()
    await headline(page, /^24 players online: 24 in us\.$/)

    const id = await startSession(cluster.url, 'dee')
    const [eu, us] = await Promise.all(['eu', 'us'].map(countActiveSessions))
    await headline(page, /^24 players online: 24 in us\. 1 other session has no connected player\.$/)
    expect(await page.locator('.map span').allTextContents()).toEqual([`eu ${eu}`, `us ${us}`])

    await fetch(`${cluster.url}/game/exit`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ session_id: id }),
    })
    await press(/Remove players/)
    await headline(page, /no players yet/)
    expect(await countActiveSessions('us')).toBe(0)
  })

  it.each(['en-US', 'ru-RU'])(
    '[CON-9] wraps wide code samples instead of clipping them: %s',
    async (locale) => {
      const page = await open('', { locale })
      await page.locator('pre').first().waitFor({ state: 'attached' })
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
        ).toBe(false)
      }
    },
  )
})

describe('the other pages', () => {
  it("[CON-7] find a player and show the session's history", async () => {
    const user = `ann ${crypto.randomUUID().slice(0, 8)}`
    const id = await startSession(cluster.url, user)
    const region = async () => {
      const session = await (await fetch(`${cluster.url}/game/sessions/${id}`)).json()
      return (session as { region: string }).region
    }
    const from = await region()
    const to = from === 'eu' ? 'us' : 'eu'
    const page = await open('#sessions')
    await page.getByRole('searchbox').fill(user)
    await page.keyboard.press('Enter')
    await page.getByRole('link', { name: user }).click()
    await page.getByRole('button', { name: `Relocate to ${to}` }).click()
    await page.getByText(`relocated from ${from} to ${to}`).waitFor()
    expect(await region()).toBe(to)
    await page.getByRole('button', { name: 'End session' }).click()
    await page.getByRole('button', { name: 'Yes' }).click()
    await page.getByRole('cell', { name: 'ended' }).waitFor()
  })

  it("[CON-7] show where the next player would be placed, and each server's view of the mesh", async () => {
    const page = await open('#regions')
    await page.getByLabel('eu').first().fill('300')
    await page.getByLabel('us').first().fill('10')
    await headline(page, /^The next player goes to region us/)
    await page.goto(`${cluster.url}/#mesh`)
    await headline(page, /^All 3 servers are healthy/)
  })
})

describe('the console', () => {
  it('[CON-9] is accessible in both themes, and fits a phone screen on every page', async () => {
    const page = await open('', { viewport: { width: 375, height: 800 } })
    const headlines = {
      overview: /servers|session/,
      sessions: /^Sessions$/,
      'players/alice': /^alice$/,
      leaderboard: /^Leaderboard$/,
      matches: /waiting for a match/,
      regions: /^The next player goes to/,
      mesh: /servers are healthy/,
    }

    for (const [path, expected] of Object.entries(headlines)) {
      await page.goto(`${cluster.url}/#${path}`)
      await headline(page, expected)
      await page.locator('main .panel').first().waitFor()
      await expectAccessibleInBothThemes(page)
    }
  })

  it('[CON-10] is under 50 kB gzipped, and loads without third-party resources', async () => {
    const page = await browser.newPage({ locale: 'en-US' })
    let bytes = 0
    const bodies: Promise<void>[] = []
    page.on('response', (response) => {
      expect(new URL(response.url()).origin).toBe(cluster.url)
      bodies.push(response.body().then((body) => void (bytes += gzipSync(body).length)))
    })
    await page.goto(cluster.url)
    await page.waitForSelector('h1')
    await Promise.all(bodies)
    expect(bytes).toBeLessThan(50_000)
  })
})
