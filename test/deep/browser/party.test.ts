import { randomUUID } from 'node:crypto'
import { cpSync, globSync, mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, afterEach, beforeAll, expect, it } from '@jest/globals'
import type { Browser, Page } from 'playwright-core'
import { connect, loginAsGuest } from '#src/client/index.ts'
import { expectAccessible } from '#support/browser/accessibility.ts'
import { openBrowser } from '#support/browser/browser.ts'
import { buildExample } from '#support/browser/example-project.ts'
import { shell } from '#support/browser/generated-game.ts'
import {
  chat,
  click,
  joinRoom,
  openPhone,
  openRoom,
  readRoles,
  sees,
  submitNickname,
  vote,
} from '#support/browser/party-room.ts'
import { takeScreenshots } from '#support/browser/screenshots.ts'
import { ProcessCluster } from '#support/cluster.ts'
import { followGuide } from '#support/guide-project.ts'
import { readProjectFile } from '#support/project-files.ts'
import type { ServerProcess } from '#support/server-process.ts'

/** The React guide's fragments assume the imports of its page, and rules with a log and a timer. */
const REACT_IMPORTS = `import type { Match } from '@gamemesh/client'
import { useMatch } from '@gamemesh/client/react'
import type * as rules from '../rules.ts'`

const cleanup = new AsyncDisposableStack()
const pageErrors: Error[] = []
let folder: string
let browser: Browser
let cluster: ProcessCluster
let server: ServerProcess

beforeAll(async () => {
  folder = cleanup.adopt(await buildExample('party'), (path) => rmSync(path, { recursive: true }))
  const settings = {
    MATCH_QUEUES: join(folder, 'queues.json'),
    GAME_DIR: join(folder, 'dist'),
    PLAYER_KEY: randomUUID(),
  }
  cluster = cleanup.use(new ProcessCluster(settings, { script: join(folder, 'server.ts') }))
  server = await cluster.addServer()

  browser = cleanup.use(await openBrowser())
  browser.on('context', (context) => {
    context.on('weberror', (event) => pageErrors.push(event.error()))
    context.on('dialog', (dialog) => dialog.accept())
  })
})

afterEach(async () => {
  for (const context of browser.contexts()) await context.close()
  expect(pageErrors.splice(0)).toEqual([])
})

afterAll(() => cleanup.disposeAsync())

const messages = (page: Page) => page.getByRole('log').locator('p').allInnerTexts()

it('[GAME-1845] a TV and five phones play through a crash, and play again after one player replaces another', async () => {
  const { tv, link } = await openRoom(browser, server.url)
  const vera = await joinRoom(browser, link, 'Vera')
  const others = await Promise.all(
    ['Maximilianus', 'Priya', 'Tomás', 'June'].map((name) => joinRoom(browser, link, name)),
  )
  await takeScreenshots([tv, vera.page], 'party-waiting')
  await click(vera.page, 'Start the game')
  const { moles, crew } = await readRoles([vera, ...others])
  await chat(crew[0], 'Say', '<b>Hello</b>')
  await chat(moles[0], 'Whisper', 'Any idea?')

  // Two votes are stored before the crash, and one is cast during the outage.
  await vote(crew[0], moles[0])
  await vote(crew[1], moles[0])
  await tv.getByText('Voted').nth(1).waitFor()
  await server.kill()
  await sees(tv, 'Reconnecting…')
  const secondsLeft = await tv.getByRole('timer').innerText()
  await vote(crew[2], moles[0])
  await sleep(1_500)
  expect(await tv.getByRole('timer').innerText()).toBe(secondsLeft)
  await takeScreenshots([tv, crew[2].page], 'party-outage')

  server = await cluster.addServer(server.env)
  for (const mole of moles) await vote(mole, crew[0])
  for (const page of [tv, ...[...crew, ...moles].map((player) => player.page)])
    await sees(page, `${moles[0].name} was voted out, and was a mole.`)
  for (const player of crew) await vote(player, moles[1])
  await vote(moles[1], crew[0])
  await sees(tv, 'The crew wins!')
  await takeScreenshots([tv, vera.page], 'party-result')

  await chat(crew[1], 'Say', 'Again?')
  const [hello, again] = [`${crew[0].name}: <b>Hello</b>`, `${crew[1].name}: Again?`]
  for (const page of [tv, moles[1].page]) await sees(page, again)
  expect(await messages(tv)).toEqual([hello, again])
  expect(await messages(crew[1].page)).toEqual([hello, again])
  expect(await messages(moles[1].page)).toEqual([hello, `${moles[0].name} whispers: Any idea?`, again])

  await click(vera.page, 'Leave')
  await sees(tv, 'Waiting for 1 more')
  const kofi = await joinRoom(browser, link, 'Kofi')
  await click(kofi.page, 'Play again')
  const next = await readRoles([kofi, ...others])
  for (const player of [...next.moles, ...next.crew.slice(1)]) await vote(player, next.crew[0])
  await vote(next.crew[0], next.moles[0])
  await sees(tv, `${next.crew[0].name} was voted out, and was not a mole.`)

  await submitNickname(vera.page, 'Vera')
  await sees(vera.page, 'You will play in the next game.')
  for (const page of [tv, next.moles[0].page]) await expectAccessible(page)
})

