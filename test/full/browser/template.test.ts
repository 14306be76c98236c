// The starter's less common paths. test/deep/browser/template.test.ts has the main ones.
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, afterEach, beforeAll, describe, expect, it } from '@jest/globals'
import type { Browser, WebSocketRoute } from 'playwright-core'
import { openBrowser } from '#support/browser/browser.ts'
import {
  button,
  createGame,
  discs,
  drop,
  inTurnOrder,
  openTwoTabs,
  playUntilEnd,
  shell,
  startServing,
  status,
} from '#support/browser/generated-game.ts'
import { takeScreenshots } from '#support/browser/screenshots.ts'
import { openDistantNetworks } from '#support/e2e/distant-networks.ts'
import { eventually } from '#support/eventually.ts'
import { freePorts } from '#support/ports.ts'
import { readProjectFile, ROOT } from '#support/project-files.ts'

const SESSION_NOT_FOUND = 4404

let folder: string
let game: string
let browser: Browser

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'gamemesh-template-'))
  game = join(folder, 'My Game')
  browser = await openBrowser()

  await createGame(game)
})

afterEach(async () => {
  for (const context of browser.contexts()) await context.close()
})

afterAll(async () => {
  await browser.close()
  rmSync(folder, { recursive: true })
})

async function newPage() {
  const context = await browser.newContext({ reducedMotion: 'reduce' })
  return context.newPage()
}

it('[GAME-620] an installed package creates the same project, with a key of its own', async () => {
  const other = join(folder, 'other')
  await shell('mkdir ../other && npx gamemesh new ../other', game)

  const copied = readdirSync(join(ROOT, 'template')).filter((name) => name !== '_gitignore')
  expect(readdirSync(other).sort()).toEqual([...copied, '.env', '.gitignore', 'vendor'].sort())
  expect(await shell('cksum vendor/*', other)).toBe(await shell('cksum vendor/*', game))

  expect(readFileSync(join(other, '.env'), 'utf8')).not.toBe(readFileSync(join(game, '.env'), 'utf8'))
  expect(statSync(join(other, '.env')).mode & 0o777).toBe(0o600)

  const secrets = ['.env', '.env.eu', 'data/a', 'data.2/a', 'backups/a', 'game.export.unfinished']
  const sources = '.env.example src/data/a src/data.ts vendor/*'
  const ignored = await shell(`git init --quiet && git check-ignore ${secrets.join(' ')} ${sources}`, other)
  expect(ignored.trim().split('\n')).toEqual(secrets)
})

async function startCluster(cleanup: AsyncDisposableStack) {
  const port = await freePorts(3)
  const url = `http://localhost:${port}`
  cleanup.use(await startServing(`npm run cluster -- --port ${port}`, game, url))
  await eventually('both regions have joined', async () => {
    const { regions } = (await (await fetch(`${url}/game/regions`)).json()) as { regions: unknown[] }
    return regions.length === 2
  })
  return { port, url }
}

it('[CLIENT-1501] visitors in different regions play each other', async () => {
  await using cleanup = new AsyncDisposableStack()
  using networks = await openDistantNetworks((await startCluster(cleanup)).port)
  const [ann, bob] = await Promise.all([newPage(), newPage()])
  await Promise.all([ann.goto(networks.europeUrl), bob.goto(networks.americaUrl)])

  const [first, second] = await inTurnOrder(ann, bob)
  await drop(first, 4)
  await drop(second, 3)
  await discs(first).nth(1).waitFor()
  await takeScreenshots([ann, bob], 'starter-distant')
})

it('[CLI-871] npm run cluster keeps a match running while the console kills a region', async () => {
  await using cleanup = new AsyncDisposableStack()
  const { port, url } = await startCluster(cleanup)

  const [first, second] = await openTwoTabs(await newPage(), url)
  await drop(first, 1)
  const [region] = /\b(eu|us)\b/.exec(await shell('npx gamemesh sessions list', game)) ?? []

  const consolePage = await newPage()
  await consolePage.goto(`${url}/console`)
  const command = await consolePage.getByText(/^npx /).innerText()
  await consolePage.getByLabel('Operator token').fill(await shell(command, game))
  await consolePage.keyboard.press('Enter')
  await button(consolePage, `Kill region ${region}`).click()
  await eventually('the region is down', async () => {
    const response = await fetch(`http://127.0.0.1:${port + (region === 'eu' ? 1 : 2)}/health`).catch(
      () => {},
    )
    return !response
  })

  await drop(second, 2)
  await drop(first, 3)
  expect(await discs(first).count()).toBe(3)
})

