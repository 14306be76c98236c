// The console on a running cluster, in a real browser: what it says is compared with what another server answers.
import { afterAll, afterEach, beforeAll, describe, expect, it } from '@jest/globals'
import { gzipSync } from 'node:zlib'
import type { Browser } from 'playwright-core'
import { type LocalCluster, startCluster, startSession } from '../../support/e2e/live-server.ts'
import { openBrowser } from '../../support/browser/browser.ts'
import { headline, openConsole, takeBrowserErrors, waitForHeadline } from './console-page.ts'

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

const open = (path = '') => openConsole(browser, `${cluster.url}/${path}`)

/** Queries us, so that the count does not come from the console's own server. */
async function countActiveSessions(region: string): Promise<number> {
  const response = await fetch(
    `http://127.0.0.1:${cluster.port + 2}/game/sessions?region=${region}&status=active&limit=200`,
  )
  return ((await response.json()) as { sessions: unknown[] }).sessions.length
}

describe('the overview', () => {
  it('[CON-6, CON-8] shows players continuing after a region is killed, while the console of that region links to other servers', async () => {
    const page = await open()
    await waitForHeadline(page, /^3 servers, no players yet\.$/)
    const press = async (name: RegExp) => {
      const button = page.getByRole('button', { name })
      await button.focus()
      await page.keyboard.press('Enter')
    }
    await press(/Add 24 players/)
    await waitForHeadline(page, /^24 players online: \d+ in eu, \d+ in us\.$/)
    const [, inEu = ''] = /(\d+) in eu/.exec((await headline(page)) ?? '') ?? []
    expect(await countActiveSessions('eu')).toBe(Number(inEu))

    const euPage = await browser.newPage({ locale: 'en-US' })
    await euPage.goto(`http://127.0.0.1:${cluster.port + 1}/`)
    await waitForHeadline(euPage, /session|servers|players/)

    await press(/Kill region eu/)
    await waitForHeadline(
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
    await waitForHeadline(page, /^24 players online: 24 in us\.$/)
    await press(/Remove players/)
    await waitForHeadline(page, /no players yet/)
    expect(await countActiveSessions('us')).toBe(0)
    await page.close()
  })

  it('[CON-47] counts real sessions in the headline and on the map while demo players are online', async () => {
    const page = await open()
    await page.getByRole('button', { name: /Add 24 players/ }).click()
    await waitForHeadline(page, /^24 players online/)
    const ids = await Promise.all(['dee', 'eve', 'fay'].map((user) => startSession(cluster.url, user)))
    try {
      const [eu, us] = await Promise.all(['eu', 'us'].map(countActiveSessions))
      await waitForHeadline(
        page,
        new RegExp(`^27 sessions: ${eu} in eu, ${us} in us, including 24 demo players\\.$`),
      )
      expect(await page.locator('.map span').allTextContents()).toEqual([`eu ${eu}`, `us ${us}`])
    } finally {
      for (const id of ids)
        await fetch(`${cluster.url}/game/exit`, {
          method: 'POST',
          headers: { 'content-type': 'application/json' },
          body: JSON.stringify({ session_id: id }),
        })
      await page.getByRole('button', { name: 'Remove players' }).click()
      await waitForHeadline(page, /no players yet/)
      await page.close()
    }
  })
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
    await page.close()
  })

  it("[CON-7] show where the next player would be placed, and each server's view of the mesh", async () => {
    const page = await open('#regions')
    await page.getByLabel('eu').first().fill('300')
    await page.getByLabel('us').first().fill('10')
    await waitForHeadline(page, /^The next player goes to us/)
    await page.goto(`${cluster.url}/#mesh`)
    await waitForHeadline(page, /^All 3 servers are healthy/)
    await page.close()
  })
})

describe('the console', () => {
  it('[CON-10] is under 50 kB gzipped, and loads without third-party resources', async () => {
    const context = await browser.newContext({ locale: 'en-US' })
    const page = await context.newPage()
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
    await context.close()
  })
})
