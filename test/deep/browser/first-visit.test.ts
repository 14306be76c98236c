// Follows the README's demonstration on the cluster of `npm start`, with the card game's real queue.
import { mkdtempDisposableSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it } from '@jest/globals'
import type { Page } from 'playwright-core'
import { expectAccessible } from '#support/browser/accessibility.ts'
import { openBrowser } from '#support/browser/browser.ts'
import { click, openAs, PHONE, SLEEPER, status, writeCardsQueue } from '#support/browser/cards-table.ts'
import { takeScreenshots } from '#support/browser/screenshots.ts'
import { startCluster } from '#support/e2e/live-server.ts'

const readHand = (game: Page) =>
  game.locator('#hand button').evaluateAll((cards) => cards.map((card) => card.ariaLabel))

it('[GAME-2184, GAME-2185, GAME-2186, CON-2182, CON-2183] one visitor plays the computer, kills the region that the game names, and plays on', async () => {
  await using cleanup = new AsyncDisposableStack()
  const folder = cleanup.use(mkdtempDisposableSync(join(tmpdir(), 'gamemesh-first-visit-')))
  const MATCH_QUEUES = writeCardsQueue(folder.path, {})
  const { url } = cleanup.adopt(await startCluster({ MATCH_QUEUES }), (cluster) => cluster.close())
  const browser = cleanup.use(await openBrowser())
  const context = await browser.newContext({ locale: 'en-US', reducedMotion: 'reduce' })
  const failedRequests: string[] = []
  context.on('response', (response) => response.status() >= 400 && failedRequests.push(response.url()))

  const overview = await context.newPage()
  const headline = overview.getByRole('heading', { level: 1 })
  const openGame = async () => {
    const [game] = await Promise.all([
      context.waitForEvent('page'),
      overview.getByRole('link', { name: 'Play cards' }).click(),
    ])
    await game.getByRole('link', { name: 'Quick play' }).click()
    return game
  }

  // On a busy machine, the search could end before the test has read its message.
  const searchMayStart = Promise.withResolvers<void>()
  await context.route('**/ticket', async (route) => {
    if (route.request().method() === 'PUT') await searchMayStart.promise
    await route.continue()
  })

  await overview.goto(url)
  const game = await openGame()
  await status(game, 'you play the computer')
  await takeScreenshots([game], 'first-visit-searching')
  searchMayStart.resolve()

  await game.getByRole('list', { name: 'Opponents' }).getByText('Computer').waitFor()
  const [region = ''] = /eu|us/.exec(await game.getByText(/^Region: /).innerText()) ?? []
  const otherRegion = region === 'eu' ? 'us' : 'eu'
  await game.getByText(`kill region ${region} in the console`).waitFor()
  await headline.getByText(`1 player online: 1 in ${region}.`).waitFor()
  expect(failedRequests).toEqual([])
  const hand = await readHand(game)
  await takeScreenshots([game, overview], 'first-visit-playing')

  await game.evaluate(`{
    const notice = document.getElementById('notice')
    window.notices = []
    new MutationObserver(() => notices.push(notice.textContent)).observe(notice, { childList: true })
  }`)
  await click(overview, `Kill region ${region} (1 player)`)

  await game.getByText(`Region ${region} failed. Your game continues in region ${otherRegion}.`).waitFor()
  expect(await game.evaluate('notices[0]')).toContain(`The connection to region ${region} was interrupted.`)
  expect(await readHand(game)).toEqual(expect.arrayContaining(hand))
  await headline
    .getByText(`${region} is unavailable. 1 player relocated to region ${otherRegion}.`, { exact: true })
    .waitFor()
  expect(await headline.getAttribute('class')).toBe('good')
  await overview.getByText(`${region} was killed with 1 player online`).waitFor()
  await takeScreenshots([game, overview], 'first-visit-failover')

  await click(game, 'Draw')
  await status(game, /Computer (played|drew)/)

  const secondTab = await openGame()
  await status(game, 'joined the game')
  await secondTab.getByRole('list', { name: 'Opponents' }).getByRole('listitem').waitFor()
  expect(await secondTab.getByText('Computer').count()).toBe(0)
  await expectAccessible(game)
  await expectAccessible(overview)
})

it('[GAME-2660, GAME-2661] the computer waits while a visitor reads the console, and an early end has a reason', async () => {
  await using cleanup = new AsyncDisposableStack()
  const folder = cleanup.use(mkdtempDisposableSync(join(tmpdir(), 'gamemesh-first-visit-')))
  const MATCH_QUEUES = writeCardsQueue(folder.path, {})
  const cluster = cleanup.adopt(await startCluster({ MATCH_QUEUES }), (started) => started.close())
  const browser = cleanup.use(await openBrowser())
  const game = await browser.newPage({ ...PHONE, locale: 'en-US', reducedMotion: 'reduce' })

  // Any time limit on this player's turns expires at once, so the test does not have to wait for one.
  await openAs(game, SLEEPER, `${cluster.url}/cards?region=eu#quick`)
  await status(game, /Your turn|wins/)
  const hand = await readHand(game)

  await game.goto(cluster.url)
  await click(game, 'Kill region eu (0 players)')
  await game.getByRole('heading', { level: 1 }).getByText('eu is unavailable').waitFor()
  await game.goBack()

  await status(game, /Your turn|wins/)
  expect(await game.locator('#status').innerText()).toBe('Your turn')
  expect(await readHand(game)).toEqual(hand)
  await game.locator('#timer').waitFor({ state: 'hidden' })
  await click(game, 'Draw')
  await status(game, /Computer (played|drew)/)
  await takeScreenshots([game], 'first-visit-returned')

  await click(game, 'Leave')
  await status(game, 'You left the game.')
  await game.reload()
  await status(game, 'Computer wins')
  await status(game, 'You left the game.')
  await takeScreenshots([game], 'first-visit-left')
})
