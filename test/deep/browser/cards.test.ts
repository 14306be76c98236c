import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, afterEach, beforeAll, expect, it } from '@jest/globals'
import type { Browser, Page } from 'playwright-core'
import { displayName } from '../../../examples/cards/names.ts'
import { expectAccessible } from '#support/browser/accessibility.ts'
import { openBrowser } from '#support/browser/browser.ts'
import {
  click,
  LATECOMER,
  openAs,
  PHONE,
  SLEEPER,
  status,
  WINNER,
  writeCardsQueue,
} from '#support/browser/cards-table.ts'
import { takeScreenshots } from '#support/browser/screenshots.ts'
import { callApi } from '#support/call-api.ts'
import { ProcessCluster } from '#support/cluster.ts'
import { eventually } from '#support/eventually.ts'
import type { ServerProcess } from '#support/server-process.ts'

const CARD = /\w+ of (?:spades|hearts|clubs|diamonds)/g

const folder = mkdtempSync(join(tmpdir(), 'gamemesh-cards-'))
const cluster = new ProcessCluster({ MATCH_QUEUES: writeCardsQueue(folder) })
let main: ServerProcess
let eu: ServerProcess
let browser: Browser

beforeAll(async () => {
  ;[{ main, eu }, browser] = await Promise.all([cluster.addLocalServers(), openBrowser()])
})

afterEach(async () => {
  for (const context of browser.contexts()) await context.close()
})

afterAll(async () => {
  await browser.close()
  await cluster.close()
  rmSync(folder, { recursive: true })
})

const newPage = () => browser.newPage({ ...PHONE, reducedMotion: 'reduce' })
const open = async (name: string, url: string) => openAs(await newPage(), name, url)

/** Returns a function that lists the cards that have flown across the page since this call. */
async function recordFlights(page: Page, reducedMotion: 'reduce' | 'no-preference') {
  await page.emulateMedia({ reducedMotion })
  await page.evaluate(`{
    // The page skips a late animation. With its clock stopped, none is late on a busy machine.
    const nowMs = performance.now()
    performance.now = () => nowMs

    window.flights = []
    new MutationObserver((records) => {
      for (const card of records.flatMap(({ addedNodes }) => [...addedNodes])) flights.push(card.ariaLabel ?? 'back')
    }).observe(document.getElementById('flights'), { childList: true })
  }`)
  return () => page.evaluate<string[]>('flights')
}

/**
 * Records whether the countdown is visible with each connection label, because a reconnect can be too short to poll.
 */
async function recordCountdown(page: Page) {
  await page.evaluate(`{
    const label = document.getElementById('connection')
    window.showsCountdown = {}
    new MutationObserver(() => {
      showsCountdown[label.textContent] = document.getElementById('timer').checkVisibility({ visibilityProperty: true })
    }).observe(label, { childList: true })
  }`)
  return () => page.evaluate<Record<string, boolean>>('showsCountdown')
}

interface Screen {
  readonly status: string
  readonly hand: string[]
  readonly top: string
  /** Changes with every move. */
  readonly counts: string
}

const readScreen = (page: Page) =>
  page.evaluate<Screen>(`({
    status: document.getElementById('status').textContent,
    hand: [...document.querySelectorAll('#hand button')].map((card) => card.ariaLabel),
    top: document.querySelector('#pile span')?.ariaLabel.replace('Top card: ', ''),
    counts: [...document.querySelectorAll('[data-cards]')].map((seat) => seat.textContent).join(),
  })`)

/** Records every response body and WebSocket frame that the page receives. */
function record(page: Page) {
  const bodies: Promise<string>[] = []
  const frames: string[] = []
  // A redirect, a preflight or an aborted request has no body.
  page.on('response', (response) => bodies.push(response.text().catch(() => '')))
  page.on('websocket', (socket) => socket.on('framereceived', ({ payload }) => frames.push(String(payload))))
  const cardsIn = (texts: string[]) => new Set(texts.join('\n').match(CARD))
  return async () => ({ http: cardsIn(await Promise.all(bodies)), socket: cardsIn(frames) })
}

