// The console's Matches page on a loopback server without authentication, as under `npm start`.
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { afterAll, beforeAll, expect, it } from '@jest/globals'
import type { Browser, Page } from 'playwright-core'
import { eventually } from '../e2e/gamemesh-process.ts'
import { MatchCluster } from '../support/match-cluster.ts'
import { openBrowser } from './browser.ts'

const cluster = new MatchCluster({ MATCH_WEBHOOK_SECRET: Buffer.alloc(32, 7).toString('base64') })
/** Fails the first epoch of every match. */
const allocator = createServer((request, response) => {
  response.statusCode = String(request.headers['webhook-id']).endsWith('_1') ? 500 : 200
  response.setHeader('content-type', 'application/json').end('{"server":{}}')
})
let browser: Browser
let url: string

beforeAll(async () => {
  await once(allocator.listen(0, '127.0.0.1'), 'listening')
  const allocatorUrl = `http://127.0.0.1:${(allocator.address() as AddressInfo).port}`
  const queues = {
    arena: { teams: 2, team_size: 1, allocator: allocatorUrl, allocator_timeout_seconds: 10 },
    blitz: { teams: 2, team_size: 1, timeout_seconds: 1 },
  }
  ;[browser, { url }] = await Promise.all([openBrowser(), cluster.addServer({}, queues)])
})

afterAll(async () => {
  await browser.close()
  await cluster[Symbol.asyncDispose]()
  allocator.close()
})

const send = (method: string, path: string, body: object) =>
  fetch(`${url}/game/${path}`, {
    method,
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(body),
  })

/** Waits for a table row. Meanwhile, it polls the tickets of `userIds`, which keeps them in the queue. */
function waitForRow(page: Page, name: RegExp, ...userIds: string[]) {
  return eventually(`the page has the row ${name}`, async () => {
    for (const userId of userIds) await (await fetch(`${url}/game/players/${userId}/ticket`)).text()
    return (await page.getByRole('row', { name }).count()) > 0 || undefined
  })
}

it("[MATCH-80] shows each queue's matcher, size, waits and timeouts, and a match's teams and epochs", async () => {
  const page = await browser.newPage({ locale: 'en-US', viewport: { width: 375, height: 800 } })
  await page.goto(url)
  await page.getByRole('link', { name: 'Matches' }).click()
  await page.getByText('No matches have started yet.').waitFor()
  await send('PUT', 'players/ann/ticket', { queue: 'arena' })
  await send('PUT', 'players/cat/ticket', { queue: 'blitz' })
  await waitForRow(page, /^arena 1 [\d.]+ m?s 0 - - 0 0 game server main \(127\.0\.0\.1:\d+\)$/, 'ann', 'cat')
  await send('PUT', 'players/bob/ticket', { queue: 'arena' })
  await waitForRow(page, /^arena 0 - 2 [\d.]+ m?s [\d.]+ m?s 0 0 /, 'ann', 'bob', 'cat')
  await waitForRow(page, /^blitz 0 - 0 - - 1 0 shared state/, 'cat')

  await page
    .getByRole('row', { name: /arena running main 2/ })
    .getByRole('link')
    .click()
  await waitForRow(page, /^1 main .* allocation failed$/)
  await waitForRow(page, /^2 main .* allocated$/)
  await send('POST', `matches/${await page.getByLabel('Match ID').inputValue()}/leave`, { user_id: 'bob' })
  await page.getByText('bob (left)').waitFor()
  expect(await page.getByRole('term').allTextContents()).toEqual(['Team 1', 'Team 2'])
  await page.getByRole('link', { name: 'ann', exact: true }).waitFor()
  expect(await page.evaluate('document.documentElement.scrollWidth')).toBeLessThanOrEqual(375)

  const unknownId = crypto.randomUUID()
  await page.getByLabel('Match ID').fill(` ${unknownId} `)
  await page.keyboard.press('Enter')
  await page.locator('p.bad', { hasText: unknownId }).waitFor()
  await page.close()
})