it('[GAME-1] a lone visitor queues again when the ticket times out', async () => {
  const { duel } = JSON.parse(readFileSync(join(game, 'queues.json'), 'utf8'))
  writeFileSync(join(game, 'short.json'), JSON.stringify({ duel: { ...duel, timeout_seconds: 1 } }))
  const port = String(await freePorts(1))
  const url = `http://localhost:${port}`
  const env = { PORT: port, MATCH_QUEUES: 'short.json', DATA_DIR: 'data.short' }
  await using cleanup = new AsyncDisposableStack()
  cleanup.use(await startServing('npm start', game, url, env))

  const page = await newPage()
  await Promise.all([
    page.waitForResponse((response) => response.ok() && response.request().postDataJSON()?.number === 2),
    page.goto(url),
  ])
  await status(page, 'Looking for an opponent')
})

it('[GAME-901] a lone visitor plays the computer, resigns without a cooldown, and finishes the next game', async () => {
  writeFileSync(join(game, 'original.json'), readProjectFile('template/queues.json'))
  const port = String(await freePorts(1))
  const url = `http://localhost:${port}`
  const env = { PORT: port, MATCH_QUEUES: 'original.json', DATA_DIR: 'data.alone' }
  await using cleanup = new AsyncDisposableStack()
  cleanup.use(await startServing('npm start', game, url, env))

  const page = await newPage()
  await page.goto(url)
  await drop(page, 1)
  await page.reload()
  await page.getByText('Computer', { exact: true }).waitFor()
  await button(page, 'Resign').click()
  await status(page, 'You lose')

  await button(page, 'Play again').click()
  await playUntilEnd(page)
  expect(await page.locator('#detail').innerText()).toMatch(/Four in a row|The board is full/)
})

describe('npm start', () => {
  let url: string
  let server: AsyncDisposable

  beforeAll(async () => {
    url = `http://localhost:${await freePorts(1)}`
    server = await startServing('npm start', game, url, { PORT: new URL(url).port })
  })

  afterAll(async () => server[Symbol.asyncDispose]())

  it('[GAME-1] a page whose session is gone returns to its match by itself', async () => {
    const page = await newPage()
    const sockets: WebSocketRoute[] = []
    await page.routeWebSocket(/\/live/, (socket) => {
      socket.connectToServer()
      sockets.push(socket)
    })
    const [first, second] = await openTwoTabs(page, url)
    await drop(first, 1)

    await Promise.all([page.waitForEvent('load'), sockets.at(-1)?.close({ code: SESSION_NOT_FOUND })])

    await drop(second, 2)
    await drop(first, 3)
    expect(await discs(first).count()).toBe(3)
  })

  it('[GAME-1, GAME-2200] a player who resigns loses, and the page waits out the cooldown before the next match', async () => {
    const [winner, loser] = await openTwoTabs(await newPage(), url)
    await button(loser, 'Resign').click()
    await Promise.all([status(winner, 'You win!'), loser.getByText('You resigned.').waitFor()])

    for (const page of [loser, winner]) await button(page, 'Play again').click()
    await inTurnOrder(winner, loser)
  })

  it('[GAME-900] a player who closed the tab sees the result on the next visit, and only then', async () => {
    const [winner, loser] = await openTwoTabs(await newPage(), url)
    await drop(winner, 1)
    const address = winner.url()
    await winner.close()
    await button(loser, 'Resign').click()
    await loser.getByText('You resigned.').waitFor()

    const returned = await loser.context().newPage()
    await returned.goto(address)
    await status(returned, 'You win!')
    expect(await discs(returned).count()).toBe(1)

    await returned.reload()
    await status(returned, 'Looking for an opponent')

    // A ticket that stayed in the queue would be matched in another test.
    const opponent = await newPage()
    await opponent.goto(url)
    await inTurnOrder(returned, opponent)
  })

  it('[GAME-1] a match that an operator ends during a move is shown as neither a draw nor an error', async () => {
    const page = await newPage()
    const matchId = Promise.withResolvers<string>()
    const ended = Promise.withResolvers<void>()
    // The move's first copy is lost on the socket, and its retries arrive after the end.
    await page.context().routeWebSocket(/\/live/, (socket) => {
      const upstream = socket.connectToServer()
      socket.onMessage((text) => {
        const message = JSON.parse(String(text))
        if (message.type === 'move') matchId.resolve(message.match_id)
        else upstream.send(text)
      })
    })
    await page.context().route('**/moves', (route) => ended.promise.then(() => route.continue()))
    const [first, second] = await openTwoTabs(page, url)
    await button(first, 'Column 1').click()

    await shell(`npx gamemesh matches end ${await matchId.promise}`, game)
    await status(first, 'Game over')
    const response = first.waitForResponse('**/moves')
    ended.resolve()
    await response

    for (const tab of [second, first]) await tab.getByText('The match ended without a result.').waitFor()
  })
})
