import { randomBytes } from 'node:crypto'
import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from '@jest/globals'
import { startCassandraStore } from '#support/load/cassandra-store.ts'
import { openBrowser } from '#support/browser/browser.ts'
import { PHONE } from '#support/browser/cards-table.ts'
import { byColor, ChessPage, playMoves, quickPlay, SCHOLARS_MATE } from '#support/browser/chess-page.ts'
import { buildChess } from '#support/browser/example-project.ts'
import { takeScreenshots } from '#support/browser/screenshots.ts'
import { ProcessCluster } from '#support/cluster.ts'
import { eventually } from '#support/eventually.ts'
import type { ServerProcess } from '#support/server-process.ts'

const SHORT_DAY_MS = 60_000
/** A deadline that nobody watches fires up to 25 s late. The rest is for a busy machine. */
const MAX_DELAY_MS = 60_000
const ITALIAN_GAME = 'e2e4 e7e5 g1f3 b8c6 f1c4'

/** Changes only the queue with one day per move. */
function shortenDay(project: string): void {
  const path = join(project, 'shared/time-controls.ts')
  const source = readFileSync(path, 'utf8')
  expect(source).toContain("'1 day', DAY_MS")
  writeFileSync(path, source.replace("'1 day', DAY_MS", `'1 day', ${SHORT_DAY_MS}`))
}

async function invite(host: ChessPage, pace: string): Promise<string> {
  await host.chooseTimeControl(pace)
  return host.invite()
}

/** Returns everything that the home page shows about the games against these opponents. */
async function readList({ page }: ChessPage, opponents: RegExp) {
  const rows = []
  for (const section of ['Your move', 'Their move', 'Finished']) {
    const links = page.getByRole('region', { name: section }).getByRole('link', { name: opponents })
    for (const link of await links.all()) {
      const deadlines = await link.locator('time').all()
      rows.push({
        section,
        link: await link.getAttribute('href'),
        lines: await link.locator('p').allInnerTexts(),
        deadline: await deadlines[0]?.getAttribute('datetime'),
      })
    }
  }
  return rows
}

/** Returns the ID of the user whom one of the servers has sent this message about the game. */
function waitForPush(servers: ServerProcess[], text: string, gameUrl: string): Promise<string> {
  return eventually(`"${text}" is sent`, () => {
    const lines = servers.flatMap((server) => server.log().split('\n'))
    const line = lines.find((candidate) => candidate.includes(`"${text}" /${new URL(gameUrl).search}`))
    return line && /^Push message for (\S+):/.exec(line)?.[1]
  })
}

/** Steps through the first two moves of a finished game, which the page reads from the log. */
async function expectReplay(player: ChessPage): Promise<void> {
  await player.page.getByLabel('Replay').press('Home')
  for (const square of ['e2, White pawn', 'e4, White pawn', 'e5, Black pawn']) {
    await player.button(square).waitFor()
    await player.click('Next move')
  }
}

