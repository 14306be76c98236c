import { randomUUID } from 'node:crypto'
import { globSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, it } from '@jest/globals'
import type { Browser, Page } from 'playwright-core'
import { openBrowser } from '#support/browser/browser.ts'
import { shell } from '#support/browser/generated-game.ts'
import { InProcessCluster } from '#support/cluster.ts'
import { followGuide } from '#support/guide-project.ts'
import { installTool } from '../../../scripts/install-tool.ts'

/** The player who takes the last stick wins. */
const GAME = `export const game = {
  setup: () => ({ sticks: 3 }),
  turn: { maxMoves: 1 },
  moves: { take: ({ G }) => void (G.sticks -= 1) },
  endIf: ({ G, ctx }) => (G.sticks === 0 ? { winner: ctx.currentPlayer } : undefined),
}`
const BOARD = `export function Board({ G, ctx, moves, isActive, matchData }) {
  if (ctx.gameover) return <p>{matchData[ctx.gameover.winner].name} wins</p>
  return <button disabled={!isActive} onClick={() => moves.take()}>Take one of {G.sticks}</button>
}`

const cleanup = new AsyncDisposableStack()
const pageErrors: string[] = []
let browser: Browser
let url: string

beforeAll(async () => {
  const { folder } = cleanup.use(followGuide('docs/start/boardgame-io.md'))
  const tool = installTool('boardgame-io', join(folder, 'node_modules/.tools'))
  symlinkSync(join(tool, 'node_modules/boardgame.io'), join(folder, 'node_modules/boardgame.io'), 'junction')
  for (const path of globSync(join(folder, '{rules.test.ts,src/*.ts}'))) rmSync(path)
  writeFileSync(join(folder, 'src/game.js'), GAME)
  writeFileSync(join(folder, 'src/board.jsx'), BOARD)
  await shell('node node_modules/vite/bin/vite.js build', folder)

  const settings = {
    MATCH_QUEUES: join(folder, 'queues.json'),
    GAME_DIR: join(folder, 'dist'),
    PLAYER_KEY: randomUUID(),
    GUESTS: 'true',
  }
  url = (await cleanup.use(new InProcessCluster(settings)).addServer()).url

  browser = cleanup.use(await openBrowser())
  browser.on('context', (context) => {
    context.on('weberror', (event) => pageErrors.push(event.error().message))
    context.on('console', (message) => message.type() === 'error' && pageErrors.push(message.text()))
  })
})

afterAll(() => cleanup.disposeAsync())

const click = (page: Page, name: string) => page.getByRole('button', { name }).click()

async function openPage(query: string): Promise<Page> {
  const page = await (await browser.newContext()).newPage()
  await page.goto(url + query)
  return page
}

it('[BGIO-2540] friends play through an invite link and a reload', async () => {
  const ann = await openPage('?name=Ann')
  await click(ann, 'Invite a friend')
  const bob = await openPage(`${await ann.getByRole('link').getAttribute('href')}&name=Bob`)
  await click(bob, 'Accept the invitation')
  await ann.getByText('Players: 2').waitFor()
  await click(ann, 'Start')

  await click(ann, 'Take one of 3')
  await bob.reload()
  await click(bob, 'Take one of 2')
  await click(ann, 'Take one of 1')

  for (const page of [ann, bob]) await page.getByText('Ann wins').waitFor()
  expect(pageErrors).toEqual([])
})

it('[BGIO-2540] a player who leaves a quick game forfeits it', async () => {
  const [ann, bob] = [await openPage('?name=Ann'), await openPage('?name=Bob')]
  for (const page of [ann, bob]) await click(page, 'Quick play')
  await click(ann, 'Leave')

  await bob.getByText('Bob wins').waitFor()
  expect(pageErrors).toEqual([])
})
