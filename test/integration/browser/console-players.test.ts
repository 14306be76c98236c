// The console's Sessions, player and leaderboard pages, on real servers without the demo.
import { afterAll, beforeAll, describe, expect, it } from '@jest/globals'
import type { Browser, Page } from 'playwright-core'
import { InProcessCluster } from '#support/cluster.ts'
import { eventually } from '#support/eventually.ts'
import { DUEL_QUEUES } from '#support/queues.ts'
import { openBrowser } from '#support/browser/browser.ts'

const cluster = new InProcessCluster({ MATCH_QUEUES: DUEL_QUEUES })
const CROWD = Array.from({ length: 60 }, (_, index) => `crowd-${index}`)
let browser: Browser
let url: string

async function send(method: string, path: string, body?: object | string) {
  const response = await fetch(`${url}/game/${path}`, {
    method,
    headers: { 'content-type': 'application/json' },
    ...(body !== undefined && { body: typeof body === 'string' ? body : JSON.stringify(body) }),
  })
  const text = await response.text()
  if (!response.ok) throw new Error(text)
  return JSON.parse(text)
}

const start = async (userId: string, region: string): Promise<string> =>
  (await send('POST', 'start', { user_id: userId, region })).session_id

beforeAll(async () => {
  browser = await openBrowser()
  const main = await cluster.addServer()
  for (const region of ['eu', 'us']) await cluster.addRegion(main, region)
  url = main.url
  await Promise.all(CROWD.map((userId, index) => start(userId, index % 3 === 0 ? 'us' : 'eu')))
})

afterAll(async () => {
  await browser.close()
  await cluster.close()
})

async function open(hash: string): Promise<Page> {
  const page = await browser.newPage({ locale: 'en-US', viewport: { width: 375, height: 800 } })
  await page.goto(`${url}/${hash}`)
  return page
}

const column = (page: Page, name: string) => page.locator(`td[data-label="${name}"]`).allTextContents()
const expectColumn = (page: Page, name: string, expected: readonly string[]) =>
  eventually(
    `the ${name} column matches`,
    async () => (expect(await column(page, name)).toEqual(expected), true),
  )
const crowdOn = async (page: Page) => (await column(page, 'User')).filter((userId) => CROWD.includes(userId))
const pageWidth = (page: Page) => page.evaluate('document.documentElement.scrollWidth')

describe('the Sessions page', () => {
  it('[CON-53] pages through the sessions of all regions, and restores a page from its URL', async () => {
    const page = await open('#sessions')
    await page.getByText('Page 1').waitFor()
    const firstPage = await column(page, 'User')
    expect(firstPage).toHaveLength(50)
    const firstCrowd = await crowdOn(page)
    const starts = (await column(page, 'Started')).map((text) => Date.parse(text))
    expect(Date.now() - (starts[0] ?? 0)).toBeLessThan(3_600_000)
    expect(starts).toEqual(starts.toSorted((a, b) => b - a))
    await page.getByRole('link', { name: 'Next' }).click()
    await page.reload()
    await page.getByText('Page 2').waitFor()
    expect([...firstCrowd, ...(await crowdOn(page))].sort()).toEqual(CROWD.toSorted())
    expect(await page.getByRole('link', { name: 'Next' }).count()).toBe(0)
    await page.getByRole('link', { name: 'Previous' }).click()
    await expectColumn(page, 'User', firstPage)
    await page.close()
  })

  it('[CON-53] filters by region, user, status and session ID', async () => {
    const userId = 'ann/50% ?&#'
    const endedId = await start(userId, 'eu')
    await send('POST', 'exit', { session_id: endedId })
    await start(userId, 'us')
    const page = await open('#sessions')
    await page.getByRole('combobox', { name: 'Region' }).selectOption('us')
    await eventually('only us is listed', async () => (await crowdOn(page)).length === 20)
    expect(new Set(await column(page, 'Region'))).toEqual(new Set(['us']))
    expect(page.url()).toContain('#sessions?region=us')

    await page.getByRole('searchbox').fill(userId)
    await page.keyboard.press('Enter')
    await expectColumn(page, 'Status', ['active', 'ended'])
    await page.getByRole('combobox', { name: 'Status' }).selectOption('ended')
    await page.reload()
    await expectColumn(page, 'Region', ['eu'])
    expect(await pageWidth(page)).toBeLessThanOrEqual(375)

    await page.goto(`${url}/#sessions?user=nobody`)
    await page.getByText('No sessions found.').waitFor()
    await page.getByRole('searchbox').fill(endedId)
    await page.keyboard.press('Enter')
    await page.getByRole('link', { name: userId }).click()
    await page.getByRole('heading', { name: userId }).waitFor()
    await page.close()
  })
})

describe('a player’s page', () => {
  it('[CON-54] shows the sessions, relocations, score, ticket and match', async () => {
    const endedId = await start('bob', 'eu')
    await send('POST', `sessions/${endedId}/relocate`, { region: 'us' })
    await send('POST', 'exit', { session_id: endedId })
    await start('bob', 'eu')
    await send('PUT', 'players/bob', { score: -1_500, metadata: { team: 'red' } })
    await send('PUT', 'players/bob/ticket', { queue: 'duel' })
    const page = await open('#players/bob')
    const ticketRequest = await page.waitForRequest(/\/ticket/)
    expect(ticketRequest.url()).toContain('keep_alive=false')
    await page.getByText('In queue duel').waitFor()
    await page.getByText('-1,500').waitFor()
    await page.getByText('"team": "red"').waitFor()
    await expectColumn(page, 'Status', ['active', 'ended'])
    await page.getByRole('link', { name: endedId.slice(-8) }).click()
    await page.getByText('relocated from eu to us').waitFor()

    await send('PUT', 'players/cat/ticket', { queue: 'duel' })
    await eventually('the players are matched', async () => {
      await send('GET', 'players/cat/ticket')
      return (await send('GET', 'players/bob/ticket')).match
    })
    await page.getByRole('heading', { name: 'Current match' }).waitFor()
    expect(await pageWidth(page)).toBeLessThanOrEqual(375)
    await page.getByRole('link', { name: 'cat', exact: true }).click()
    await page.getByText('This player has no sessions.').waitFor()
    await page.getByText('In a match duel').waitFor()
    await page.close()
  })
})

describe('the leaderboard', () => {
  it('[CON-55] shows exact 64-bit scores and shared ranks, and links to the players', async () => {
    const page = await open('#leaderboard')
    await send('PUT', 'players/dan', '{"score":9223372036854775807}')
    for (const userId of ['eve', 'fay']) await send('PUT', `players/${userId}`, { score: 1_000 })
    await page.getByRole('row', { name: /^1 dan 9,223,372,036,854,775,807/ }).waitFor()
    await page.getByRole('row', { name: /^2 eve 1,000/ }).waitFor()
    await page.getByRole('row', { name: /^2 fay 1,000/ }).waitFor()
    expect(await pageWidth(page)).toBeLessThanOrEqual(375)
    await page.getByRole('link', { name: 'dan' }).click()
    await page.getByRole('definition').getByText('9,223,372,036,854,775,807').waitFor()
    await page.close()
  })
})

describe('the Regions page', () => {
  it('[CON-9] keeps its actions on screen at 375 px', async () => {
    const page = await open('#regions')
    await page.getByRole('heading', { name: 'The next player goes to' }).waitFor()
    const box = await page.getByRole('button', { name: 'Drain us' }).boundingBox()
    expect(box && box.x + box.width).toBeLessThanOrEqual(375)
    await page.close()
  })
})