it('[GAME-1009, GAME-1010] daily games keep their lists, logs, deadlines and notifications in a move to Cassandra', async () => {
  await using cleanup = new AsyncDisposableStack()
  const project = await buildChess()
  cleanup.defer(() => rmSync(project, { recursive: true }))
  shortenDay(project)

  await using store = await startCassandraStore()
  const settings = {
    PLAYER_KEY: randomBytes(32).toString('hex'),
    MATCH_QUEUES: join(project, 'queues.json'),
    GAME_DIR: join(project, 'dist'),
  }
  await using cluster = new ProcessCluster(settings, { script: join(project, 'server.ts') })
  const embedded = await cluster.addServer()
  await using browser = await openBrowser()

  async function open(name: string, url = embedded.url): Promise<ChessPage> {
    return ChessPage.open(await browser.newPage({ ...PHONE, reducedMotion: 'reduce' }), url, name)
  }

  // Vera invites Boris. Their game stops at his turn.
  const vera = await open('Vera')
  await takeScreenshots([vera.page], 'first-visit')
  const boris = await open('Boris', await invite(vera, '3 days'))
  await takeScreenshots([vera.page, boris.page], 'invite')
  await boris.click('Join the game')
  const [white, black] = await byColor(vera, boris)
  await playMoves([white, black], white === vera ? ITALIAN_GAME : `${ITALIAN_GAME} f8c5`)
  const borisUrl = vera.page.url()
  await takeScreenshots([boris.page], 'game')
  await Promise.all([vera.goHome(), boris.goHome()])

  /** Leaves the game at Vera's turn, and closes the opponent's page. */
  async function moveAndLeave(opponent: ChessPage) {
    await opponent.sees('You play')
    if ((await opponent.status()).includes('Your turn')) await opponent.move('d2d4')
    await opponent.page.close()
  }

  // Sofia is a stranger who comes later, and Judit is a friend who joins while Vera is on her home page.
  await vera.chooseTimeControl('3 days')
  await vera.click('Quick play')
  await vera.click('Done')
  const sofia = await open('Sofia')
  await sofia.chooseTimeControl('3 days')
  await sofia.click('Quick play')
  await moveAndLeave(sofia)

  const juditLink = await invite(vera, '3 days')
  await vera.click('Done')
  const judit = await open('Judit', juditLink)
  await judit.click('Join the game')
  await moveAndLeave(judit)
  for (const name of ['Sofia', 'Judit']) await vera.listedGame('Your move', name).waitFor()

  await playMoves(await quickPlay(vera, boris), SCHOLARS_MATE)
  await Promise.all([vera.click('New game'), boris.click('New game')])

  // Gary accepts a game with the short day, and never returns.
  const gary = await open('Gary', await invite(vera, '1 day'))
  await gary.click('Join the game')
  const [first] = await byColor(vera, gary)
  await gary.page.close()
  if (first === vera) await vera.move('e2e4')
  const garyUrl = vera.page.url()
  await vera.goHome()
  await vera.listedGame('Their move', 'Gary').waitFor()
  const deadlineMs = Date.parse((await readList(vera, /Gary/))[0]?.deadline ?? '')

  const before = await readList(vera, /Boris|Sofia|Judit/)
  expect(before.map(({ section, lines }) => `${section}: ${lines[0]}`)).toEqual([
    'Your move: Sofia',
    'Your move: Judit',
    'Their move: Boris',
    'Finished: Boris',
  ])
  await takeScreenshots([vera.page], 'home')

  await embedded.stop()
  expect(await cluster.run(['export', 'file'])).toMatchObject({ status: 0 })
  expect(await cluster.run(['import', 'file'], store.env)).toMatchObject({ status: 0 })
  const main = await cluster.addServer({ ...store.env, PORT: String(embedded.port) })
  const servers = [main, await cluster.addRegion(main, 'eu', store.env)]
  const restartedAtMs = Date.now()

  await vera.page.reload()
  await vera.listedGame('Finished', 'Boris').waitFor()
  expect(await readList(vera, /Boris|Sofia|Judit/)).toEqual(before)

  // Boris has not reloaded his page.
  await boris.listedGame('Your move', 'Vera').click({ timeout: MAX_DELAY_MS })
  await boris.move(white === vera ? 'f8c5' : 'c2c3')
  await vera.listedGame('Your move', 'Boris').waitFor()

  // A stop of under five minutes is not downtime, so the deadline has not moved. Nobody has this game open.
  const timeout = vera.listedGame('Finished', 'Gary')
  await timeout.waitFor({ timeout: SHORT_DAY_MS + MAX_DELAY_MS })
  expect(Date.now()).toBeGreaterThanOrEqual(deadlineMs)
  expect(Date.now()).toBeLessThan(Math.max(deadlineMs, restartedAtMs) + MAX_DELAY_MS)
  expect(await timeout.innerText()).toMatch(/On time.*Won/s)

  const turnText = `Your move after ${white === vera ? '3… Bc5' : '4. c3'}`
  const winnerId = await waitForPush([embedded, ...servers], 'You won your game', garyUrl)
  expect(await waitForPush(servers, turnText, borisUrl)).toBe(winnerId)
  await takeScreenshots([vera.page], 'moved')

  await vera.listedGame('Finished', 'Boris').click()
  await expectReplay(vera)

  await vera.page.goto(borisUrl)
  await boris.click('Resign')
  await boris.click('Yes, resign')
  await vera.sees('You win')
  await expectReplay(vera)
})
