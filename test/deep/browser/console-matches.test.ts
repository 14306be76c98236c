// The console's Matches page on a loopback server without authentication, as under `npm start`.
import { afterAll, beforeAll, expect, it } from '@jest/globals'
import type { Browser, Page } from 'playwright-core'
import { eventually } from '#support/eventually.ts'
import { startStudioCluster, type StudioCluster } from '#support/studio-cluster.ts'
import { openBrowser } from '#support/browser/browser.ts'

let browser: Browser
let cluster: StudioCluster

beforeAll(async () => {
  ;[browser, cluster] = await Promise.all([openBrowser(), startStudioCluster()])
})

afterAll(async () => {
  await browser.close()
  await cluster.close()
})

/** Opens the console at phone width. */
async function open(hash: string, token = '', locale = 'en-US'): Promise<Page> {
  const page = await browser.newPage({ locale, viewport: { width: 375, height: 800 } })
  await page.addInitScript(`sessionStorage.setItem('gamemesh operator token', '${token}')`)
  await page.goto(`${cluster.url}/${hash}`)
  return page
}

const createToken = async (...flags: string[]) =>
  (await cluster.run('token', 'support', ...flags)).stdout.trim()
const pageWidth = (page: Page) => page.evaluate('document.documentElement.scrollWidth')

async function confirm(page: Page, name: string): Promise<void> {
  await page.getByRole('button', { name }).click()
  await page.getByRole('button', { name: 'Yes' }).click()
}

const waitForRow = (page: Page, name: RegExp) => page.getByRole('row', { name }).first().waitFor()

/** Waits for a table row. Meanwhile, it polls the tickets of `userIds`, which keeps them in the queue. */
function waitForQueueRow(page: Page, name: RegExp, ...userIds: string[]) {
  return eventually(`the page has the row ${name}`, async () => {
    for (const userId of userIds) await cluster.send('GET', `players/${userId}/ticket`)
    return (await page.getByRole('row', { name }).count()) > 0
  })
}

it("[MATCH-80] shows each queue's matcher, size, waits and timeouts, and a match's teams and epochs", async () => {
  const page = await open('')
  await page.getByRole('link', { name: 'Matches' }).click()
  await page.getByRole('heading', { name: 'Recent matches' }).waitFor()
  await cluster.send('PUT', 'players/ann/ticket', { queue: 'arena' })
  await cluster.send('PUT', 'players/cat/ticket', { queue: 'blitz' })
  await waitForQueueRow(
    page,
    /^arena 1 [\d.]+ m?s 0 - - 0 0 game server main \(127\.0\.0\.1:\d+\)$/,
    'ann',
    'cat',
  )
  await cluster.send('PUT', 'players/bob/ticket', { queue: 'arena' })
  await waitForQueueRow(page, /^arena 0 - 2 [\d.]+ m?s [\d.]+ m?s 0 0 /, 'ann', 'bob', 'cat')
  await waitForQueueRow(page, /^blitz 0 - 0 - - 1 0 shared state/, 'cat')
  expect(await pageWidth(page)).toBeLessThanOrEqual(375)

  await page
    .getByRole('row', { name: /arena running main 2/ })
    .getByRole('link')
    .click()
  await waitForRow(page, /^1 main .* allocation failed$/)
  await waitForRow(page, /^2 main .* allocated$/)
  await cluster.send('POST', `matches/${await page.getByLabel('Match ID').inputValue()}/leave`, {
    user_id: 'bob',
  })
  await page.getByText('bob (left)').waitFor()
  expect(await page.getByRole('term').allTextContents()).toEqual(['Team 1', 'Team 2', 'Started'])
  await page.getByRole('link', { name: 'ann', exact: true }).waitFor()
  expect(await pageWidth(page)).toBeLessThanOrEqual(375)

  const unknownId = crypto.randomUUID()
  await page.getByLabel('Match ID').fill(` ${unknownId} `)
  await page.keyboard.press('Enter')
  await page.locator('p.bad', { hasText: unknownId }).waitFor()
  await page.close()
})

it("[MATCH-112, MATCH-113] a read-only operator finds a result in a player's history, and sees no actions", async () => {
  const first = await cluster.play('ranked', 'dan', 'eve')
  await cluster.finish(first, { winner: 'dan', replay: 'x'.repeat(200) })
  await cluster.play('ranked', 'dan', 'fay')
  const page = await open('#players/dan', await createToken('--read'))
  await waitForRow(page, /^2 main .* allocated$/)
  expect(await page.getByRole('button', { name: /End match|Fail over/ }).count()).toBe(0)
  await waitForRow(page, /ranked finished/)
  expect(await page.locator('td[data-label="Status"]').allTextContents()).toEqual(['running', 'finished'])
  expect(await pageWidth(page)).toBeLessThanOrEqual(375)

  await page.getByRole('link', { name: first.slice(-8) }).click()
  await page.getByText('"winner": "dan"').waitFor()
  await page.getByText('delivered', { exact: true }).waitFor()
  expect(await pageWidth(page)).toBeLessThanOrEqual(375)
  await page.close()
})