/** Waits until the pages show the same table, and it is the turn of one of them or the game is over. */
function settle(pages: Page[], previous?: Screen[]): Promise<Screen[]> {
  return eventually('all players see the same table', async () => {
    const screens = await Promise.all(pages.map(readScreen))
    const total = ({ hand, counts }: Screen) => counts.split(',').reduce((sum, n) => sum + +n, hand.length)
    const tables = new Set(screens.map((screen) => `${screen.top} ${total(screen)}`))
    const isReady = screens.some((screen) => /^Your turn|^You win/.test(screen.status))
    const isNew = JSON.stringify(screens) !== JSON.stringify(previous)
    return tables.size === 1 && isReady && isNew ? screens : undefined
  })
}

async function playCardOrDraw(page: Page): Promise<void> {
  const card = page.locator('#hand button:enabled').first()
  if ((await card.count()) === 0) return click(page, 'Draw')
  const isEight = (await card.getAttribute('data-rank')) === '8'
  // The next card covers the rest of this one.
  await card.click({ position: { x: 15, y: 15 } })
  if (isEight) await page.getByRole('dialog').getByRole('button', { name: 'Hearts' }).click()
}

it('[GAME-3, GAME-4, GAME-1825] four browsers finish a game despite a killed region, a frozen page, timeouts and a replacement, and no hand leaks', async () => {
  const ann = await newPage()
  const received = record(ann)
  await openAs(ann, 'Ann', `${main.url}/cards?region=eu`)
  await ann.getByRole('link', { name: 'Play with friends' }).click()
  await status(ann, 'Invite your friends')
  const invite = (await ann.locator('#code').getAttribute('href')) ?? ''
  const joinAs = async (name: string) => {
    const page = await open(name, invite)
    await ann.getByRole('listitem').getByText(name).waitFor()
    return page
  }
  const [bob, cat, dee] = [await joinAs('Bob'), await joinAs('Cat'), await joinAs(SLEEPER)]
  await bob.reload()
  await status(bob, 'Waiting for Ann')
  await expectAccessible(ann)
  await click(ann, 'Start the game')

  const pages = [ann, bob, cat]
  const played = new Set<string>()
  let screens = await settle(pages)
  /** Checks all that Ann has received so far. A card that was played is public, even if a reshuffle deals it again. */
  const expectNoLeak = async () => {
    const own = screens[0]?.hand ?? []
    for (const { top } of screens) played.add(top)
    const { http, socket } = await received()
    expect([...http.union(socket).difference(played).difference(new Set(own))]).toEqual([])
  }
  const takeTurn = async (act: (page: Page) => Promise<void>) => {
    await expectNoLeak()
    await act(pages[screens.findIndex((screen) => screen.status === 'Your turn')] as Page)
    screens = await settle(pages, screens)
  }
  // Nobody can win by drawing, so the game lasts until Dee has missed three turns.
  const drawRound = async () => {
    for (const _ of pages) await takeTurn((page) => click(page, 'Draw'))
  }

  await drawRound()
  await status(ann, 'Dee ran out of time.')
  await cat.reload()
  expect(await settle(pages)).toEqual(screens)
  for (const page of pages) await page.getByText('Region: eu').waitFor()
  // Pausing the debugger freezes Cat's page, as a browser does with a tab in the background.
  const debug = await cat.context().newCDPSession(cat)
  await debug.send('Debugger.enable')
  await debug.send('Debugger.pause')
  const showsCountdown = await recordCountdown(ann)
  await eu.kill()
  await ann.getByText('Region: us').waitFor()
  await ann.locator('#timer').waitFor()
  expect(await showsCountdown()).toMatchObject({ 'Reconnecting…': false })
  await debug.send('Debugger.resume')
  await drawRound()
  for (const page of [...pages, dee]) await page.getByText('Region: us').waitFor()
  await eventually('Dee has drawn twice', async () => (await readScreen(dee)).hand.length === 7)
  const { hand: abandoned } = await readScreen(dee)
  await drawRound()
  await status(dee, 'You missed too many turns.')
  await ann.getByText('Open seat').waitFor()

  pages.push(await joinAs('Eve'))
  screens = await settle(pages)
  expect(screens[3]?.hand).toEqual(expect.arrayContaining(abandoned))
  await expectAccessible(ann)
  while (screens.some((screen) => screen.status === 'Your turn')) await takeTurn(playCardOrDraw)

  const winner = ['Ann', 'Bob', 'Cat', 'Eve'][screens.findIndex(({ hand }) => hand.length === 0)]
  for (const page of pages) await status(page, new RegExp(`You win!|${winner} wins`))
  const result = await readScreen(ann)
  await expectNoLeak()
  await ann.reload()
  await status(ann, result.status)
  expect(await readScreen(ann)).toEqual(result)
  await expectNoLeak()
  await expectAccessible(ann)
  // An empty recording would pass too, so check that both channels have cards.
  for (const cards of Object.values(await received())) expect(cards.size).toBeGreaterThan(5)
})

