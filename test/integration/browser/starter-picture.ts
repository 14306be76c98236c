// `npm run pictures` takes the tutorial's screenshots from a project that `gamemesh new` creates.
import { mkdtempDisposableSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { freePorts } from '#support/ports.ts'
import { openBrowser } from '#support/browser/browser.ts'
import {
  createGame,
  drop,
  openSeats,
  openTwoTabs,
  type Seat,
  startServing,
  status,
} from '#support/browser/generated-game.ts'

const ROOT = join(import.meta.dirname, '../../..')
const picture = (name: string) => ({ path: join(ROOT, 'docs/pictures', name) })

async function playOpening([first, second]: [Seat, Seat]) {
  for (const [index, column] of [3, 4, 4, 5, 5, 2, 5, 3].entries()) {
    await drop(index % 2 === 0 ? first : second, column)
  }
  await status(first, 'Your turn')
}

await using cleanup = new AsyncDisposableStack()
const game = join(cleanup.use(mkdtempDisposableSync(join(tmpdir(), 'gamemesh-starter-'))).path, 'my-game')
await createGame(game)

const browser = cleanup.use(await openBrowser())
const port = await freePorts(1)
const url = `http://localhost:${port}`

async function newPage(width: number, height: number) {
  const context = await browser.newContext({
    viewport: { width, height },
    deviceScaleFactor: 1.5,
    reducedMotion: 'reduce',
  })
  return context.newPage()
}

const devServer = cleanup.use(await startServing(`npm run dev -- --port ${port}`, game, url))
const seats = await newPage(960, 680)
await playOpening(await openSeats(seats, url))
await seats.screenshot(picture('starter.png'))
await seats.close()
await devServer[Symbol.asyncDispose]()

const server = cleanup.use(await startServing('npm start', game, url, { PORT: String(port) }))
const tabs = await openTwoTabs(await newPage(390, 660), url)
await playOpening(tabs)
await server[Symbol.asyncDispose]()
await tabs[0].getByText('Reconnecting…').waitFor()
await tabs[0].screenshot(picture('starter-reconnecting.png'))
