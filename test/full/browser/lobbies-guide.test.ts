import { randomUUID } from 'node:crypto'
import { globSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { runInNewContext } from 'node:vm'
import { afterAll, afterEach, beforeAll, expect, it } from '@jest/globals'
import createError from 'http-errors'
import type { Browser, Page } from 'playwright-core'
import { REMATCH_WAIT_MS } from '#src/backend/matches/lobbies/rematch.ts'
import { openBrowser } from '#support/browser/browser.ts'
import { PHONE } from '#support/browser/cards-table.ts'
import { requireTwoPlayers, shell } from '#support/browser/generated-game.ts'
import {
  expectHostileHostsHarmless,
  joinButtons,
  joinTooLate,
  waitForLobbies,
} from '#support/browser/listed-lobbies.ts'
import { takeScreenshots } from '#support/browser/screenshots.ts'
import { InProcessCluster, type InProcessServer } from '#support/cluster.ts'
import { eventually } from '#support/eventually.ts'
import { followLobbiesGuide } from '#support/guide-project.ts'
import { readProjectFile, ROOT } from '#support/project-files.ts'

const GUIDE = 'docs/build/lobbies.md'
/** The first move wins, and the match continues if a player leaves. The view fits the guide's table. */
const RULES_FOR_THREE = `
export function reduce(state, { type, userId }, { players }) {
  if (type === 'move') return { state, result: { winner: userId } }
  return { state: {}, turn: players.map((player) => player.userId) }
}
export const view = () => ({ mySeat: 0, playableColumns: [0], board: [[null]] })
`

const cleanup = new AsyncDisposableStack()
const pageErrors: string[] = []
let folder: string
let browser: Browser
let servers: Record<'eu' | 'us', InProcessServer>

function createCluster(queues = 'queues.json'): InProcessCluster {
  return new InProcessCluster({
    MATCH_QUEUES: join(folder, queues),
    GAME_DIR: join(folder, 'dist'),
    PLAYER_KEY: randomUUID(),
    GUESTS: 'true',
  })
}

beforeAll(async () => {
  folder = cleanup.use(followLobbiesGuide()).folder
  for (const path of globSync(join(folder, '{rules.test.ts,src/*.ts}'))) rmSync(path)
  requireTwoPlayers(folder)
  await shell('node node_modules/vite/bin/vite.js build', folder)
  servers = await cleanup.use(createCluster()).addLocalServers()

  browser = cleanup.use(await openBrowser())
  browser.on('context', (context) => {
    context.on('weberror', (event) => pageErrors.push(event.error().message))
  })
})

afterEach(async () => {
  for (const context of browser.contexts()) await context.close()
  expect(pageErrors.splice(0)).toEqual([])
})

afterAll(() => cleanup.disposeAsync())

const sees = (page: Page, text: string) => page.getByText(text).waitFor()
const click = (page: Page, name: string) => page.getByRole('button', { name, exact: true }).click()
const players = (page: Page) => page.getByRole('list', { name: 'Players' }).getByRole('listitem')
const input = (page: Page) => page.getByLabel('Message')
/** Returns each message's sender and text, in turn. */
const readChat = (page: Page) => page.getByRole('log').locator('bdi').allTextContents()

/** Both regions are equally near, so the page is kept from reaching the other one. */
async function openMenu(region: 'eu' | 'us', name = 'Eve'): Promise<Page> {
  const page = await browser.newPage(PHONE)
  const other = servers[region === 'eu' ? 'us' : 'eu']
  await page.route(`${other.url}/**`, (route) => route.abort())
  const started = page.waitForResponse('**/game/start')
  await page.goto(`${servers[region].url}/?name=${name}`)
  expect(await (await started).json()).toMatchObject({ region })
  return page
}

/** Also waits until the previous test's lobbies have disappeared. */
async function openEmptyList(name: string): Promise<Page> {
  const page = await openMenu('us', name)
  await sees(page, 'There are no open games.')
  return page
}

async function host(name: string): Promise<Page> {
  const page = await openMenu('eu', name)
  await click(page, 'Host an open game')
  await waitForPlayers(page, 1)
  return page
}

async function waitForPlayers(page: Page, count: number): Promise<void> {
  await eventually(`the page lists ${count} players`, async () => (await players(page).count()) === count)
}

/** Returns a host in eu and Bob in us, who are in one lobby. */
async function meet(hostName = 'Ann'): Promise<[Page, Page]> {
  const bob = await openEmptyList('Bob')
  const ann = await host(hostName)
  await click(bob, 'Join')
  for (const page of [ann, bob]) await waitForPlayers(page, 2)
  return [ann, bob]
}

async function play(ann: Page, bob: Page): Promise<void> {
  await Promise.all([sees(ann, 'turn'), sees(bob, 'turn')])
  const [winner, loser] = (await ann.getByText('Your turn').isVisible()) ? [ann, bob] : [bob, ann]
  for (let round = 0; round < 3; round++) {
    await click(winner, 'Column 1')
    await click(loser, 'Column 2')
  }
  await click(winner, 'Column 1')
  await sees(winner, 'You win!')
  await sees(loser, 'You lose.')
}

async function say(page: Page, text: string): Promise<void> {
  await input(page).fill(text)
  await input(page).press('Enter')
}

/** Sends a message, and waits until every page shows it. */
async function tell(sender: Page, text: string, ...others: Page[]): Promise<void> {
  await say(sender, text)
  for (const page of [sender, ...others]) await page.getByRole('log').getByText(text).waitFor()
}

it('[DOC-3120] a visitor in us plays a host in eu, and the lobby of a closed tab disappears', async () => {
  const bob = await openEmptyList('Bob')
  const [ann, cy] = [await host('Ann'), await host('Cy')]
  await waitForLobbies(bob, 2)
  expect(await bob.locator('bdi').allInnerTexts()).toEqual(['Ann', 'Cy'])

  await cy.close()
  await waitForLobbies(bob, 1)
  expect(await bob.locator('bdi').innerText()).toBe('Ann')

  await click(bob, 'Join')
  await waitForPlayers(ann, 2)
  await click(ann, 'Start')
  await play(ann, bob)
  await sees(bob, 'There are no open games.')
})

it('[DOC-3121] a player reads why a lobby that has just filled or closed rejects them, and joins another', async () => {
  const [bob, cy] = [await openEmptyList('Bob'), await openMenu('us', 'Cy')]
  const [ann, di] = [await host('Ann'), await host('Di'), await host('Ed')]
  for (const page of [bob, cy]) await waitForLobbies(page, 3)

  await joinTooLate(bob, async () => {
    expect(await joinButtons(bob).last().isDisabled()).toBe(true)
    await joinButtons(cy).first().click()
    await waitForPlayers(ann, 2)
  })
  await sees(bob, 'The lobby is full.')
  await waitForLobbies(bob, 2)
  await takeScreenshots([bob], 'list-lobbies-full')

  await joinTooLate(bob, async () => {
    await click(di, 'Leave')
    await sees(di, 'Host an open game')
  })
  await sees(bob, 'ended.')
  await waitForLobbies(bob, 1)

  await click(bob, 'Join')
  await waitForPlayers(bob, 2)
})

it('[DOC-3122] hostile profiles and settings do not break the list', async () => {
  const bob = await openEmptyList('Bob')
  await expectHostileHostsHarmless(bob, () => openMenu('eu'))
  await takeScreenshots([bob], 'list-lobbies-phone')
  await bob.setViewportSize({ width: 1000, height: 400 })
  await takeScreenshots([bob], 'list-lobbies-desktop')
})

it("[DOC-3123] the guide's hook keeps a guest from listing a lobby", async () => {
  const [, hooks] = /^await serve\((\{.*?^\})\)$/ms.exec(readProjectFile(GUIDE)) ?? []
  await using guarded = createCluster()
  const { url } = await guarded.addServer({}, runInNewContext(`(${hooks})`, { createError }))

  const page = await browser.newPage()
  await page.goto(url)
  await click(page, 'Host an open game')
  await sees(page, 'Sign in to host an open game.')
  await page.close()
})

it('[DOC-3330] a host in eu and a visitor in us chat in the lobby, play, and agree on a rematch by chat', async () => {
  const html = '<img src=x onerror="throw Error(1)"><b>Hi</b>'
  const [ann, bob] = await meet()
  await tell(bob, html, ann)
  await tell(ann, 'Ready?', bob)
  expect(await ann.locator('img').count()).toBe(0)
  expect(await players(bob).allInnerTexts()).toEqual(['Ann', 'Bob'])
  await takeScreenshots([ann, bob], 'room-lobby')

  await click(ann, 'Start')
  await sees(bob, 'turn')
  await tell(bob, 'Good luck', ann)
  await takeScreenshots([ann, bob], 'room-match')
  await play(ann, bob)

  await tell(ann, 'One more?', bob)
  await click(ann, 'Rematch')
  await sees(ann, 'Waiting for a rematch')
  await sees(bob, 'Ann wants a rematch.')
  await tell(bob, 'Sure', ann)
  await tell(ann, 'Click it', bob)
  expect((await readChat(ann)).slice(-4)).toEqual(['Bob', 'Sure', 'Ann', 'Click it'])
  await takeScreenshots([ann, bob], 'room-offer')

  await click(bob, 'Rematch')
  await Promise.all([sees(ann, 'turn'), sees(bob, 'turn')])
  await tell(bob, 'Here we go', ann)
  const conversation = [
    ['Bob', html],
    ['Ann', 'Ready?'],
    ['Bob', 'Good luck'],
    ['Ann', 'One more?'],
    ['Bob', 'Sure'],
    ['Ann', 'Click it'],
    ['Bob', 'Here we go'],
  ]
  for (const page of [ann, bob]) expect(await readChat(page)).toEqual(conversation.flat())
})

it.each(['stays on the page', 'reloads'])(
  '[DOC-3331] a player who withdraws from a rematch and %s sees the next offer, and accepts it',
  async (action) => {
    const [ann, bob] = await meet()
    await click(ann, 'Start')
    await play(ann, bob)
    await click(ann, 'Rematch')
    await sees(bob, 'Ann wants a rematch.')
    await click(ann, 'Cancel')
    await bob.getByText('wants a rematch.').waitFor({ state: 'hidden' })
    await sees(ann, 'Host an open game')
    await tell(ann, 'Back in a minute', bob)
    if (action === 'reloads') {
      await ann.reload()
      await sees(ann, 'Host an open game')
    }

    await click(bob, 'Rematch')
    await sees(ann, 'Bob wants a rematch.')
    await tell(bob, 'Now?', ann)
    await takeScreenshots([ann], `room-withdrawn-${action.split(' ')[0]}`)
    await click(ann, 'Rematch')
    await Promise.all([sees(ann, 'turn'), sees(bob, 'turn')])
  },
)

it('[DOC-3332] muting hides a player’s messages on one page, also after the start', async () => {
  const [ann, bob] = await meet()
  await tell(bob, 'Spam', ann)
  await click(ann, 'Mute Bob')
  await click(ann, 'Start')
  await sees(bob, 'turn')
  await tell(bob, 'More spam')
  await tell(ann, 'Quiet', bob)
  expect(await readChat(ann)).toEqual(['Ann', 'Quiet'])

  await click(ann, 'Unmute Bob')
  await sees(ann, 'More spam')
})

it('[DOC-3332] a message that fails stays in the input field', async () => {
  const [ann, bob] = await meet()
  await bob.route('**/chat', (route) => route.abort(), { times: 1 })
  await say(bob, 'Hello')
  await sees(bob, 'Your message may not have arrived.')
  await takeScreenshots([bob], 'room-failed-message')
  expect(await input(bob).inputValue()).toBe('Hello')

  await click(bob, 'Send')
  await sees(ann, 'Hello')
  expect(await input(bob).inputValue()).toBe('')
})

it.each([
  [429, 'rate_limited', 'There are too many messages.'],
  [403, 'forbidden', 'You cannot chat in this match.'],
])('[DOC-3332] a message that gets %i shows a sentence for players', async (status, code, sentence) => {
  const [ann, bob] = await meet()
  await bob.route('**/chat', (route) => route.fulfill({ status, json: { code, detail: 'for developers' } }))
  await say(bob, 'Hello')
  await sees(bob, sentence)

  await click(ann, 'Start')
  await bob.getByText(sentence).waitFor({ state: 'hidden' })
})

it('[DOC-3332] a long name or message does not move the buttons', async () => {
  const [ann, bob] = await meet('W'.repeat(200))
  const sendButton = bob.getByRole('button', { name: 'Send' })
  const before = await sendButton.boundingBox()

  await tell(ann, 'M'.repeat(500), bob)
  await tell(ann, `\u202Eevil Z${'\u030D'.repeat(200)}`, bob)

  await takeScreenshots([bob], 'room-hostile')
  expect(await sendButton.boundingBox()).toEqual(before)
  expect(await bob.evaluate('document.documentElement.scrollWidth')).toBe(bob.viewportSize()?.width)
  expect(await bob.getByRole('log').evaluate((log) => log.scrollWidth - log.clientWidth)).toBe(0)
})

it('[DOC-3332] the error about too few players disappears when a friend joins', async () => {
  const bob = await openEmptyList('Bob')
  const ann = await host('Ann')
  await click(ann, 'Start')
  await sees(ann, 'the lobby has 1')

  await click(bob, 'Join')
  await waitForPlayers(ann, 2)
  await ann.getByText('the lobby has 1').waitFor({ state: 'hidden' })
})

it('[DOC-3332] the board fits on a screen that is 320 pixels wide', async () => {
  const [ann] = await meet()
  await ann.setViewportSize({ width: 320, height: 640 })
  await click(ann, 'Start')
  const top = async (column: number) => (await ann.getByLabel(`Column ${column}`).boundingBox())?.y

  expect(await top(7)).toBe(await top(1))
  await takeScreenshots([ann], 'room-narrow')
})

it('[DOC-3422] a player who leaves a duel returns to the menu, and the opponent wins', async () => {
  const [ann, bob] = await meet()
  await click(ann, 'Start')
  await sees(bob, 'turn')
  await click(bob, 'Leave')

  await sees(ann, 'You win!')
  await sees(bob, 'Host an open game')
  expect(await bob.getByText(/Rematch|Send|Nobody wins/).count()).toBe(0)
})

it("[DOC-3422] a player whom the rules reject reads the rules' message", async () => {
  const duel = { teams: 3, team_size: 1, min_players: 1, rules: './full-table.js' }
  const rules = `
    export const reduce = (state, { type }) =>
      type === 'join' ? { error: 'Wait for the next hand.' } : { state: {}, backfill: true }
    export const view = () => ({ mySeat: 0, playableColumns: [], board: [] })`
  writeFileSync(join(folder, 'full-table.js'), rules)
  writeFileSync(join(folder, 'full-table.json'), JSON.stringify({ duel }))
  await using cluster = createCluster('full-table.json')
  const { url } = await cluster.addServer()
  const [ann, bob] = [await browser.newPage(), await browser.newPage()]
  for (const page of [ann, bob]) await page.goto(url)

  await click(ann, 'Host an open game')
  await click(ann, 'Start')
  await sees(ann, 'You play')
  await click(bob, 'Join')
  await sees(bob, 'Wait for the next hand.')
  for (const page of [ann, bob]) await page.close()
})

it.each(['leaves the match', 'closes the page'])(
  '[DOC-3422] three friends meet with a code, one %s, and the others play a rematch',
  async (action) => {
    const duel = { teams: 3, team_size: 1, min_players: 2, chat: true, rules: './rules-for-three.js' }
    writeFileSync(join(folder, 'rules-for-three.js'), RULES_FOR_THREE)
    writeFileSync(join(folder, 'queues-for-three.json'), JSON.stringify({ duel }))
    await using cluster = createCluster('queues-for-three.json')
    const { url } = await cluster.addServer()
    async function open(name: string): Promise<Page> {
      const page = await browser.newPage(PHONE)
      await page.goto(`${url}/?name=${name}`)
      return page
    }
    async function joinWith(page: Page, code: string): Promise<void> {
      await page.getByLabel('Invite code').fill(code)
      await click(page, 'Join with code')
    }
    const step = (name: string) => `three-${action.split(' ')[0]}-${name}`

    const [ann, bob, cy] = [await open('Ann'), await open('Bob'), await open('Cy')]
    await click(ann, 'Invite friends')
    const code = await ann.locator('code').innerText()
    await joinWith(bob, 'a typo')
    await sees(bob, 'No lobby')
    await takeScreenshots([ann, bob], step('invite'))
    expect(await joinButtons(bob).count()).toBe(0)
    for (const page of [bob, cy]) await joinWith(page, ` ${code.toLowerCase()}`)
    await waitForPlayers(ann, 3)
    await click(ann, 'Start')
    await sees(cy, 'Your turn')

    if (action === 'leaves the match') {
      await click(cy, 'Leave')
      await sees(cy, 'Host an open game')
      expect(await cy.getByText(/Rematch|Send|Nobody wins/).count()).toBe(0)
      await waitForPlayers(ann, 2)
      await takeScreenshots([ann, cy], step('left'))
    }
    await cy.close()
    await click(ann, 'Column 1')
    await click(ann, 'Rematch')
    await sees(bob, 'Ann wants a rematch.')
    await click(bob, 'Rematch')

    if (action === 'closes the page') {
      await waitForPlayers(ann, 2)
      await takeScreenshots([ann, bob], step('waiting'))
      await sleep(REMATCH_WAIT_MS)
      await click(ann, 'Start without the others')
    }
    for (const page of [ann, bob]) await sees(page, 'Your turn')
    await tell(bob, 'Just us', ann)
    await takeScreenshots([ann, bob], step('rematch'))
    for (const page of [ann, bob]) await page.close()
  },
)

it('[DOC-3333] the page passes the type check', async () => {
  // `dist` has declarations only after `npm run build`, so the types come from the sources.
  const paths = {
    gamemesh: [join(ROOT, 'src/index.ts')],
    'gamemesh/*': [join(ROOT, 'src/*/index.ts')],
    '@gamemesh/client': [join(ROOT, 'src/client/index.ts')],
    '@gamemesh/client/*': [join(ROOT, 'src/client/*/index.ts')],
  }
  const config = {
    extends: './tsconfig.json',
    compilerOptions: { paths, exactOptionalPropertyTypes: true },
    include: ['src'],
  }
  writeFileSync(join(folder, 'tsconfig.sources.json'), JSON.stringify(config))

  const compiler = join(ROOT, 'node_modules/.bin/tsc')
  expect(await shell(`'${compiler}' -p tsconfig.sources.json`, folder)).toBe('')
})
