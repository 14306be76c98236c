import { afterAll, beforeAll, expect, it } from '@jest/globals'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Browser } from 'playwright-core'
import { connect } from '#src/client/index.ts'
import { expectAccessible } from '#support/browser/accessibility.ts'
import { openBrowser } from '#support/browser/browser.ts'
import { InProcessCluster } from '#support/cluster.ts'
import { eventually } from '#support/eventually.ts'
import { FILLER_COUNT, startLoggedMatch } from '#support/logged-match.ts'
import { LARGE_QUEUE } from '#support/queues.ts'

const MARKUP = '<img src=x onerror=alert(1)>'
const RULES = `
  const nest = (depth) => (depth ? [nest(depth - 1)] : 0)
  export const reduce = (state, { move }, { players }) => ({
    state: { hands: Object.fromEntries(players.map(({ userId }) => [userId, 'cards of ' + userId])),
      chat: move?.chat, nested: nest(move?.depth) },
  })
  export const view = ({ hands, chat }, userId) => ({ hand: hands[userId], chat })`
/** Each card takes up to 32 bytes. */
const LARGE_RULES = `
  export const reduce = () => ({ state: Array.from({ length: 4_000 }, (_, id) => ({ id, name: 'Fire Drake' })) })
  export const view = (cards) => cards.slice(0, 2_000)`

const cluster = new InProcessCluster({}, { expectsErrors: true })
let browser: Browser

beforeAll(async () => void (browser = await openBrowser()))
afterAll(() => Promise.all([browser.close(), cluster.close()]))

it('[CON-646, CON-647, CON-648] shows the connected players, and shows an operator a hostile state and its views', async () => {
  const rules = join(cluster.folder, 'rules.mjs')
  writeFileSync(rules, RULES)
  const { url } = await cluster.addServer({
    MATCH_QUEUES: { chat: { teams: 2, team_size: 1, latency_ms: [60_000, 60_000], rules } },
  })
  const client = await connect(url)
  const [ann, bob] = await Promise.all([client.start('ann'), client.start('<b>&bob')])
  const [match] = await Promise.all([ann.play('chat'), bob.play('chat')])

  await using page = await browser.newPage({ locale: 'en-US', viewport: { width: 375, height: 800 } })
  const state = page.getByRole('group', { name: 'State' })
  const view = page.getByRole('group', { name: 'Player’s view' })
  await page.goto(`${url}/#matches/${match.id}`)
  await page.getByRole('button', { name: 'Show state' }).click()
  expect(await page.content()).not.toContain('cards of')

  await page
    .getByLabel('Operator token')
    .fill((await cluster.run(['token', 'support', '--read'])).stdout.trim())
  await page.keyboard.press('Enter')
  for (const userId of ['ann', '<b>&bob']) {
    await page.getByRole('combobox', { name: 'Player’s view' }).selectOption(userId)
    await view.getByText(`"hand": "cards of ${userId}"`).waitFor()
  }
  expect(await state.textContent()).toContain('cards of ann')
  expect(await view.textContent()).not.toContain('cards of ann')

  await match.move({ chat: `${MARKUP}\u202e${'x'.repeat(1_000)}`, depth: 500 })
  for (const block of [state, view]) await block.getByText(`${MARKUP}\\u202e`).waitFor()
  expect((await state.textContent())?.length).toBeLessThan(3_000)
  expect(await page.evaluate('document.documentElement.scrollWidth')).toBeLessThanOrEqual(375)

  await page.getByRole('link', { name: 'Overview' }).click()
  await page.locator('.stats div', { hasText: /^Connected players2\s*$/ }).waitFor()
  await Promise.all([ann.exit(), bob.exit()])
  await page.locator('.stats div', { hasText: /^Connected players0\s*$/ }).waitFor()
})

it('[RULES-1923] shows a state of 128 KiB and a view of 64 KiB in full, each in a box that scrolls', async () => {
  await using own = new InProcessCluster()
  const rules = join(own.folder, 'rules.mjs')
  writeFileSync(rules, LARGE_RULES)
  const { url } = await own.addServer({ MATCH_QUEUES: { large: { ...LARGE_QUEUE, teams: 1, rules } } })
  await using ann = await (await connect(url)).start('ann')
  const match = await ann.play('large')

  await using page = await browser.newPage({ locale: 'en-US', viewport: { width: 1_280, height: 900 } })
  await page.addInitScript(
    `sessionStorage.setItem('gamemesh operator token', '${await own.operatorToken()}')`,
  )
  await page.goto(`${url}/#matches/${match.id}`)
  await page.getByRole('combobox', { name: 'Player’s view' }).selectOption('ann')
  await page.getByRole('group', { name: 'State' }).getByText('"id": 3999').waitFor()
  await page.getByRole('group', { name: 'Player’s view' }).getByText('"id": 1999').waitFor()

  expect(await page.evaluate('document.documentElement.scrollHeight')).toBeLessThan(2_000)
})

