// `npm run pictures` takes the chess example's screenshots from a real game.
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { openBrowser } from '#support/browser/browser.ts'
import { PHONE } from '#support/browser/cards-table.ts'
import { ChessPage, playMoves, quickPlay } from '#support/browser/chess-page.ts'
import { buildChess, serveExample } from '#support/browser/example-project.ts'

const PICTURES = join(import.meta.dirname, '../../../docs/pictures')

await using cleanup = new AsyncDisposableStack()
const folder = await buildChess()
cleanup.defer(() => rmSync(folder, { recursive: true }))
const { url } = cleanup.use(await serveExample(folder))
const browser = cleanup.use(await openBrowser())

const open = async (name: string) => ChessPage.open(await browser.newPage(PHONE), url, name)
const [white, black] = await quickPlay(await open('Vera'), await open('Mikhail'))
await playMoves([white, black], 'e2e4 e7e5 g1f3 b8c6 f1c4 f8c5 b2b4 c5b4 c2c3 b4a5 d2d4 e5d4 e1g1 g8e7')

await white.sees('Your turn')
await white.square('f3').click()
await white.page.setViewportSize({ width: 1040, height: 760 })
await black.page.setViewportSize({ width: 390, height: 820 })

await white.page.screenshot({ path: join(PICTURES, 'chess.png') })
await black.page.screenshot({ path: join(PICTURES, 'chess-phone.png') })
