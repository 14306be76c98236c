// Every fault is caused from outside the console. The detection times depend on the machine's load, so they are only
// printed. `test/unit/backend/console/cluster-observer.test.ts` checks the limit of four seconds in virtual time.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from '@jest/globals'
import { open as openLmdb } from 'lmdb'
import type { Browser, Page } from 'playwright-core'
import { DATA_FILE } from '../../../src/backend/storage/embedded/data-file.ts'
import { idKey } from '../../../src/backend/storage/embedded/rows.ts'
import { startSession } from '../../support/e2e/live-server.ts'
import { BlackholeProxy, PROXY_HOST } from '../../support/blackhole-proxy.ts'
import { ProcessCluster } from '../../support/cluster.ts'
import { eventually } from '../../support/eventually.ts'
import { freePorts } from '../../support/ports.ts'
import { openBrowser } from '../../support/browser/browser.ts'
import type { ServerProcess } from '../../support/server-process.ts'

const cluster = new ProcessCluster()
/** Carries all traffic between the two servers. */
const backbone = new BlackholeProxy()
/** Carries the traffic between a page and the main server. */
const uplink = new BlackholeProxy()
const timings: string[] = []
const LOCK_HOLDER = join(import.meta.dirname, '../../support/lock-holder.ts')
const HEALTHY = /^\d+ sessions? in 1 region\.$/

let browser: Browser
let page: Page
let firstPort: number
let main: ServerProcess
let eu: ServerProcess

const OFFSETS = { main: 0, eu: 2 }
const urlOf = (region: keyof typeof OFFSETS, host = '127.0.0.1') =>
  `http://${host}:${firstPort + OFFSETS[region]}`

function serve(region: keyof typeof OFFSETS): Promise<ServerProcess> {
  const port = firstPort + OFFSETS[region]
  return cluster.addServer({
    PORT: String(port),
    PUBLIC_URL: urlOf(region, PROXY_HOST),
    MESH_ADDRESS: `${PROXY_HOST}:${port + 1}`,
    ...(region === 'eu' && { REGION: region, MAIN_SERVER_URL: urlOf('main', PROXY_HOST) }),
  })
}

beforeAll(async () => {
  ;[browser, firstPort] = await Promise.all([openBrowser(), freePorts(5, ['127.0.0.1', PROXY_HOST])])
  await Promise.all([0, 1, 2, 3].map((offset) => backbone.forward(firstPort + offset)))
  await uplink.forward(firstPort, firstPort + 4)
  main = await serve('main')
  eu = await serve('eu')
  await Promise.all(['ann', 'bob', 'cy'].map((user) => startSession(urlOf('eu'), user)))
})

beforeEach(async () => {
  page = await browser.newPage({ locale: 'en-US', viewport: { width: 375, height: 800 } })
})

afterEach(() => page.close())

afterAll(async () => {
  await browser.close()
  await cluster.close()
  backbone.close()
  uplink.close()
  process.stdout.write(`The console showed each fault after: ${timings.join(', ')}\n`)
})

const tile = (name: string) => page.locator('.stats div', { hasText: name }).locator('dd')

function waitForText(selector: string, expected: RegExp) {
  return eventually(`${selector} matches ${expected}`, async () =>
    (await page.locator(selector).allTextContents()).some((text) => expected.test(text)),
  )
}

/** Waits until both servers report to the console, which shows that the mesh has formed. */
async function openHealthy(url: string): Promise<void> {
  await page.goto(url)
  await waitForText('.footnote', /2 of 2\.$/)
  await waitForText('h1', HEALTHY)
}

async function timeFault(name: string, cause: () => void, selector: string, expected: RegExp): Promise<void> {
  const startedAtMs = performance.now()
  cause()
  await waitForText(selector, expected)
  timings.push(`${name} ${((performance.now() - startedAtMs) / 1_000).toFixed(1)} s`)
}

async function expectOutageOfEu(): Promise<void> {
  await waitForText('h1', /^eu is unavailable\. 3 sessions remain in eu\.$/)
  expect(await tile('Available regions').textContent()).toBe('0 of 1')
  expect(await tile('Servers in the mesh').textContent()).toBe('1 of 2')
  expect(await page.locator('.stats .good').count()).toBe(0)
}