it('[GAME-3] quick play fills the seat of a player who left, and a wrong code is explained', async () => {
  const url = `${main.url}/cards?region=us`
  const ivy = await open('Ivy', `${url}#0000-0000`)
  await status(ivy, 'No lobby has this code.')
  await ivy.getByRole('link', { name: 'Quick play' }).click()
  await status(ivy, 'Looking for players')
  await ivy.reload()
  await status(ivy, 'Looking for players')

  const fay = await open('Fay', ivy.url())
  const screens = await settle([ivy, fay])
  const [mover, leaver] = screens[0]?.status === 'Your turn' ? [ivy, fay] : [fay, ivy]
  const { hand } = await readScreen(leaver)
  const gus = await open('Gus', url)
  await click(leaver, 'Leave')
  await status(leaver, 'You left the game.')
  await gus.getByRole('link', { name: 'Quick play' }).click()
  await status(gus, '’s turn')
  await status(mover, 'Your turn')
  expect((await readScreen(gus)).hand).toEqual(hand)
})

it('[GAME-902] shows the computer that plays for a player who left', async () => {
  const host = await open('Oli', `${main.url}/cards?region=us#new`)
  await status(host, 'Invite your friends')
  const friend = await open('Pam', host.url())
  await click(host, 'Start the game')
  await status(friend, 'Oli’s turn')

  await click(host, 'Leave')

  await status(friend, /Computer 1 (played|drew)/)
  await friend.getByRole('listitem').filter({ hasText: 'Computer 1' }).getByText('Open seat').waitFor()
  await expectAccessible(friend)
})

it('[GAME-2661] says why a game ended while the tab showed another page', async () => {
  const host = await open('Ray', `${main.url}/cards?region=us#new`)
  await status(host, 'Invite your friends')
  const sleeper = await open(SLEEPER, host.url())
  await click(host, 'Start the game')
  await status(sleeper, 'Ray’s turn')

  await sleeper.goto(`${main.url}/health`)
  for (const cards of [6, 7]) {
    await click(host, 'Draw')
    await host.getByRole('img', { name: `Cards: ${cards}` }).waitFor()
  }
  await click(host, 'Draw')
  await host.getByText('Open seat').waitFor()

  await sleeper.goBack()
  await status(sleeper, 'You missed too many turns.')
  await sleeper.reload()
  await status(sleeper, 'You missed too many turns.')
  await takeScreenshots([sleeper], 'cards-missed')
})

it('[GAME-2661] says that an operator ended the game', async () => {
  const token = await cluster.operatorToken()
  const host = await open('Oda', `${main.url}/cards?region=us#new`)
  await status(host, 'Invite your friends')
  await status(await open('Pia', host.url()), 'Waiting for Oda')
  const startRequest = host.waitForRequest('**/matches/*/start')
  await click(host, 'Start the game')
  await status(host, 'Your turn')

  const endPath = new URL('end', (await startRequest).url()).pathname
  expect(await callApi(main, `POST ${endPath}`, {}, token)).toMatchObject({ status: 200 })

  await status(host, 'An operator ended the game.')
})

it('[GAME-3240] says who won when time ran out', async () => {
  const host = await open('Una', `${main.url}/cards?region=us#new`)
  await status(host, 'Invite your friends')
  const guest = await open(LATECOMER, host.url())
  await click(host, 'Start the game')
  await click(host, 'Draw')

  await status(guest, 'You win!')
  await status(host, `${LATECOMER} wins`)
  await status(host, 'Time ran out, so the fewest cards win.')
})

