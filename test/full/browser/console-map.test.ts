import { afterAll, beforeAll, describe, expect, it } from '@jest/globals'
import { join } from 'node:path'
import type { Browser } from 'playwright-core'
import { InProcessCluster } from '#support/cluster.ts'
import { eventually } from '#support/eventually.ts'
import { openBrowser } from '#support/browser/browser.ts'

const LOCATIONS = {
  amsterdam: { latitude: 52.4, longitude: 4.9 },
  frankfurt: { latitude: 50.1, longitude: 8.7 },
  london: { latitude: 51.5, longitude: -0.1 },
  paris: { latitude: 48.9, longitude: 2.4 },
  'a-region-with-a-very-long-name': { latitude: -36.8, longitude: 174.8 },
  nowhere: undefined,
}

const clusters: InProcessCluster[] = []
let browser: Browser
let url: string

/** Starts a main server with its own store, and returns its URL. */
async function startCluster(env: Record<string, string> = {}): Promise<string> {
  const servers = new InProcessCluster()
  clusters.push(servers)
  return (await servers.addServer(env)).url
}

/** By default, the region has the main server's own URL, so that it responds to the console's probes. */
async function register(region: string, fields: object, serverUrl = url): Promise<void> {
  const response = await fetch(`${serverUrl}/api/regions/register`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ region, base_url: serverUrl, interval_seconds: 300, ...fields }),
  })
  expect(response.status).toBe(200)
}

beforeAll(async () => {
  ;[browser, url] = await Promise.all([openBrowser(), startCluster()])
  for (const [region, location] of Object.entries(LOCATIONS)) await register(region, { location })
})

afterAll(async () => {
  await browser.close()
  await Promise.all(clusters.map((servers) => servers.close()))
})

describe('the map', () => {
  it.each([375, 1280])(
    '[CON-45] separates the labels of nearby regions at a width of %d px',
    async (width) => {
      const page = await browser.newPage({ locale: 'en-US', viewport: { width, height: 800 } })
      await page.goto(url)
      const labels = page.locator('.map span:visible')
      await labels.nth(4).waitFor()
      const boxes = (await Promise.all((await labels.all()).map((label) => label.boundingBox()))).flatMap(
        (box) => box ?? [],
      )
      const overlapping = boxes.filter((a) =>
        boxes.some(
          (b) =>
            a !== b &&
            a.x < b.x + b.width &&
            b.x < a.x + a.width &&
            a.y < b.y + b.height &&
            b.y < a.y + a.height,
        ),
      )
      expect([boxes.length, overlapping]).toEqual([5, []])
      expect(Math.max(...boxes.map((box) => box.x + box.width))).toBeLessThan(width)
      expect(await page.evaluate('document.documentElement.scrollWidth')).toBeLessThanOrEqual(width)
      expect(await page.locator('.unlocated').textContent()).toContain('nowhere')
      await page.close()
    },
  )

  it("[CON-45] keeps a region's color when the list of regions changes, even after a reload", async () => {
    const page = await browser.newPage({ locale: 'en-US' })
    const color = () => page.locator('.unlocated span', { hasText: 'nowhere' }).getAttribute('style')
    await page.goto(url)
    const before = await color()
    await register('aaa', {})
    await page.reload()
    await page.locator('.unlocated span', { hasText: 'aaa' }).waitFor()
    expect(await color()).toBe(before)
    await page.close()
  })

  it('repaints only what changed', async () => {
    const ownUrl = await startCluster()
    await register('paris', { location: LOCATIONS.paris }, ownUrl)
    const page = await browser.newPage({ locale: 'en-US' })
    await page.addInitScript(`
      window.circles = 0
      const { arc } = CanvasRenderingContext2D.prototype
      CanvasRenderingContext2D.prototype.arc = function (...args) {
        window.circles += 1
        arc.apply(this, args)
      }`)
    /** Returns the number of circles that were drawn since the last call. */
    const takeCircles = () =>
      page.evaluate<number>(`new Promise(requestAnimationFrame)
        .then(() => new Promise(requestAnimationFrame))
        .then(() => { const drawn = circles; circles = 0; return drawn })`)
    const landIsPainted = () => eventually('the land is painted', async () => (await takeCircles()) > 2_000)
    await page.goto(ownUrl)
    await page.locator('.map span:visible').waitFor()
    await landIsPainted()

    await register('nowhere', {}, ownUrl)
    await page.locator('.unlocated').waitFor()
    expect(await takeCircles()).toBe(0)

    await register('london', { location: LOCATIONS.london }, ownUrl)
    await page.locator('.map span:visible', { hasText: 'london' }).waitFor()
    expect(await takeCircles()).toBe(2)

    await page.emulateMedia({ colorScheme: 'dark' })
    await landIsPainted()
    await page.setViewportSize({ width: 600, height: 800 })
    await landIsPainted()
    await page.close()
  })

  it('[CON-45] draws a limited number of regions', async () => {
    const crowdedUrl = await startCluster()
    const location = LOCATIONS.paris
    await Promise.all(
      Array.from({ length: 40 }, (_, index) => register(`region-${index}`, { location }, crowdedUrl)),
    )
    const page = await browser.newPage({ locale: 'en-US' })
    await page.goto(crowdedUrl)
    await page.locator('.map span').nth(31).waitFor({ state: 'attached' })
    expect(await page.locator('.map span').count()).toBe(32)
    await page.close()
  })
})

