// `npm run pictures` takes the party example's screenshots from a real game.
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { openBrowser } from '#support/browser/browser.ts'
import { buildExample, serveExample } from '#support/browser/example-project.ts'
import { chat, click, joinRoom, openRoom, readRoles, vote } from '#support/browser/party-room.ts'

const PICTURES = join(import.meta.dirname, '../../../docs/pictures')

await using cleanup = new AsyncDisposableStack()
const folder = cleanup.adopt(await buildExample('party'), (path) => rmSync(path, { recursive: true }))
const { url } = cleanup.use(await serveExample(folder))
const browser = cleanup.use(await openBrowser())

const { tv, link } = await openRoom(browser, url)
const first = await joinRoom(browser, link, 'Vera')
const others = await Promise.all(
  ['Mikhail', 'Priya', 'Tomás', 'June'].map((name) => joinRoom(browser, link, name)),
)
await click(first.page, 'Start the game')

const { moles, crew } = await readRoles([first, ...others])
await vote(crew[0], moles[1])
await vote(moles[0], crew[1])
await chat(crew[0], 'Say', `${moles[1].name}, that was vague`)
await chat(moles[1], 'Whisper', `Vote for ${crew[1].name}!`)
await chat(crew[2], 'Say', 'I trust nobody')

await tv.screenshot({ path: join(PICTURES, 'party-tv.png') })
await moles[0].page.screenshot({ path: join(PICTURES, 'party-phone.png') })