it('[GAME-1845, CLIENT-1841] a player corrects the code and the nickname, returns in a new tab, and changes rooms', async () => {
  const { tv, link } = await openRoom(browser, server.url)
  await joinRoom(browser, link, 'Vera')
  const phone = await openPhone(browser)
  await phone.goto(`${server.url}/room/ABCD`)
  await submitNickname(phone, 'vera')
  await phone.getByRole('alert').getByText('code').waitFor()
  await takeScreenshots([phone], 'party-join')
  await expectAccessible(phone)

  await phone.getByLabel('Room code').fill((await tv.locator('.code').innerText()).toLowerCase())
  await click(phone, 'Join')
  await sees(phone, 'That nickname is taken.')
  await submitNickname(phone, 'June')
  await sees(phone, 'Who is playing?')

  const newTab = await phone.context().newPage()
  await phone.close()
  await newTab.addInitScript(`new MutationObserver(() => (window.sawForm ||= !!document.querySelector('.menu form')))
    .observe(document, { childList: true, subtree: true })`)
  await newTab.goto(link)
  await sees(newTab, 'Who is playing?')
  expect(await newTab.evaluate('sawForm')).toBe(false)

  const other = await openRoom(browser, server.url)
  await newTab.goto(other.link)
  await submitNickname(newTab, 'June')
  await sees(newTab, 'Who is playing?')
  await other.tv.reload()
  await sees(other.tv, 'June')
  await click(other.tv, 'Close the room')
  await sees(newTab, 'The room has closed.')

  // The notice is about the previous room, so it must not appear with the link to another one.
  await newTab.goto(link)
  await sees(newTab, 'Enter the code that is on the TV.')
})

it('[GAME-1846] a stranger cannot use the public queue', async () => {
  const { userId, token } = await loginAsGuest(server.url)
  await using session = await (await connect(server.url, { token })).start(userId)

  await expect(session.play('room')).rejects.toMatchObject({ status: 403, code: 'rejected' })
})

it('[GAME-1847] the rules pass their tests and a playtest', async () => {
  await shell('npm test && npx gamemesh playtest rules.ts --players 6 --max-moves 60 --games 20', folder)
})

it('[DOC-964] the code in the React guide and the party guide has no type errors', async () => {
  const codeIn = (guide: string, language: string) =>
    [...readProjectFile(guide).matchAll(new RegExp(`\`\`\`${language}\n(.*?)\`\`\``, 'gs'))].map(
      ([, code = '']) => code,
    )
  const partyGuide = 'docs/build/party-games.md'
  const files = {
    'src/react-guide.tsx': [REACT_IMPORTS, ...codeIn('docs/clients/react.md', 'tsx')],
    'guide/rules.ts': codeIn(partyGuide, 'ts').filter((code) => code.includes('function reduce')),
    'guide/src/main.tsx': codeIn(partyGuide, 'tsx'),
  }

  mkdirSync(join(folder, 'guide/src'), { recursive: true })
  for (const [name, blocks] of Object.entries(files)) {
    expect(blocks).not.toEqual([])
    writeFileSync(join(folder, name), blocks.join('\n'))
  }
  using reactGuide = followGuide('docs/clients/react.md')
  for (const name of ['rules.ts', ...globSync('src/*.tsx', { cwd: reactGuide.folder })])
    cpSync(join(reactGuide.folder, name), join(folder, 'react-guide', name))

  await shell('npx tsc', folder)
})