describe("the overview's tiles", () => {
  it('[CON-40] do not count a draining region as available', async () => {
    const drainingUrl = await startCluster()
    await register('eu', { draining: true }, drainingUrl)
    const page = await browser.newPage({ locale: 'en-US' })
    await page.goto(drainingUrl)
    await page.locator('.stats .warning', { hasText: '0 of 1' }).waitFor()
    await page.close()
  })

  it('[CON-56, CON-57] count neither the main server nor a region without a listener as available', async () => {
    const ownUrl = await startCluster()
    const page = await browser.newPage({ locale: 'en-US' })
    // A main server takes up to ten seconds to count a real session.
    const main = { region: 'main', isMain: true, status: 'available', instances: 1, sessions: 1 }
    await page.routeWebSocket(/api\/console$/, (socket) =>
      socket.connectToServer().onMessage((text) => {
        const message = JSON.parse(String(text))
        if (message.type === 'cluster') message.cluster.regions.push(main)
        socket.send(JSON.stringify(message))
      }),
    )
    await page.goto(ownUrl)
    await page.getByRole('heading', { name: '1 session on the main server.' }).waitFor()

    await register('eu', {}, ownUrl)
    await register('asia', { base_url: 'http://127.0.0.1:1' }, ownUrl)
    await page.getByRole('heading', { name: 'asia is unavailable.' }).waitFor()

    const tiles = await page.locator('.stats').textContent()
    expect(tiles).toContain('Available regions1 of 2')
    expect(tiles).toContain('Servers in the mesh1 of 1')
    expect(await page.getByRole('button', { name: /^Remove/ }).count()).toBe(0)
    await page.close()
  })

  it('[CON-52] are not green until the store has been checked', async () => {
    const page = await browser.newPage({ locale: 'en-US' })
    await page.routeWebSocket(/api\/console$/, (socket) =>
      socket.connectToServer().onMessage((text) => {
        if (JSON.parse(String(text)).type !== 'store') socket.send(text)
      }),
    )
    await page.goto(url)
    await page.getByText('Available regions').waitFor()
    expect(await page.locator('.stats .good').count()).toBe(0)
    await page.close()
  })
})

describe('the welcome panel', () => {
  it('[CON-58] links to the card game only if its queue exists', async () => {
    const page = await browser.newPage({ locale: 'en-US' })
    const gameLinks = async (serverUrl: string) => {
      await page.goto(serverUrl)
      await page.locator('.stats').waitFor()
      return page.getByRole('link', { name: 'Play' }).allTextContents()
    }
    const urlWithQueues = await startCluster({
      MATCH_QUEUES: join(import.meta.dirname, '../../../examples/queues.json'),
    })

    expect(await gameLinks(url)).toEqual([])
    expect(await gameLinks(urlWithQueues)).toEqual(['Play cards'])
    await page.close()
  })
})
