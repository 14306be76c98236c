// Drives the pages of examples/boardgame-io.
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from '@jest/globals'
import type { Page } from 'playwright-core'
import { buildExample } from './example-project.ts'

export const ROUNDS = 6

export interface ShownRound {
  readonly gem: string
  readonly mine: number
  readonly theirs: number
}

/** Gives the players ten minutes for a turn, so that a busy machine cannot run out their time. */
export async function buildAuction(): Promise<string> {
  const folder = await buildExample('boardgame-io')
  const path = join(folder, 'rules.ts')
  writeFileSync(path, readFileSync(path, 'utf8').replace(/turnSeconds: \d+/, 'turnSeconds: 600'))
  return folder
}

export const click = (page: Page, name: string) => page.getByRole('button', { name, exact: true }).click()
export const sees = (page: Page, text: string | RegExp) => page.getByText(text).waitFor()

const cards = (page: Page) => page.getByRole('group', { name: 'Your cards' }).getByRole('button')
const rounds = (page: Page) => page.getByRole('list', { name: 'Rounds' }).getByRole('listitem')

export async function openMenu(page: Page, url: string, name: string): Promise<void> {
  await page.goto(url)
  await page.getByLabel('Your name').fill(name)
}

/** Waits until the player can bid, so that the hand is complete. */
export async function readHand(page: Page): Promise<number[]> {
  await sees(page, 'Choose your bid.')
  return (await cards(page).allInnerTexts()).map(Number)
}

export function readNames(page: Page): Promise<string[]> {
  return page.getByRole('list', { name: 'Players' }).locator('b').allInnerTexts()
}

export async function readRounds(page: Page): Promise<ShownRound[]> {
  return Promise.all(
    (await rounds(page).all()).map(async (round) => {
      const [mine, theirs] = await round.locator('span').allInnerTexts()
      const gem = await round.getByRole('img').getAttribute('aria-label')
      return { gem: String(gem), mine: Number(mine), theirs: Number(theirs) }
    }),
  )
}

/** Bids the highest card, because a player who runs out of time bids the lowest. Does not wait for the server. */
export async function bid(page: Page): Promise<void> {
  await cards(page).last().click()
}

export async function waitForRounds(pages: readonly Page[], count: number): Promise<void> {
  for (const page of pages)
    await rounds(page)
      .nth(count - 1)
      .waitFor()
}

/** Bids on every page until `count` rounds have been played. */
export async function playUntil(pages: readonly [Page, ...Page[]], count: number): Promise<void> {
  for (let played = await rounds(pages[0]).count(); played < count; played++) {
    await Promise.all(pages.map(bid))
    await waitForRounds(pages, played + 1)
  }
}

/** Checks that both boards show the same rounds and winner, and that each card was bid once, from the highest down. */
export async function expectSameEnd(pages: readonly [Page, Page], hands: readonly number[][]): Promise<void> {
  const [first, second] = await Promise.all([readRounds(pages[0]), readRounds(pages[1])])
  expect(second).toEqual(first.map(({ gem, mine, theirs }) => ({ gem, mine: theirs, theirs: mine })))
  expect([first, second].map((shown) => shown.map(({ mine }) => mine).toReversed())).toEqual(hands)

  const [firstName, secondName] = await readNames(pages[0])
  const statuses = await Promise.all(pages.map((page) => page.getByRole('status').innerText()))
  expect([
    ['You win!', `${firstName} wins.`],
    [`${secondName} wins.`, 'You win!'],
  ]).toContainEqual(statuses)
}
