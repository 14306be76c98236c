// Drives the pages of examples/party.
import type { Browser, Page } from 'playwright-core'

const TV = { viewport: { width: 1280, height: 720 } }
const PHONE = { viewport: { width: 375, height: 667 }, hasTouch: true }

export interface Player {
  readonly name: string
  readonly page: Page
}

export const click = (page: Page, name: string) => page.getByRole('button', { name }).click()
export const sees = (page: Page, text: string) => page.getByText(text).waitFor()
export const openPhone = async (browser: Browser) => (await browser.newContext(PHONE)).newPage()

export async function openRoom(browser: Browser, url: string): Promise<{ tv: Page; link: string }> {
  const tv = await browser.newPage(TV)
  await tv.goto(`${url}/tv`)
  await click(tv, 'Open a room')
  return { tv, link: String(await tv.getByRole('link', { name: 'Join this room' }).getAttribute('href')) }
}

export async function submitNickname(page: Page, name: string): Promise<void> {
  await page.getByLabel('Nickname').fill(name)
  await click(page, 'Join')
}

export async function joinRoom(browser: Browser, link: string, name: string): Promise<Player> {
  const page = await openPhone(browser)
  await page.goto(link)
  await submitNickname(page, name)
  await page.getByRole('log').waitFor()
  return { name, page }
}

/** Waits until each of five players has a role. */
export async function readRoles(players: readonly Player[]) {
  const moles: Player[] = []
  const crew: Player[] = []
  for (const player of players) {
    const isMole = (await player.page.locator('.card strong').innerText()) === 'You are a mole'
    if (isMole) moles.push(player)
    else crew.push(player)
  }
  if (moles.length !== 2 || crew.length !== 3) throw new Error(`the game has ${moles.length} moles`)
  return { moles: moles as [Player, Player], crew: crew as [Player, Player, Player] }
}

export async function chat({ page }: Player, button: 'Say' | 'Whisper', text: string): Promise<void> {
  await page.getByLabel('Message').fill(text)
  await click(page, button)
  await page.getByRole('log').getByText(text).waitFor()
}

export const vote = (voter: Player, suspect: Player) => click(voter.page, suspect.name)