it('[MATCH-112, MATCH-113] an operator fails a match over, and ends it while it waits for capacity', async () => {
  const [id, token] = await Promise.all([cluster.play('scarce', 'gus', 'hal'), createToken()])
  const page = await open(`#matches/${id}`)
  await confirm(page, 'Fail over')
  await page.getByLabel('Operator token').fill(token)
  await page.keyboard.press('Enter')
  await page.getByLabel('Operator token').waitFor({ state: 'detached' })
  await confirm(page, 'Fail over')
  await page.getByText('waiting for capacity').waitFor()
  await waitForRow(page, /^2 main .* replaced$/)
  expect(await page.getByRole('button', { name: 'Fail over' }).count()).toBe(0)

  await confirm(page, 'End match')
  await page.getByText('This match has no result.').waitFor()
  await page.getByText('not delivered').waitFor()
  expect(await page.getByRole('button', { name: 'End match' }).count()).toBe(0)
  await page.close()
})

it('[MATCH-113] a shared-state match can be ended but not failed over, also in Russian', async () => {
  const page = await open(`#matches/${await cluster.play('duel', 'ivy', 'joe')}`, '', 'ru-RU')
  await page.getByRole('button', { name: 'Завершить матч' }).click()
  expect(await page.getByRole('button', { name: 'Сменить сервер' }).count()).toBe(0)
  await page.getByRole('button', { name: 'Да' }).click()
  await page.getByText('У этого матча нет результата.').waitFor()
  expect(await pageWidth(page)).toBeLessThanOrEqual(375)
  await page.close()
})

it("[MATCH-112, MATCH-113] shows a lobby's code, host and failed start, and an operator ends the lobby", async () => {
  const { id, code } = await cluster.openLobby('full', 'kim', 'lea')
  const update = { ready: true, profile: '<b>Kim</b>', settings: '<i>blitz</i>' }
  await cluster.send('PUT', `matches/${id}/lobby`, { user_id: 'kim', ...update })
  await cluster.send('POST', `matches/${id}/start`, { user_id: 'kim' })
  const page = await open('#players/lea', await createToken())
  for (const text of [
    'no game server was free',
    'In a lobby',
    'private · lobby',
    'kim (host) (ready)',
    code,
    update.profile,
    update.settings,
  ])
    await page.getByText(text).waitFor()
  expect(await pageWidth(page)).toBeLessThanOrEqual(375)

  await cluster.send('POST', `matches/${id}/leave`, { user_id: 'lea' })
  await page.getByRole('heading', { name: 'Last match' }).waitFor()
  await page.getByText('No players').waitFor()
  await confirm(page, 'End lobby')
  await page.getByText('This match has no result.').waitFor()
  await page.close()
})

it('[MATCH-112, MATCH-113] shows a queue with rules and open backfill, and requests a token to end the match', async () => {
  const { id } = await cluster.openLobby('cards', 'max', 'ned')
  await cluster.send('POST', `matches/${id}/start`, { user_id: 'max' })
  const page = await open('#matches')
  await waitForRow(page, /^cards .* rules main/)
  await page.getByRole('link', { name: id.slice(-8) }).click()
  await page.getByText('Backfill').waitFor()
  await confirm(page, 'End match')
  await page.getByLabel('Operator token').waitFor()
  await page.close()
})

it("[MATCH-991] lists a player's asynchronous matches with the turn and the deadline, and marks their queue", async () => {
  const [player, opponent] = ['ola', `guest-${crypto.randomUUID()}`]
  await cluster.openLobby('daily', opponent, player)
  const { id } = await cluster.openLobby('daily', player, opponent)
  await cluster.send('PUT', `players/${player}/ticket`, { queue: 'daily', lobby: 'new' })

  const page = await open(`#players/${player}`)
  const column = (name: string) => page.locator(`td[data-label="${name}"]`).allTextContents()
  await waitForRow(page, /daily \(asynchronous\) lobby/)
  expect(await column('Turn')).toEqual([player, opponent, '-'])
  expect(await column('Deadline')).toEqual([
    expect.stringMatching(/\d{4}/),
    expect.stringMatching(/\d{4}/),
    '-',
  ])
  expect(await page.getByText(/Current match|In a lobby/).count()).toBe(0)
  expect(await pageWidth(page)).toBeLessThanOrEqual(375)

  await page.getByRole('link', { name: id.slice(-8) }).click()
  await page.getByText('asynchronous · private · running').waitFor()
  expect(await page.getByRole('term').allTextContents()).toContain('Deadline')

  await page.getByRole('link', { name: 'Matches' }).click()
  await waitForRow(page, /^daily .* asynchronous main/)
  await page.close()
})