describe('the overview', () => {
  it('[CON-40, CON-43] names a frozen region, while the page of the frozen server turns stale', async () => {
    await openHealthy(urlOf('main'))
    const euPage = await browser.newPage({ locale: 'en-US' })
    await euPage.goto(urlOf('eu'))
    await euPage.getByText('connected to eu').waitFor()
    try {
      await timeFault('SIGSTOP', () => eu.freeze(), 'h1', /^eu is unavailable/)
      await expectOutageOfEu()
      await euPage.getByRole('alert').waitFor()
    } finally {
      eu.resume()
    }
    await waitForText('h1', HEALTHY)
    await euPage.getByText('connected to eu').waitFor()
    await euPage.close()
  })

  it("[CON-48] names a frozen process as the likely cause when it holds the store's write lock", async () => {
    await openHealthy(urlOf('main'))
    // A server holds the lock too briefly to be frozen at the right moment, so another process takes the lock.
    const holder = spawn(process.execPath, [LOCK_HOLDER, cluster.dataDir], {
      stdio: ['pipe', 'pipe', 'inherit'],
    })
    try {
      await once(holder.stdout, 'data')
      holder.kill('SIGSTOP')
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
    await waitForText('.store-health p', /^The embedded store is available\.$/)
    await waitForText('h1', HEALTHY)
  })

  it('[CON-40] names a partitioned region on both sides of the partition', async () => {
    await openHealthy(urlOf('main'))
    try {
      await timeFault('network cut', () => backbone.cut(), 'h1', /^eu is unavailable/)
      await expectOutageOfEu()
      await page.goto(urlOf('eu'))
      await waitForText('h1', /^main is unavailable/)
    } finally {
      backbone.heal()
    }
    await waitForText('h1', HEALTHY)
  })

  it('[CON-41, CON-42] names a killed region, even after a restart, until an operator removes it', async () => {
    await openHealthy(urlOf('main'))
    const rejected = await fetch(`${urlOf('main')}/api/regions/eu`, { method: 'DELETE' })
    expect([rejected.status, await rejected.json()]).toMatchObject([409, { code: 'region_in_use' }])
    // The registry records a region within a few seconds of its first start.
    await eventually(
      'the registry remembers eu',
      async () =>
        /^gamemesh_region_available.*to_region="eu"/m.exec(
          await (await fetch(`${urlOf('main')}/metrics`)).text(),
        ) ?? undefined,
    )
    try {
      await timeFault('SIGKILL', () => void eu.kill(), 'h1', /^eu is unavailable/)
      await main.kill()
      main = await serve('main')
      await page.reload()
      await expectOutageOfEu()
      // The removal is rejected until the main server has seen that the lease of eu is stale.
      await eventually('eu is removed', async () => {
        await page.getByRole('button', { name: 'Remove region eu' }).click()
        const response = page.waitForResponse(/api\/regions\/eu$/)
        await page.getByRole('button', { name: 'Yes' }).click()
        return (await response).ok()
      })
      await page.getByText('eu was removed').waitFor()
      await waitForText('h1', /^No regional servers/)
    } finally {
      eu = await serve('eu')
    }
    await waitForText('h1', HEALTHY)
  })

  it('[CON-44] turns red when a session is deleted directly from the store, but not after an erasure', async () => {
    // Restarting both servers empties their samples, which makes the number of checked sessions predictable.
    await Promise.all([main.kill(), eu.kill()])
    main = await serve('main')
    eu = await serve('eu')
    await openHealthy(urlOf('main'))
    const [lostId = ''] = await Promise.all(['dee', 'eve'].map((user) => startSession(urlOf('eu'), user)))
    await waitForText('.stats .good', /^0 of 2 checked$/)
    expect((await fetch(`${urlOf('main')}/api/users/eve`, { method: 'DELETE' })).status).toBe(204)
    await waitForText('.stats .good', /^0 of 1 checked$/)
    // The loss must be detected even if the server that acknowledged the session has crashed.
    await eu.kill()
    const root = openLmdb({ path: join(cluster.dataDir, DATA_FILE), maxDbs: 64, overlappingSync: false })
    const sessions = root.openDB<Buffer, Buffer>('sessions', { encoding: 'binary', keyEncoding: 'binary' })
    const key = idKey(lostId)
    const row = sessions.get(key) ?? Buffer.alloc(0)
    try {
      await timeFault('deleted session', () => sessions.removeSync(key), '.stats .bad', /^1 of 1 checked$/)
      eu = await serve('eu')
      await waitForText('h1', /^1 acknowledged session is missing from the store\.$/)
      await waitForText('.events span', new RegExp(lostId))
    } finally {
      sessions.putSync(key, row)
      await root.close()
      await fetch(`${urlOf('main')}/api/users/dee`, { method: 'DELETE' })
    }
  })
})

describe('a stalled page connection', () => {
  const uplinkUrl = () => `http://${PROXY_HOST}:${firstPort + 4}`
  afterEach(() => uplink.heal())

  it('[CON-43] shows as stale, and recovers without a reload', async () => {
    await openHealthy(uplinkUrl())
    await timeFault('stalled page', () => uplink.cut(), '[role=status]', /^stale/)
    expect(await page.getByRole('alert').textContent()).toMatch(/The data shown is \d+ seconds old/)
    uplink.heal()
    await waitForText('[role=status]', /^connected to main$/)
  })

  it("[CON-43] shows as stale within 4 s on the page's clock, and survives throttled timers", async () => {
    let sockets = 0
    page.on('websocket', () => (sockets += 1))
    await page.clock.install()
    await page.clock.pauseAt(Date.now() + 3_600_000)
    await page.goto(uplinkUrl())
    await waitForText('[role=status]', /^connected to main$/)
    // A background tab runs its timers only once a minute.
    await page.clock.fastForward(60_000)
    await waitForText('[role=status]', /^connected to main$/)
    expect(sockets).toBe(1)
    uplink.cut()
    const warning = await eventually('the page is stale', async () => {
      await page.clock.runFor(500)
      return (await page.getByRole('alert').allTextContents())[0]
    })
    expect(warning).toMatch(/is [34] seconds old/)
  })
})
