// The overview's charts, session audit and stale data, on real servers without the demo.
import { execFile } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { promisify } from 'node:util'
import { afterAll, beforeAll, describe, expect, it } from '@jest/globals'
import { open as openLmdb } from 'lmdb'
import type { Browser, Page } from 'playwright-core'
import { DATA_FILE } from '#src/backend/storage/embedded/data-file.ts'
import { idKey } from '#src/backend/storage/embedded/rows.ts'
import { openBrowser } from '#support/browser/browser.ts'
import { InProcessCluster } from '#support/cluster.ts'
import { startSession } from '#support/e2e/live-server.ts'
import { eventually } from '#support/eventually.ts'
import { itNeeding } from '#support/needs.ts'
import { ROOT } from '#support/project-files.ts'
import { PLAYER_KEY } from '#support/server-environment.ts'
import { pauseClock } from '#support/browser/visit.ts'

let browser: Browser

beforeAll(async () => {
  browser = await openBrowser()
})

afterAll(async () => {
  await browser.close()
})

async function open(url: string): Promise<Page> {
  const page = await browser.newPage({ locale: 'en-US' })
  await page.goto(url)
  return page
}

const chart = (page: Page, title: string) => page.locator('figure', { hasText: title })
const linePath = async (page: Page, title: string, region: string) =>
  (await chart(page, title).locator(`[data-region=${region}]`).getAttribute('d')) ?? ''

describe('the overview', () => {
  itNeeding('a POSIX shell', 'curl')(
    '[CON-56, CON-60] has working samples and no count of regions, with the settings of a generated project',
    async () => {
      await using cluster = new InProcessCluster({ PLAYER_KEY, AUTH: 'required', GUESTS: 'true' })
      const { url } = await cluster.addServer()
      await using page = await open(url)
      await page.getByLabel('Operator token').fill((await cluster.run(['token', 'admin'])).stdout)
      await page.keyboard.press('Enter')
      expect(await page.locator('.stats').innerText()).not.toContain('Available regions')

      const sample = (hasText: string) => page.locator('pre', { hasText }).innerText()
      const run = async (program: string, ...args: string[]) =>
        (await promisify(execFile)(program, args, { cwd: cluster.folder })).stdout

      writeFileSync(join(cluster.folder, '.env'), `PLAYER_KEY=${PLAYER_KEY}`)
      const curl = (await sample('curl')).replace(
        'npx gamemesh',
        `'${process.execPath}' '${ROOT}/dist/cli/main.js'`,
      )
      expect(JSON.parse(await run('sh', '-c', curl))).toMatchObject({ user_id: 'alice', status: 'active' })

      const code = (await sample('import')).replace('@gamemesh/client', `${ROOT}/dist/client/index.js`)
      expect(await run(process.execPath, '-e', `${code}; console.log(session.region); process.exit()`)).toBe(
        'main\n',
      )
    },
  )

  it('[CON-58, CON-60] opens the card game, whose player meets the player of the client sample', async () => {
    await using cluster = new InProcessCluster({ MATCH_QUEUES: join(ROOT, 'examples/queues.json') })
    await using page = await open((await cluster.addServer()).url)
    const [game] = await Promise.all([
      page.waitForEvent('popup'),
      page.getByRole('link', { name: 'Play cards' }).click(),
    ])
    await game.getByRole('link', { name: 'Quick play' }).click()

    const sample = await page.locator('pre', { hasText: 'import' }).innerText()
    const code = sample.replace('@gamemesh/client', pathToFileURL(join(ROOT, 'dist/client/index.js')).href)
    const exitAfterFirstView = "match.on('change', ({ state }) => state && process.exit())"
    const { stdout } = await promisify(execFile)(process.execPath, ['-e', `${code}; ${exitAfterFirstView}`])

    expect(stdout).toContain('hand: [')
  })

  it('[CON-50, CON-51] counts each forwarded start request once in the charts, and keeps the history of a stopped region', async () => {
    await using cluster = new InProcessCluster()
    const main = await cluster.addServer()
    const eu = await cluster.addRegion(main, 'eu')
    for (let index = 0; index < 12; index++) await startSession(main.url, `user-${index}`)

    await using page = await open(main.url)
    await chart(page, 'Starts').getByText('12 in 15 min').waitFor()
    await chart(page, 'Active sessions').getByText('eu 12').waitFor()
    for (const region of ['main', 'eu'])
      await eventually(
        'the latency is charted',
        async () => (await linePath(page, 'API latency', region)) !== '',
      )

    await eu.close()
    await chart(page, 'Starts').getByText('eu no data').waitFor()
    await chart(page, 'Starts').getByText('main 0').waitFor()
    expect(await chart(page, 'Starts').locator('figcaption').textContent()).toContain('12 in 15 min')
    const lastX = async (region: string) =>
      Number(/(\d+) \d+(h0)?$/.exec(await linePath(page, 'Starts', region))?.[1])
    await eventually('the line of eu ends early', async () => (await lastX('eu')) < (await lastX('main')))
  })

  it('[CON-44] turns red when a session is deleted directly from the store, but not after an erasure', async () => {
    await using cluster = new InProcessCluster({}, { expectsErrors: true })
    const { url } = await cluster.addServer()
    const [lostId = ''] = await Promise.all(['dee', 'eve'].map((user) => startSession(url, user)))
    await using page = await open(url)
    const waitForText = (selector: string, hasText: RegExp) => page.locator(selector, { hasText }).waitFor()

    await waitForText('.stats .good', /^0 of 2 checked$/)
    expect((await fetch(`${url}/api/users/eve`, { method: 'DELETE' })).status).toBe(204)
    await waitForText('.stats .good', /^0 of 1 checked$/)

    const root = openLmdb({ path: join(cluster.dataDir, DATA_FILE), maxDbs: 64, overlappingSync: false })
    await root.openDB('sessions', { encoding: 'binary', keyEncoding: 'binary' }).remove(idKey(lostId))
    await root.close()

    await waitForText('.stats .bad', /^1 of 1 checked$/)
    await waitForText('h1', /^1 acknowledged session is missing from the store\.$/)
    await waitForText('.events span', new RegExp(lostId))
  })

  it("[CON-43] shows a stalled connection as stale within 4 s on the page's clock, and survives throttled timers", async () => {
    await using cluster = new InProcessCluster()
    const { url } = await cluster.addServer()
    await using page = await browser.newPage({ locale: 'en-US' })
    const status = (hasText: RegExp) => page.getByRole('status').filter({ hasText }).waitFor()

    let sockets = 0
    let isStalled = false
    await page.routeWebSocket(/api\/console$/, (socket) => {
      sockets += 1
      socket.connectToServer().onMessage((text) => isStalled || socket.send(text))
    })
    await pauseClock(page)
    await page.goto(url)
    await page.locator('.stats').waitFor()

    // A background tab runs its timers only once a minute.
    await page.clock.fastForward(60_000)
    await status(/^connected to main$/)

    isStalled = true
    const warning = await eventually('the page is stale', async () => {
      await page.clock.runFor(500)
      return (await page.getByRole('alert').allTextContents())[0]
    })
    expect(warning).toMatch(/is [34] seconds old/)
    await status(/^stale/)

    isStalled = false
    await status(/^connected to main$/)
    expect(sockets).toBe(1)
  })
})
