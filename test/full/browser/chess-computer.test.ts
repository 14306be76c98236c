import { randomBytes } from 'node:crypto'
import { cpSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, afterEach, beforeAll, expect, it } from '@jest/globals'
import type { Browser } from 'playwright-core'
import { expectAccessible } from '#support/browser/accessibility.ts'
import { openBrowser } from '#support/browser/browser.ts'
import { PHONE } from '#support/browser/cards-table.ts'
import { ChessPage } from '#support/browser/chess-page.ts'
import { buildChess, serveExample } from '#support/browser/example-project.ts'
import { shell, startServing } from '#support/browser/generated-game.ts'
import { takeScreenshots } from '#support/browser/screenshots.ts'
import { ProcessCluster } from '#support/cluster.ts'
import { eventually } from '#support/eventually.ts'
import { freePorts } from '#support/ports.ts'
import { ROOT } from '#support/project-files.ts'

/**
 * Wraps the example's hook.
 * A server that finds the file `freeze` stops as its search begins, so the kill is never too late.
 */
const FREEZING_HOOK = `
  import { existsSync, rmSync } from 'node:fs'
  import { setImmediate } from 'node:timers/promises'
  import { onTask as search } from './computer/on-task.ts'

  const marker = new URL('freeze', import.meta.url)

  export async function onTask(request) {
    const answer = search(request)
    if (existsSync(marker)) {
      rmSync(marker)
      await setImmediate()
      console.log('frozen during a search')
      process.kill(process.pid, 'SIGSTOP')
    }
    return answer
  }`

const cleanup = new AsyncDisposableStack()
const pageErrors: Error[] = []
let folder: string
let browser: Browser

beforeAll(async () => {
  folder = await buildChess({ hasComputer: true })
  cleanup.defer(() => rmSync(folder, { recursive: true }))
  browser = cleanup.use(await openBrowser())
})

afterEach(async () => {
  for (const context of browser.contexts()) await context.close()
  expect(pageErrors.splice(0)).toEqual([])
})

afterAll(() => cleanup.disposeAsync())

function createCluster(script: string): ProcessCluster {
  const settings = {
    PLAYER_KEY: randomBytes(32).toString('hex'),
    MATCH_QUEUES: join(folder, 'queues.json'),
    GAME_DIR: join(folder, 'dist'),
  }
  return new ProcessCluster(settings, { script: join(folder, script) })
}

async function open(url: string, name?: string): Promise<ChessPage> {
  const context = await browser.newContext({ ...PHONE, reducedMotion: 'reduce' })
  context.setDefaultTimeout(120_000)
  context.on('weberror', (event) => pageErrors.push(event.error()))
  return ChessPage.open(await context.newPage(), url, name)
}

/** Waits for the player's first turn. Returns two moves that are legal whatever the computer plays. */
async function readSeat(player: ChessPage) {
  await player.sees('Your turn')
  return (await player.status()).includes('You play White')
    ? ({ computerColor: 'Black', moves: ['g1f3', 'b1c3'] } as const)
    : ({ computerColor: 'White', moves: ['g8f6', 'b8c6'] } as const)
}

async function resign(player: ChessPage): Promise<void> {
  await player.click('Resign')
  await player.click('Yes, resign')
  await player.sees('You lose')
}

it('[GAME-1240] on the development server, the computer takes the empty seat in blitz, declines a draw and plays a rematch', async () => {
  const port = await freePorts(1)
  const url = `http://localhost:${port}`
  await using _ = await startServing(`npm run dev -- --port ${port}`, folder, url)

  const vera = await open(url, 'Vera')
  await vera.click('Quick play')
  await takeScreenshots([vera.page], 'chess-searching')
  const { computerColor, moves } = await readSeat(vera)
  const spectator = await open(await vera.spectatorLink())
  await spectator.sees('Computer (Medium)')

  await vera.click('Offer a draw')
  await vera.sees('The computer will decide')
  await takeScreenshots([vera.page], 'chess-draw')
  await vera.move(moves[0])
  await vera.button('Offer a draw').waitFor()

  await resign(vera)
  await spectator.sees(`${computerColor} wins`)
  expect(await spectator.downloadPgn()).toContain(`[${computerColor} "Computer (Medium)"]`)

  await vera.click('Rematch')
  expect((await readSeat(vera)).computerColor).not.toBe(computerColor)
})