it('[GAME-487] shows who is away, and lets the next player start if the host is', async () => {
  const hal = await open('Hal', `${main.url}/cards?region=us#new`)
  await status(hal, 'Invite your friends')
  const invite = hal.url()
  const joy = await open('Joy', invite)
  await status(joy, 'Waiting for Hal')
  await status(await open('Kim', invite), 'Waiting for Hal')
  const awayIn = (name: string) =>
    joy.getByRole('list', { name }).getByRole('listitem').filter({ hasText: 'Away' })

  await hal.close()
  await awayIn('Players').filter({ hasText: 'Hal' }).waitFor()
  await click(joy, 'Start the game')
  await awayIn('Opponents').filter({ hasText: 'Hal' }).waitFor()
  expect(await awayIn('Opponents').count()).toBe(1)
  await expectAccessible(joy)

  await open('Hal', invite)
  await awayIn('Opponents').waitFor({ state: 'detached' })
})

it('[GAME-842, GAME-863] shows a name with HTML as text, keeps it through a withdrawn and an accepted rematch, and animates the cards', async () => {
  const name = '<img src=x><b>Zoë'
  const host = await open(WINNER, `${main.url}/cards?region=us`)
  await host.getByLabel('Your name').fill(name)
  await host.getByRole('link', { name: 'Play with friends' }).click()
  await status(host, 'Invite your friends')

  const friend = await open('Ned', host.url())
  await status(friend, `Waiting for ${name}`)
  await friend.getByRole('listitem').getByText(name).waitFor()
  await friend.getByLabel('Your name').fill('Edward')
  await friend.keyboard.press('Enter')
  await host.getByRole('listitem').getByText('Edward').waitFor()

  await click(host, 'Start the game')
  await status(host, 'Your turn')
  const reducedFlights = await recordFlights(friend, 'reduce')
  await playCardOrDraw(host)
  await status(friend, `${name} wins`)
  expect(await reducedFlights()).toEqual([])

  await click(friend, 'Rematch')
  await status(host, 'Edward wants a rematch.')
  await friend.reload()
  await status(friend, 'Waiting for a rematch')
  await expectAccessible(friend)
  await click(friend, 'Cancel')
  await status(friend, `${name} wins`)
  await host.getByText('wants a rematch').waitFor({ state: 'detached' })

  await click(host, 'Rematch')
  await status(friend, `${name} wants a rematch.`)
  await click(friend, 'Rematch')
  for (const page of [host, friend]) await status(page, /turn$/)
  await host.getByRole('list', { name: 'Opponents' }).getByText('Edward').waitFor()
  await friend.getByRole('list', { name: 'Opponents' }).getByText(name).waitFor()
  expect(await friend.locator('img').count()).toBe(0)

  const hostFlights = await recordFlights(host, 'no-preference')
  const friendFlights = await recordFlights(friend, 'no-preference')
  const [hostBefore, friendBefore] = [await readScreen(host), await readScreen(friend)]
  for (const page of [host, friend]) await click(page, 'Draw')
  await status(host, 'Edward drew a card.')
  await status(friend, 'You drew a card.')
  const hostCard = (await readScreen(host)).hand.find((card) => !hostBefore.hand.includes(card))
  const friendCard = (await readScreen(friend)).hand.find((card) => !friendBefore.hand.includes(card))

  await host.getByRole('button', { name: '8 of hearts' }).click({ position: { x: 15, y: 15 } })
  await host.getByRole('dialog').getByRole('button', { name: 'Spades' }).click()
  for (const page of [host, friend]) await status(page, 'played the 8 of hearts.')
  expect(await hostFlights()).toEqual([hostCard, 'back', '8 of hearts'])
  expect(await friendFlights()).toEqual(['back', friendCard, '8 of hearts'])
})

async function expectCovered(page: Page, text: string | RegExp): Promise<void> {
  await status(page, text)
  expect(await page.locator('#hand *, #flights *').count()).toBe(0)
}

/** A running game reports a save error from a timer, so the stopped clock has to advance. */
async function expectStopped(page: Page, reason: string): Promise<void> {
  await eventually('the game has stopped', async () => {
    await page.clock.runFor(1)
    return (await readScreen(page)).status === 'The game has stopped'
  })
  await expectCovered(page, reason)
}

async function uncover(page: Page): Promise<string[]> {
  await page.getByRole('button', { name: /^Show Player/ }).click()
  await status(page, 'Your turn')
  return (await readScreen(page)).hand
}

/** Stops the clock, so that no turn times out on a busy machine, and fixes the secret that deals the cards. */
async function newDevice() {
  const device = await browser.newContext({ ...PHONE, reducedMotion: 'reduce' })
  await device.clock.install({ time: 0 })
  await device.clock.pauseAt(3_600_000)
  await device.addInitScript('let calls = 0; crypto.getRandomValues = (bytes) => bytes.fill(++calls)')
  return device
}

