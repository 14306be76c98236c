// The overview's charts and store health, on real servers without the demo.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from '@jest/globals'
import type { Browser, Page } from 'playwright-core'
import { openBrowser } from '../../support/browser/browser.ts'
import { InProcessCluster, ProcessCluster } from '../../support/cluster.ts'
import { eventually } from '../../support/eventually.ts'

const LOCK_HOLDER = join(import.meta.dirname, '../../support/lock-holder.ts')
let browser: Browser

beforeAll(async () => {
  browser = await openBrowser()
})

afterAll(async () => {
  await browser.close()
})

async function open(url: string): Promise<Page> {
  const page = await browser.newPage({ locale: 'en-US' })
  page.setDefaultTimeout(60_000)
  await page.goto(url)
  return page
}

const chart = (page: Page, title: string) => page.locator('figure', { hasText: title })
const linePath = async (page: Page, title: string, region: string) =>
  (await chart(page, title).locator(`[data-region=${region}]`).getAttribute('d')) ?? ''

const startSession = (url: string, userId: string) =>
  fetch(`${url}/game/start`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ user_id: userId }),
  })

describe('the overview', () => {
  it.concurrent('[CON-50, CON-51] counts each forwarded start request once in the charts, and keeps the history of a stopped region', async () => {
    await using cluster = new InProcessCluster()
    const main = await cluster.addServer()
    const eu = await cluster.addRegion(main, 'eu')
    for (let index = 0; index < 12; index++)
      expect(await (await startSession(main.url, `user-${index}`)).json()).toMatchObject({ region: 'eu' })

    const pages = await Promise.all([open(main.url), open(eu.url)])
    for (const page of pages) {
      await chart(page, 'Starts').getByText('12 in 15 min').waitFor()
      await chart(page, 'Active sessions').getByText('eu 12').waitFor()
      for (const region of ['main', 'eu'])
        await eventually(
          'the latency is charted',
          async () => (await linePath(page, 'API latency', region)) || undefined,
        )
    }

    const [page] = pages
    await eu.close()
    await page.reload()
    await chart(page, 'Starts').getByText('eu no data').waitFor()
    await chart(page, 'Starts').getByText('main 0').waitFor()
    expect(await chart(page, 'Starts').locator('figcaption').textContent()).toContain('12 in 15 min')
    const lastX = async (region: string) =>
      Number(/(\d+) \d+(h0)?$/.exec(await linePath(page, 'Starts', region))?.[1])
    await eventually('the line of eu ends early', async () => (await lastX('eu')) < (await lastX('main')))
  })

  it.concurrent('[CON-52] reports a store outage, the errors that it causes, and the recovery', async () => {
    await using cluster = new ProcessCluster({ REQUEST_TIMEOUT_SECONDS: '1' })
    const { url } = await cluster.addServer()
    const page = await open(url)
    const store = page.getByRole('region', { name: 'Store' })
    await store.getByText('The embedded store is available.').waitFor()
    await store.getByRole('row', { name: /^main [\d.,]+ ms$/ }).waitFor()

    const lockHolder = spawn(process.execPath, [LOCK_HOLDER, cluster.dataDir], {
      stdio: ['pipe', 'pipe', 'inherit'],
    })
    try {
      await once(lockHolder.stdout, 'data')
      expect((await startSession(url, 'alice')).status).toBeGreaterThanOrEqual(500)
      await store.getByText('The embedded store is unavailable.').waitFor()
      await page.locator('main > p', { hasText: 'The embedded store is unavailable.' }).waitFor()
      await chart(page, 'Errors').getByText('1 in 15 min').waitFor()
    } finally {
      lockHolder.stdin.end('release')
    }
    await store.getByText('The embedded store is available.').waitFor()
  })
})