it('[GAME-1240] a daily game against the computer is listed, sends push messages and keeps its level in a rematch', async () => {
  await using cluster = createCluster('server.ts')
  const server = await cluster.addServer()

  const vera = await open(server.url, 'Vera')
  await vera.chooseTimeControl('3 days')
  await vera.click('Easy')
  const { computerColor, moves } = await readSeat(vera)
  await vera.move(moves[0])
  await vera.goHome()
  await eventually('Vera is notified of her turn', () => server.log().includes('"Your move after'))

  await vera.listedGame('Your move', 'Computer (Easy)').click()
  await resign(vera)
  await eventually('Vera is notified of her loss', () => server.log().includes('"You lost your game"'))

  await vera.click('Rematch')
  expect((await readSeat(vera)).computerColor).not.toBe(computerColor)
  await vera.goHome()
  await vera.listedGame('Your move', 'Computer (Easy)').waitFor()
  expect(await vera.listedGame('Finished', 'Computer (Easy)').innerText()).toContain('Lost')
  await expectAccessible(vera.page)
  await takeScreenshots([vera.page], 'chess-home')
})

it('[GAME-1241] the computer moves exactly once after the server that is thinking is killed', async () => {
  const source = readFileSync(join(folder, 'server.ts'), 'utf8')
  writeFileSync(join(folder, 'freezing-hook.js'), FREEZING_HOOK)
  writeFileSync(join(folder, 'freezing-server.ts'), source.replace('computer/on-task.ts', 'freezing-hook.js'))
  await using cluster = createCluster('freezing-server.ts')
  const servers = await cluster.addLocalServers()

  const vera = await open(servers.main.url, 'Vera')
  await vera.click('Hard')
  const { moves } = await readSeat(vera)
  const moveCount = await vera.moves.count()

  writeFileSync(join(folder, 'freeze'), '')
  await vera.sendMove(moves[0])
  const runner = await eventually('a server is thinking', () =>
    Object.values(servers).find((server) => server.log().includes('frozen during a search')),
  )
  await runner.kill()
  const killedAtMs = performance.now()
  await takeScreenshots([vera.page], 'chess-thinking')

  await vera.moves.nth(moveCount + 1).waitFor()
  console.log(JSON.stringify({ killToMoveMs: Math.round(performance.now() - killedAtMs) }))
  await expectAccessible(vera.page)

  await vera.move(moves[1])
  await vera.sees('Your turn')
  await resign(vera)
  expect(await vera.moves.count()).toBe(moveCount + 4)
  await takeScreenshots([vera.page], 'chess-ended')
})

it('[GAME-1870] a player who cannot reach the server plays the computer and a rematch without a network', async () => {
  await using server = await serveExample(folder)
  const vera = await open(server.url, 'Vera')
  const { page } = vera
  const downloads = () =>
    page.evaluate(() =>
      performance
        .getEntriesByType('resource')
        .map(({ name }) => name)
        .join(),
    )
  expect(await downloads()).not.toContain('offline-app')
  await takeScreenshots([page], 'offline-home')

  await page.route(
    ({ pathname }) => pathname !== '/' && !pathname.startsWith('/assets/'),
    (route) => route.abort(),
  )
  await page.reload()
  await takeScreenshots([page], 'offline-connecting')
  await vera.follow('Play offline')
  await vera.chooseTimeControl('15+10')
  expect(await downloads()).toContain('offline-app')
  await expectAccessible(page)
  await takeScreenshots([page], 'offline-menu')

  await page.context().setOffline(true)
  await vera.click('Hard')
  const { computerColor, moves } = await readSeat(vera)
  await vera.move(moves[0])
  await vera.sees('Your turn')
  expect(await page.getByLabel('Spectator link').count()).toBe(0)
  await expectAccessible(page)
  await takeScreenshots([page], 'offline-game')

  await resign(vera)
  expect(await vera.downloadPgn()).toContain(`[${computerColor} "Computer (Hard)"]`)
  await vera.click('Previous move')
  await page.setViewportSize({ width: 1280, height: 800 })
  await takeScreenshots([page], 'offline-ended')

  await vera.click('Rematch')
  expect((await readSeat(vera)).computerColor).not.toBe(computerColor)
  for (const text of ['Vera', 'Computer (Hard)', 'Rapid 15+10']) await vera.sees(text)
})

