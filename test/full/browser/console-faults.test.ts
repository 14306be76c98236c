// Every fault is caused from outside the console. `test/unit/backend/console/cluster-observer.test.ts` checks in
// virtual time that the console names a region within four seconds.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, afterEach, beforeAll, beforeEach, expect, it } from '@jest/globals'
import type { Browser, Page } from 'playwright-core'
import { openBrowser } from '#support/browser/browser.ts'
import { ProcessCluster } from '#support/cluster.ts'
import { startSession } from '#support/e2e/live-server.ts'
import { eventually } from '#support/eventually.ts'
import type { ServerProcess } from '#support/server-process.ts'

const LOCK_HOLDER = join(import.meta.dirname, '../../support/lock-holder.ts')
const RETRY_PAUSE_MS = 2_000
const HEALTHY = /^\d+ sessions? in 1 region\.$/

const cluster = new ProcessCluster()
let browser: Browser
let page: Page
let main: ServerProcess
let eu: ServerProcess

const waitForText = (selector: string, hasText: RegExp) =>
  page.locator(selector, { hasText }).first().waitFor()
const tile = (name: string) => page.locator('.stats div', { hasText: name }).locator('dd')

beforeAll(async () => {
  ;[browser, main] = await Promise.all([openBrowser(), cluster.addServer()])
  eu = await cluster.addRegion(main, 'eu')
  await Promise.all(['ann', 'bob', 'cy'].map((user) => startSession(eu.url, user)))
})

beforeEach(async () => {
  page = await browser.newPage({ locale: 'en-US', viewport: { width: 375, height: 800 } })
  await page.goto(main.url)
  // The mesh has formed when both servers report to the console.
  await waitForText('.footnote', /2 of 2\.$/)
  await waitForText('h1', HEALTHY)
})

afterEach(() => page.close())

afterAll(async () => {
  await browser.close()
  await cluster.close()
})

async function expectOutageOfEu(): Promise<void> {
  await waitForText('h1', /^eu is unavailable\. 3 sessions remain in eu\.$/)
  expect(await tile('Available regions').textContent()).toBe('0 of 1')
  await tile('Servers in the mesh').filter({ hasText: '1 of 2' }).waitFor()
  expect(await page.locator('.stats .good').count()).toBe(0)
}

it('[CON-8, CON-40, CON-43] names a frozen region, whose own page turns stale and recovers without a reload', async () => {
  await using euPage = await browser.newPage({ locale: 'en-US' })
  await euPage.goto(`${eu.url}/#mesh`)
  await euPage.getByText('All 2 servers are healthy').waitFor()

  eu.freeze()
  try {
    await expectOutageOfEu()
    expect(await euPage.getByRole('alert').textContent()).toMatch(/The data shown is \d+ seconds old/)

    await page.goto(`${main.url}/#mesh`)
    await waitForText('h1', /^1 of 2 servers is healthy\. No response from eu/)
    await page.getByRole('cell', { name: 'unavailable' }).first().waitFor()
  } finally {
    eu.resume()
  }

  await waitForText('h1', /^All 2 servers are healthy/)
  await euPage.getByText('connected to eu').waitFor()
})

it("[CON-48, CON-52] reports a store outage and its errors, and names a frozen process that may hold the store's write lock", async () => {
  const store = page.getByRole('region', { name: 'Store' })
  await store.getByRole('row', { name: /^main [\d.,]+ ms$/ }).waitFor()

  // A server holds the lock too briefly to be frozen at the right moment, so another process takes the lock.
  const holder = spawn(process.execPath, [LOCK_HOLDER, cluster.dataDir], {
    stdio: ['pipe', 'pipe', 'inherit'],
  })
  try {
    await once(holder.stdout, 'data')
    const { status } = await fetch(`${main.url}/game/players/ann`, {
      method: 'PUT',
      headers: { 'content-type': 'application/json' },
      body: '{"score":1}',
    })
    expect(status).toBe(503)
    await store.getByText('The embedded store is unavailable.').waitFor()
    await waitForText(
      '.load-error',
      /^The embedded store is unavailable\. A frozen process probably holds the store's write lock\. Resume or kill/,
    )

    eu.freeze()
    await waitForText('.load-error', /write lock \(not responding: eu\)\./)
  } finally {
    eu.resume()
    holder.kill('SIGKILL')
  }

  await store.getByText('The embedded store is available.').waitFor()
  await waitForText('h1', HEALTHY)
  await page.locator('figure', { hasText: 'Errors' }).getByText('1 in 15 min').waitFor()
})

it('[CON-41, CON-42] names a killed region until an operator removes it', async () => {
  const rejected = await fetch(`${main.url}/api/regions/eu`, { method: 'DELETE' })
  expect([rejected.status, await rejected.json()]).toMatchObject([409, { code: 'region_in_use' }])
  // The registry records a region within a few seconds of its first start.
  await eventually('the registry remembers eu', async () =>
    /^gamemesh_region_available.*to_region="eu"/m.test(await (await fetch(`${main.url}/metrics`)).text()),
  )

  await eu.kill()
  try {
    await expectOutageOfEu()
    // The removal is rejected until the main server has seen that the lease of eu is stale.
    await eventually('eu is removed', async () => {
      await page.getByRole('button', { name: 'Remove region eu' }).click()
      const response = page.waitForResponse(/api\/regions\/eu$/)
      await page.getByRole('button', { name: 'Yes' }).click()
      return (await response).ok() || sleep(RETRY_PAUSE_MS, false)
    })
    await page.getByText('eu was removed').waitFor()
    await waitForText('h1', /^No regional servers/)
  } finally {
    eu = await cluster.addServer(eu.env)
  }
  await waitForText('h1', HEALTHY)
})