it('[CON-850] shows the turn and the summary, and shows an operator the log in pages', async () => {
  await using cleanup = new AsyncDisposableStack()
  const own = cleanup.adopt(new InProcessCluster(), (started) => started.close())
  const match = cleanup.use(await startLoggedMatch(own))
  await match.log({ data: `${MARKUP}\u202e`, to: ['ann', 'cat'] })

  const page = cleanup.use(await browser.newPage({ locale: 'en-US', viewport: { width: 375, height: 800 } }))
  const log = page.getByRole('region', { name: 'Log' })
  const versions = () => log.locator('td:first-child').allTextContents()
  await page.goto(`${match.url}/#matches/${match.id}`)
  await page.getByText('bob (to move)').waitFor()
  expect(await page.getByRole('group', { name: 'Summary' }).textContent()).toContain('"round": 1')
  expect(await log.count()).toBe(0)

  await page.getByRole('button', { name: 'Show state' }).click()
  await page.getByLabel('Operator token').fill((await own.run(['token', 'support', '--read'])).stdout.trim())
  await page.keyboard.press('Enter')
  await log.getByRole('row', { name: '1 0:00.0 everyone "dealt"' }).waitFor()
  await log.getByRole('row', { name: `ann cat "${MARKUP}\\u202e"` }).waitFor()

  await match.fillPage()
  await log.getByText('Page 1').waitFor()
  const firstPage = await versions()
  await expectAccessible(page)
  await log.getByRole('button', { name: 'Next' }).click()
  await log.getByRole('cell', { name: String(FILLER_COUNT + 2), exact: true }).waitFor()
  expect([...firstPage, ...(await versions())]).toEqual(
    Array.from({ length: FILLER_COUNT + 2 }, (_, index) => String(index + 1)),
  )

  await log.getByRole('button', { name: 'Previous' }).click()
  await log.getByText('"dealt"').waitFor()
})

it('[TASK-24, TASK-25] shows a pending task to an operator, as the CLI does, but not to its player', async () => {
  await using cleanup = new AsyncDisposableStack()
  const own = cleanup.adopt(new InProcessCluster(), (started) => started.close())
  const rules = join(own.folder, 'rules.mjs')
  writeFileSync(
    rules,
    `export const reduce = (state) => ({ state: state + 1, task: { rack: 'QUARTZ' } })
    export const view = (state) => 'round ' + state`,
  )
  const { url } = await own.addServer(
    { MATCH_QUEUES: { words: { teams: 1, team_size: 1, latency_ms: [60_000, 60_000], rules } } },
    { onTask: ({ signal }) => once(signal, 'abort') },
  )
  const ann = cleanup.adopt(
    await (await connect(url)).start('ann'),
    async (session) => void (await session.exit()),
  )
  const match = await ann.play('words')

  let received = ''
  const socket = new WebSocket(`${url}/game/sessions/${ann.id}/live`)
  cleanup.defer(() => socket.close())
  socket.addEventListener('message', ({ data }) => (received += data))
  await eventually('the socket has the match', () => received.includes('round 1'))
  await match.move(1)
  await eventually('the socket has the move', () => received.includes('round 2'))
  expect(received).not.toContain('QUARTZ')

  expect((await own.run(['matches', 'show', match.id])).stdout).toMatch(
    /Task: +requested \d+ \w+ ago, attempt \d\nTask input: +{"rack":"QUARTZ"}\n/,
  )

  const page = cleanup.use(await browser.newPage({ locale: 'en-US' }))
  await page.goto(`${url}/#matches/${match.id}`)
  await page.getByRole('button', { name: 'Show state' }).click()
  expect(await page.content()).not.toContain('QUARTZ')

  await page.getByLabel('Operator token').fill((await own.run(['token', 'support', '--read'])).stdout.trim())
  await page.keyboard.press('Enter')
  await page.getByRole('group', { name: 'Pending task' }).getByText('QUARTZ').waitFor()
  await page.getByText(/^Requested \d+ \w+ ago · attempt \d$/).waitFor()
})

it('[FAIL-1, FAIL-2] counts the matches in play, and leads an operator from the overview to a failed move', async () => {
  await using cleanup = new AsyncDisposableStack()
  const own = cleanup.adopt(new InProcessCluster({}, { expectsErrors: true }), (started) => started.close())
  const rules = join(own.folder, 'rules.mjs')
  writeFileSync(
    rules,
    `export const view = () => null
    export function reduce(state, { move }, { players }) { if (move || players[0].data) throw new Error('no card ' + move); return { state: 1 } }`,
  )
  const { url } = await own.addServer({
    MATCH_QUEUES: { solo: { teams: 1, team_size: 1, latency_ms: [60_000, 60_000], rules } },
  })
  const ann = cleanup.adopt(
    await (await connect(url)).start('ann'),
    async (session) => void (await session.exit()),
  )
  const match = await ann.play('solo')

  const page = cleanup.use(await browser.newPage({ locale: 'en-US', viewport: { width: 375, height: 800 } }))
  const failures = page.getByRole('region', { name: 'The rules failed' })
  await page.goto(url)
  await page.locator('.stats div', { hasText: /^Matches in play1\s*$/ }).waitFor()
  expect(await failures.count()).toBe(0)

  await expect(match.move(MARKUP + 'x'.repeat(500))).rejects.toMatchObject({ code: 'rules_failed' })
  await failures.getByRole('button', { name: 'Show failures' }).click()
  expect(await page.content()).not.toContain('no card')
  await page.getByLabel('Operator token').fill((await own.run(['token', 'support', '--read'])).stdout.trim())
  await page.keyboard.press('Enter')

  async function expectFailure() {
    for (const text of [`no card ${MARKUP}`, 'rules.mjs:2', 'move {"userId":"ann"'])
      await failures.getByText(text).waitFor()
    expect(await page.evaluate('document.documentElement.scrollWidth')).toBeLessThanOrEqual(375)
  }
  await expectFailure()
  await failures.getByRole('link').click()
  await page.getByText('running, but the rules failed').waitFor()
  await failures.getByText(`gamemesh matches debug ${match.id}`).waitFor()
  await expectFailure()
  await expectAccessible(page)

  // A match whose start fails has no row to show.
  const bob = cleanup.use(await (await connect(url)).start('bob'))
  bob.play('solo', { data: 'bad deck' }).catch(() => {})
  await page.getByRole('link', { name: 'Overview' }).click()
  await failures.getByRole('row', { name: 'no card undefined' }).getByRole('link').click()
  await failures.getByText('gamemesh matches debug').waitFor()
})
