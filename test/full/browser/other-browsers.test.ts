// The starter and the console in Firefox and WebKit. `npm run bench -- firefox` measures how soon Firefox reconnects.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect } from '@jest/globals'
import { shell } from '#support/browser/generated-game.ts'
import {
  click,
  openFirefox,
  openWebKit,
  query,
  type Tab,
  waitForText,
} from '#support/browser/other-browsers.ts'
import { createSoloGame, startSoloMatch } from '#support/browser/solo-game.ts'
import { eventually } from '#support/eventually.ts'
import { itNeeding } from '#support/needs.ts'

/** The link to each page, and text that the page shows once it has loaded its data. */
const CONSOLE_PAGES = [
  ['[href="#sessions"]', /^Sessions.*guest/s],
  ['[href^="#players/"]', /^Player.*duel/s],
  ['[href="#leaderboard"]', /No scores/],
  ['[href="#matches"]', /Queues.*duel/s],
  ['[href^="#matches/"]', /deadlineMs/],
  ['[href="#regions"]', /main\s+available/],
  ['[href="#mesh"]', /only server in the mesh/],
  ['[href="#overview"]', /^1 session/],
] as const

let folder: string

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'gamemesh-browsers-'))
  await createSoloGame(folder)
})

afterAll(() => rmSync(folder, { recursive: true, maxRetries: 5 }))

/** Drops a disc, and waits for the computer's. */
async function playRound(tab: Tab): Promise<void> {
  const countDiscs = async () =>
    Number(await tab.evaluate("document.querySelectorAll('#board [data-seat]').length"))
  const before = await countDiscs()
  await click(tab, '#board [aria-disabled=false]')
  await eventually('both discs have landed', async () => (await countDiscs()) === before + 2)
}

/** Collects the page's uncaught errors in its global `problems`. */
async function recordProblems(tab: Tab): Promise<void> {
  await tab.evaluate('window.problems = []')
  for (const type of ['error', 'unhandledrejection'])
    await tab.evaluate(`addEventListener('${type}', (event) => problems.push(event.message ?? event.reason))`)
}

describe.each([
  ['Firefox', openFirefox],
  ['WebKitGTK', openWebKit],
] as const)('%s', (name, open) => {
  const it = itNeeding(name)

  it('[GAME-1300] plays the starter through a killed server and a two-minute outage', async () => {
    await using cleanup = new AsyncDisposableStack()
    const tab = await open(cleanup, folder)
    const match = await startSoloMatch(cleanup, folder, tab)
    await recordProblems(tab)
    await tab.evaluate(`new MutationObserver(() => {
      if (${query('#timer')}.innerText === '0') problems.push('The timer showed 0.')
    }).observe(document.body, { subtree: true, childList: true })`)

    for (const outageMs of [0, 120_000]) {
      await match.outage(outageMs)
      await waitForText(tab, '#connection', /Online/)
      await waitForText(tab, '#timer', /^[1-9]/)
      await playRound(tab)
    }

    await click(tab, '#resign')
    await waitForText(tab, '#detail', /You resigned/)
    expect(await tab.evaluate('problems')).toBe('')
  })

  it('[GAME-1861] plays both offline modes through a reload', async () => {
    await using cleanup = new AsyncDisposableStack()
    const tab = await open(cleanup, folder)
    const { url } = await startSoloMatch(cleanup, folder, tab)
    const readBoard = () => tab.evaluate(`${query('#board')}.innerHTML`)

    await tab.goto(`${url}/?seat=2`)
    await click(tab, '#play-offline')
    await waitForText(tab, 'header', /Play online/)
    await waitForText(tab, '#status', /Your turn/)
    await playRound(tab)
    const board = await readBoard()
    await tab.goto(`${url}/?local=computer`)
    await waitForText(tab, '#status', /Your turn/)
    expect(await readBoard()).toBe(board)
    await playRound(tab)

    for (const column of [1, 2, 1, 2, 1, 2, 1]) {
      if (column === 1) await tab.goto(`${url}/?local=pass`)
      await waitForText(tab, '#status', column === 1 ? /Red’s turn/ : /Yellow’s turn/)
      await click(tab, `[aria-label="Column ${column}"]`)
      await waitForText(tab, '#status', column === 1 ? /Yellow’s turn|wins/ : /Red’s turn/)
    }
    await waitForText(tab, '#status', /Red wins!/)
  })

  it('[GAME-1300] opens every page of the console', async () => {
    await using cleanup = new AsyncDisposableStack()
    const tab = await open(cleanup, folder)
    const { url, dataDir } = await startSoloMatch(cleanup, folder, tab)
    const token = await shell(`DATA_DIR=${dataDir} npx gamemesh token admin`, folder)

    await tab.goto(`${url}/console`)
    await recordProblems(tab)
    await waitForText(tab, 'form', /token/)
    await tab.evaluate(`${query('[name=token]')}.value = '${token.trim()}'`)
    await click(tab, 'form .main')

    for (const [link, text] of CONSOLE_PAGES) {
      await click(tab, link)
      await waitForText(tab, 'main', text)
    }
    expect(await tab.evaluate('problems')).toBe('')

    await click(tab, '[href=lab]')
    await waitForText(tab, 'body', /Informed nodes\s+\d\d of 40/)
  })
})
