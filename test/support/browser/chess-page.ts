import { text as readText } from 'node:stream/consumers'
import type { Page } from 'playwright-core'

type Color = 'White' | 'Black'

type Section = 'Your move' | 'Their move' | 'Finished'

export const SCHOLARS_MATE = 'e2e4 e7e5 f1c4 b8c6 d1h5 g8f6 h5f7'

/** Drives examples/chess as a player or a spectator. Each player needs a separate browser context. */
export class ChessPage {
  readonly page: Page

  constructor(page: Page) {
    this.page = page
  }

  /** Opens the home page, an invite link or, without a name, a spectator link. */
  static async open(page: Page, url: string, name?: string): Promise<ChessPage> {
    await page.goto(url)
    if (name !== undefined) await page.getByLabel('Your name').fill(name)
    return new ChessPage(page)
  }

  button(name: string) {
    return this.page.getByRole('button', { name })
  }

  square(square: string) {
    return this.page.locator(`button[aria-label^="${square}"]`)
  }

  player(color: Color) {
    return this.page.getByRole('group', { name: color })
  }

  /** A row of the home page. */
  listedGame(section: Section, name: string) {
    return this.page.getByRole('region', { name: section }).getByRole('link', { name })
  }

  follow(link: string): Promise<void> {
    return this.page.getByRole('link', { name: link }).click()
  }

  goHome(): Promise<void> {
    return this.follow('My games')
  }

  /** One element for each half move that the server has accepted. */
  get moves() {
    return this.page.getByLabel('Moves').locator('span:not(:first-child)')
  }

  click(name: string): Promise<void> {
    return this.button(name).click()
  }

  sees(text: string | RegExp): Promise<void> {
    return this.page.getByText(text).waitFor()
  }

  status(): Promise<string> {
    return this.page.getByRole('status').innerText()
  }

  /** The page rounds down to a second, or to a tenth of a second in the last 10 seconds. */
  async clockMs(color: Color): Promise<number> {
    const [minutes, seconds] = (await this.player(color).getByRole('timer').innerText()).split(':')
    return Number(minutes) * 60_000 + Number(seconds) * 1000
  }

  /** Creates a lobby, and returns its link. */
  async invite(): Promise<string> {
    await this.click('Invite a friend')
    return this.page.getByLabel('Invite link').inputValue()
  }

  async chooseTimeControl(name: string): Promise<void> {
    await this.page.getByRole('radio', { name }).click()
    await this.page.getByRole('radio', { name, checked: true }).waitFor()
  }

  spectatorLink(): Promise<string> {
    return this.page.getByLabel('Spectator link').inputValue()
  }

  async downloadPgn(): Promise<string> {
    const [download] = await Promise.all([this.page.waitForEvent('download'), this.click('Download PGN')])
    return readText(await download.createReadStream())
  }

  /** Makes a move such as `e2e4`, without waiting for the server. */
  async sendMove(squares: string): Promise<void> {
    await this.sees('Your turn')
    await this.square(squares.slice(0, 2)).click()
    await this.square(squares.slice(2)).click()
  }

  /** Makes a move, and waits until the server has accepted it. */
  async move(squares: string): Promise<void> {
    await this.sees('Your turn')
    const count = await this.moves.count()

    await this.sendMove(squares)
    await this.moves.nth(count).waitFor()
  }
}

export type Players = [white: ChessPage, black: ChessPage]

export async function quickPlay(a: ChessPage, b: ChessPage): Promise<Players> {
  await Promise.all([a.click('Quick play'), b.click('Quick play')])
  return byColor(a, b)
}

/** Starts the game of a lobby that the friend has joined. */
export async function startLobby(host: ChessPage, friend: ChessPage): Promise<Players> {
  await friend.click('I’m ready')
  await host.click('Start the game')
  return byColor(host, friend)
}

export async function rematch(offering: ChessPage, accepting: ChessPage): Promise<Players> {
  await offering.click('Rematch')
  await accepting.click('Accept')
  return byColor(offering, accepting)
}

/** Plays moves such as `e2e4 e7e5` in turns, beginning with the first player. */
export async function playMoves([first, second]: Players, moves: string): Promise<void> {
  for (const [index, move] of moves.split(' ').entries()) await (index % 2 === 0 ? first : second).move(move)
}

/** Waits for a game to start. */
export async function byColor(a: ChessPage, b: ChessPage): Promise<Players> {
  await Promise.all([a.sees('You play'), b.sees('You play')])
  return (await a.status()).includes('You play White') ? [a, b] : [b, a]
}
