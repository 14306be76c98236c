import { randomBytes } from 'node:crypto'
import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, afterEach, beforeAll, expect, it } from '@jest/globals'
import type { Browser } from 'playwright-core'
import { expectAccessible } from '#support/browser/accessibility.ts'
import { openBrowser } from '#support/browser/browser.ts'
import { PHONE } from '#support/browser/cards-table.ts'
import { ChessPage } from '#support/browser/chess-page.ts'
import { buildChess } from '#support/browser/example-project.ts'
import { startServing } from '#support/browser/generated-game.ts'
import { takeScreenshots } from '#support/browser/screenshots.ts'
import { ProcessCluster } from '#support/cluster.ts'
import { eventually } from '#support/eventually.ts'
import { freePorts } from '#support/ports.ts'

/** Wraps the example's hook. A server that finds the file `freeze` stops as its search begins, so the kill is never too late. */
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
  const page = await browser.newPage({ ...PHONE, reducedMotion: 'reduce' })
  page.setDefaultTimeout(120_000)
  page.on('pageerror', (error) => pageErrors.push(error))
  return ChessPage.open(page, url, name)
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
  cleanup.use(await startServing(`npm run dev -- --port ${port}`, folder, url))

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
