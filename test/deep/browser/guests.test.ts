import { once } from 'node:events'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, it } from '@jest/globals'
import express from 'express'
import type { Browser, BrowserContext } from 'playwright-core'
import { openBrowser } from '#support/browser/browser.ts'
import { click, status, writeCardsQueue } from '#support/browser/cards-table.ts'
import { InProcessCluster } from '#support/cluster.ts'
import { ROOT } from '#support/project-files.ts'

const PAGE = `<!doctype html>
<script type="module">
  import { connect, loginAsGuest } from '/client/index.js'
  const url = location.hash.slice(1)
  const guest = await loginAsGuest(url)
  const session = await (await connect(url, { token: guest.token })).start(guest.userId)
  session.on('connection', ({ status }) => status === 'live' && (document.body.textContent = guest.userId))
</script>`

const cleanup = new AsyncDisposableStack()
const cluster = cleanup.use(new InProcessCluster({ PLAYER_KEY: 'a-secret-of-32-characters-or-more' }))
let browser: Browser
let url: string
let gameUrl: string

beforeAll(async () => {
  ;({ url } = await cluster.addServer({ GUESTS: 'true', MATCH_QUEUES: writeCardsQueue(cluster.folder) }))

  const site = express()
    .use('/client', express.static(join(ROOT, 'dist/client')))
    .get('/', (_request, response) => void response.send(PAGE))
    .listen(0, '127.0.0.1')
  cleanup.defer(() => site.close().closeAllConnections())
  await once(site, 'listening')
  gameUrl = `http://127.0.0.1:${(site.address() as AddressInfo).port}/#${url}`

  browser = cleanup.adopt(await openBrowser(), (opened) => opened.close())
})

afterAll(() => cleanup.disposeAsync())

/** Opens a game on another origin in a new tab, and returns the ID of the connected player. */
async function visit(context: BrowserContext): Promise<string> {
  await using page = await context.newPage()
  await page.goto(gameUrl)
  return await page.getByText('guest-').innerText()
}

it('[CLIENT-663] a browser is the same guest on its next visit, and can still play if it blocks storage', async () => {
  await using context = await browser.newContext()
  const userId = await visit(context)
  expect(await visit(context)).toBe(userId)

  await context.addInitScript(`
    for (const name of ['localStorage', 'sessionStorage'])
      Object.defineProperty(window, name, { get() { throw new DOMException('Denied', 'SecurityError') } })`)
  expect(await visit(context)).not.toBe(userId)
})

it('[GAME-665] two tabs play cards as two guests, and a reload keeps the hand', async () => {
  await using context = await browser.newContext({ reducedMotion: 'reduce' })
  const host = await context.newPage()
  await host.goto(`${url}/cards#new`)
  await status(host, 'Invite your friends')

  const [friend] = await Promise.all([context.waitForEvent('page'), host.locator('#code').click()])
  await status(friend, /Waiting for [A-Z][a-z]+ \d\d$/)
  await click(host, 'Start the game')
  await click(host, 'Draw')
  await status(friend, 'Your turn')

  const hand = await friend.locator('#hand').innerHTML()
  await friend.reload()
  await status(friend, 'Your turn')
  expect(await friend.locator('#hand').innerHTML()).toBe(hand)

  await click(friend, 'Draw')
  await status(host, 'Your turn')
})

it('[GAME-665] the card game names the setting that a protected cluster lacks', async () => {
  await using withoutGuests = new InProcessCluster({ PLAYER_KEY: 'a-secret-of-32-characters-or-more' })
  const server = await withoutGuests.addServer()
  await using page = await browser.newPage()
  await page.goto(`${server.url}/cards`)
  await status(page, 'This game needs GUESTS=true')
})
