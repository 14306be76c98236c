import { createServer } from 'node:http'
import { type AddressInfo } from 'node:net'
import { networkInterfaces } from 'node:os'
import { afterAll, beforeAll, describe, expect, it } from '@jest/globals'
import type { Browser, Page, Request } from 'playwright-core'
import { eventually } from '#support/eventually.ts'
import { freePorts } from '#support/ports.ts'
import { GossiperNodes, isServing, update } from '#support/e2e/gossiper-nodes.ts'
import { expectAccessibleInBothThemes } from '#support/browser/accessibility.ts'
import { openBrowser } from '#support/browser/browser.ts'
import { visit } from '#support/browser/visit.ts'

const PHONE = { width: 360, height: 640 }

const nodes = new GossiperNodes()
let browser: Browser
let open: number
let locked: number

beforeAll(async () => {
  open = await freePorts(2)
  locked = open + 1
  nodes.run([`--addr=localhost:${open}`])
  nodes.run([`--addr=localhost:${locked}`, '--token=s3cret'])
  browser = await openBrowser()
  await isServing(open)
  await isServing(locked)
})

afterAll(async () => {
  await browser.close()
  await nodes.stopAll()
})

const rows = (page: Page) => page.locator('#players tr').allInnerTexts()

describe('the gossiper page', () => {
  it('updates a score without a page load, shows updates from other players, and explains why an update is invalid', async () => {
    const { page, browserErrors, hosts } = await visit(browser, `http://localhost:${open}/`)
    await page.getByRole('textbox', { name: 'Player' }).fill('Zoë <b>')
    await page.getByRole('textbox', { name: 'Score' }).fill('9007199254740993')
    await page.getByRole('button', { name: 'Update' }).click()
    await page.getByText('9007199254740993', { exact: true }).waitFor()
    expect(await page.getByRole('rowheader', { name: 'Zoë <b>' }).count()).toBe(1)
    await update(open, 'ann', 5)
    await page.getByRole('rowheader', { name: 'ann' }).waitFor()
    expect((await rows(page)).map((row) => row.split('\t').slice(0, 3))).toEqual([
      ['1', 'Zoë <b>', '9007199254740993'],
      ['2', 'ann', '5'],
    ])
    expect(new URL(page.url()).pathname).toBe('/')
    expect(browserErrors).toEqual([])
    expect([...hosts]).toEqual([`localhost:${open}`])

    await page.getByRole('textbox', { name: 'Score' }).fill('9223372036854775808')
    await page.getByRole('button', { name: 'Update' }).click()
    await page.getByRole('status').getByText('must be an integer').waitFor()
    await page.close()
  })

  it('works without JavaScript', async () => {
    const context = await browser.newContext({ javaScriptEnabled: false })
    const page = await context.newPage()
    await page.goto(`http://localhost:${open}/`)
    await page.getByRole('textbox', { name: 'Player' }).fill('noscript')
    await page.getByRole('textbox', { name: 'Score' }).fill('3')
    await page.getByRole('button', { name: 'Update' }).click()
    await page.waitForURL('**/update?*')
    await page.goto(`http://localhost:${open}/`)
    expect(await page.getByRole('rowheader', { name: 'noscript' }).count()).toBe(1)
    await context.close()
  })

  it('[GSP-9] prompts for the token if one is required', async () => {
    const { page } = await visit(browser, `http://localhost:${locked}/`)
    await page.getByLabel('Token').fill('s3cret')
    await page.getByRole('textbox', { name: 'Player' }).fill('carl')
    await page.getByRole('textbox', { name: 'Score' }).fill('4')
    await page.getByRole('button', { name: 'Update' }).click()
    await page.getByRole('rowheader', { name: 'carl' }).waitFor()
    await page.close()
  })

  it('is accessible in both themes, and fits a phone screen', async () => {
    await update(open, 'x'.repeat(60), -1)
    const { page } = await visit(browser, `http://localhost:${open}/`, { viewport: PHONE })
    await page.getByRole('rowheader', { name: 'x'.repeat(60) }).waitFor()
    await expectAccessibleInBothThemes(page)
    await page.close()
  })
})

/** Browsers do not send `Sec-Fetch-Site` to a non-loopback HTTP address. */
const NETWORK_ADDRESS = Object.values(networkInterfaces())
  .flatMap((addresses = []) => addresses)
  .find(({ family, internal }) => family === 'IPv4' && !internal)?.address

describe('a gossiper that is reachable from the network', () => {
  it('[GSP-15] accepts score changes from its own page, but not from other origins', async () => {
    if (NETWORK_ADDRESS === undefined) throw new Error('this test needs a network address besides loopback')
    const port = await freePorts(1)
    const node = `http://${NETWORK_ADDRESS}:${port}`
    nodes.run([`--addr=${NETWORK_ADDRESS}:${port}`])
    const players = async () => Object.keys(JSON.parse(await (await fetch(`${node}/state`)).text()))
    await eventually('it serves', () => players().catch(() => undefined))

    let responses = 0
    const link = (player: string) => `${node}/update?score=1&playerId=${player}`
    const evil = createServer((_request, response) => {
      response.setHeader('content-type', 'text/html')
      response.end(`<img src="${link('image')}"><img referrerpolicy="no-referrer" src="${link('bare-image')}">
          <iframe referrerpolicy="no-referrer" src="${link('frame')}"></iframe>
          <script>fetch('${link('script')}', { mode: 'no-cors', referrerPolicy: 'no-referrer' })</script>`)
    }).listen(0, '127.0.0.1')
    const page = await browser.newPage()
    const count = (request: Request) => void (responses += request.url().startsWith(link('')) ? 1 : 0)
    // A response that the page is not allowed to read counts as a failed request.
    page.on('requestfinished', count).on('requestfailed', count)
    await page.goto(`http://127.0.0.1:${(evil.address() as AddressInfo).port}/`)
    await eventually('the browser has sent them', () => responses === 4)
    expect(await players()).toEqual([])

    for (const javaScriptEnabled of [true, false]) {
      const context = await browser.newContext({ javaScriptEnabled })
      const sameOriginPage = await context.newPage()
      await sameOriginPage.goto(node)
      await sameOriginPage.getByRole('textbox', { name: 'Player' }).fill(`own-${javaScriptEnabled}`)
      await sameOriginPage.getByRole('textbox', { name: 'Score' }).fill('1')
      await sameOriginPage.getByRole('button', { name: 'Update' }).click()
      await eventually('it counts', async () => (await players()).includes(`own-${javaScriptEnabled}`))
      await context.close()
    }
    await page.close()
    evil.close()
  })
})
