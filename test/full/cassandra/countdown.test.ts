import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, it } from '@jest/globals'
import type { Browser, Page } from 'playwright-core'
import { startCassandraStore } from '#support/load/cassandra-store.ts'
import { openBrowser } from '#support/browser/browser.ts'
import { click, openAs, PHONE, status } from '#support/browser/cards-table.ts'
import { takeScreenshots } from '#support/browser/screenshots.ts'
import { CapacityProxy } from '#support/capacity-proxy.ts'
import { ProcessCluster } from '#support/cluster.ts'
import { eventually } from '#support/eventually.ts'
import { ROOT } from '#support/project-files.ts'

/** The stall is as long as a turn of the card game. */
const STALL_MS = 20_000
const CLOCK_ERROR_MS = 5 * 60_000
const MAX_LOSS_MS = 3_000

async function openWithWrongClock(browser: Browser, name: string, url: string, errorMs: number) {
  const page = await browser.newPage({ ...PHONE, reducedMotion: 'reduce' })
  // Playwright's own clock would also replace the timers and the monotonic clock.
  await page.addInitScript(`{ const { now } = Date; Date.now = () => now() + ${errorMs} }`)
  return openAs(page, name, url)
}

const readCountdown = async (page: Page) => Number(await page.locator('#timer').getAttribute('value'))
const readTable = (page: Page) => page.locator('#status, #detail, #opponents').allTextContents()

/** Waits until both pages show the same countdown and it is below the limit, and returns it. */
function waitForCountdown(pages: readonly Page[], limitMs = Infinity): Promise<number> {
  return eventually('both pages show the same countdown', async () => {
    const values = await Promise.all(pages.map(readCountdown))
    const [lowestMs, highestMs] = [Math.min(...values), Math.max(...values)]
    return lowestMs > 0 && highestMs < limitMs && highestMs - lowestMs < 1_000 && lowestMs
  })
}

it('[MATCH-280] two browsers with wrong clocks keep their countdown through a stall of the store', async () => {
  await using store = await startCassandraStore()
  using proxy = await CapacityProxy.start(store.env.CASSANDRA_HOSTS)
  await using cluster = new ProcessCluster({
    ...store.env,
    CASSANDRA_HOSTS: proxy.address,
    MATCH_QUEUES: join(ROOT, 'examples/queues.json'),
  })
  const server = await cluster.addServer()
  await using browser = await openBrowser()

  const ann = await openWithWrongClock(browser, 'Ann', `${server.url}/cards#new`, CLOCK_ERROR_MS)
  await status(ann, 'Invite your friends')
  const bob = await openWithWrongClock(browser, 'Bob', ann.url(), -CLOCK_ERROR_MS)
  const pages = [ann, bob]
  await click(ann, 'Start the game')
  await waitForCountdown(pages, 16_000)
  await takeScreenshots(pages, 'before')

  const tables = await Promise.all(pages.map(readTable))
  const readAtMs = performance.now()
  const shownMs = await waitForCountdown(pages)
  proxy.capacity = 0
  const beforeMs = shownMs - (performance.now() - readAtMs)
  await sleep(STALL_MS)
  const duringMs = await waitForCountdown(pages)
  await takeScreenshots(pages, 'during')
  // The countdown can also rise. The pause counts from the store's last response, which is earlier on a busy machine.
  expect(duringMs).toBeGreaterThan(beforeMs - MAX_LOSS_MS)

  proxy.capacity = Infinity
  const afterMs = await waitForCountdown(pages, duringMs - 1_000)
  expect(afterMs).toBeGreaterThan(duringMs - 1_000 - MAX_LOSS_MS)
  expect(await Promise.all(pages.map(readTable))).toEqual(tables)
  await takeScreenshots(pages, 'after')

  const [mover, waiter] = tables[0]?.includes('Your turn') ? [ann, bob] : [bob, ann]
  await click(mover, 'Draw')
  await status(waiter, 'Your turn')
})