it('[GAME-1875] pass and play covers the hands after a move, a reload and a timeout, and finishes offline', async () => {
  const device = await newDevice()
  const page = await device.newPage()
  const urls: string[] = []
  page.on('request', (request) => urls.push(request.url()))
  await page.goto(`${main.url}/cards?region=us`)
  expect(urls.join()).not.toContain('pass-and-play')
  await page.getByRole('link', { name: '3 players' }).click()
  await expectCovered(page, 'Pass to Player 1')
  expect(urls.join()).toContain('pass-and-play')

  const firstHand = await uncover(page)
  await page.emulateMedia({ reducedMotion: 'no-preference' })
  await click(page, 'Draw')
  await page.locator('#flights [data-rank]').waitFor()
  await status(page, 'Your turn')
  await device.clock.runFor(1_000)
  await expectCovered(page, 'Pass to Player 2')
  // The second click of a double-click on a card lands on this button.
  await page.locator('#continue').hover()
  await page.mouse.down({ clickCount: 2 })
  await page.mouse.up({ clickCount: 2 })
  expect((await readScreen(page)).hand).toEqual([])
  await device.clock.fastForward(21_000)
  await expectCovered(page, 'Player 2 ran out of time.')

  await page.emulateMedia({ reducedMotion: 'reduce' })
  const thirdHand = await uncover(page)
  expect(thirdHand.filter((card) => firstHand.includes(card))).toEqual([])
  await page.reload()
  await expectCovered(page, 'Pass to Player 3')
  await device.setOffline(true)
  expect(await uncover(page)).toEqual(thirdHand)
  await device.clock.fastForward(21_000)
  await expectCovered(page, 'Pass to Player 1')

  while (!(await readScreen(page)).status.endsWith('wins')) {
    // The rate limit on moves needs time to pass.
    await device.clock.fastForward(1_000)
    await uncover(page)
    await playCardOrDraw(page)
    await expectCovered(page, /^Pass to|wins$/)
  }
  await click(page, 'Play again')
  expect(await uncover(page)).toHaveLength(5)

  // Everyone walks away, so computers take the seats one by one, and the game waits for the last player.
  for (let turn = 0; turn < 12; turn++) await device.clock.fastForward(21_000)
  await expectCovered(page, 'Pass to Player 3')
  await device.setOffline(false)
  await page.reload()
  await expectCovered(page, 'Pass to Player 3')
  await uncover(page)
  expect(await page.getByText('Open seat').count()).toBe(2)
})

it('[GAME-1876] pass and play offers a way on from a damaged save, another tab and full storage', async () => {
  const device = await newDevice()
  const [page, otherTab] = [await device.newPage(), await device.newPage()]
  await page.goto(`${main.url}/health`)
  await page.evaluate("localStorage['gamemesh-save:cards-2'] = '{'")
  await page.goto(`${main.url}/cards?players=2`)
  await expectCovered(page, 'The saved game is damaged')
  await click(page, 'Start a new game')
  await uncover(page)

  await otherTab.goto(page.url())
  await uncover(otherTab)
  await click(otherTab, 'Draw')
  await expectStopped(page, 'opened in another tab')
  await otherTab.close()
  await click(page, 'Continue here')
  await expectCovered(page, 'Pass to Player 2')

  await uncover(page)
  await page.evaluate(
    "void (Storage.prototype.setItem = () => { throw new DOMException('', 'QuotaExceededError') })",
  )
  await click(page, 'Draw')
  await expectStopped(page, 'the storage is full')
  await click(page, 'Start a game without saving')
  await uncover(page)
  await click(page, 'Draw')
  await expectCovered(page, 'Pass to Player 2')
  await device.clock.resume()
  await expectAccessible(page)
})

it.each([
  [null, 'Ann'],
  [{ name: { length: 1 } }, 'Ann'],
  [{ name: ' \n' }, 'Ann'],
  [{ name: 'Eve\u202E' }, 'Eve'],
  [{ name: 'W'.repeat(200) }, 'W'.repeat(20)],
])('[GAME-842] shows a usable name for hostile profile %#', (profile, expected) => {
  expect(displayName('Ann', [{ userId: 'Ann', team: 0, ready: true, profile }])).toBe(expected)
})