// Strict Mode repeats effects only on the development server.
it('[GAME-1871] an offline game resumes while the computer thinks, and leaving or resigning stops the search', async () => {
  const port = await freePorts(1)
  const url = `http://localhost:${port}`
  await using _ = await startServing(`npm run dev -- --port ${port}`, folder, url)
  const vera = await open(`${url}/#offline`)
  const { page } = vera
  const waitForWorkers = (count: number) =>
    eventually(`${count} workers run`, () => page.workers().length === count)

  /** Until the next reload, no worker gets its task, so the test never races a search. */
  async function moveAndStallSearch(move: string) {
    await waitForWorkers(0)
    await page.evaluate('void (Worker.prototype.postMessage = () => {})')
    await vera.move(move)
    await vera.sees('Thinking…')
    await waitForWorkers(1)
  }

  await vera.click('Easy')
  const { moves } = await readSeat(vera)
  await moveAndStallSearch(moves[0])
  const played = await vera.moves.allInnerTexts()
  await page.reload()
  await vera.sees('Your turn')
  expect(await vera.moves.allInnerTexts()).toEqual([...played, expect.any(String)])

  await moveAndStallSearch(moves[1])
  await vera.follow('Play online')
  await vera.sees('Play chess online')
  await waitForWorkers(0)
  await vera.follow('Play offline')
  await waitForWorkers(1)
  await resign(vera)
  await waitForWorkers(0)

  await page.reload()
  await vera.sees('By resignation')
  await vera.click('New game')
  await vera.click('Medium')
  await vera.sees('Computer (Medium)')
})

it('[GAME-1872] an offline player recovers from a failed download, a second tab, full storage and a damaged save', async () => {
  await using server = await serveExample(folder)
  const vera = await open(server.url, 'Vera')
  const { page } = vera

  await page.route('**/offline-app*', (route) => route.abort())
  await vera.follow('Play offline')
  await vera.sees('could not be downloaded')
  await page.unrouteAll()
  await vera.click('Try again')
  await vera.click('Easy')
  const { moves } = await readSeat(vera)

  const otherTab = await ChessPage.open(await page.context().newPage(), page.url())
  await otherTab.move(moves[0])
  await otherTab.sees('Your turn')
  const played = await otherTab.moves.allInnerTexts()
  await vera.click('Continue here')
  await otherTab.sees('opened in another tab')
  await otherTab.page.close()

  await page.evaluate(
    `void (Storage.prototype.setItem = () => { throw new DOMException('', 'QuotaExceededError') })`,
  )
  await vera.sendMove(moves[1])
  await vera.sees('storage is full')
  await expectAccessible(page)
  await takeScreenshots([page], 'offline-full')
  await vera.click('New game without saving')
  await vera.click('Medium')
  await vera.move((await readSeat(vera)).moves[0])

  await page.reload()
  await vera.sees('Computer (Easy)')
  expect(await vera.moves.allInnerTexts()).toEqual(played)

  await page.evaluate(`localStorage.setItem('gamemesh-save:chess 1', '{')`)
  await page.reload()
  await vera.sees('is damaged')
  await vera.click('New game')
  await vera.click('Easy')
  await vera.sees('Your turn')
})

it('[GAME-1873] seeded games have the same views, tasks and logs in LocalGame as in gamemesh/testing', async () => {
  cpSync(join(ROOT, 'test/support/browser/chess-parity.js'), join(folder, 'parity.js'))
  const games = JSON.parse(await shell('node --import gamemesh/register parity.js', folder))

  for (const covered of [{ tasks: 0 }, { computerColor: 'w' }, { computerColor: 'b' }, { reason: 'timeout' }])
    expect(games).toContainEqual(expect.objectContaining(covered))
})
