import type { Browser, BrowserContextOptions, Page } from 'playwright-core'
import { eventually } from '../../support/eventually.ts'

const browserErrors: string[] = []

/** Returns the pages' errors since the last call. Connection errors are expected, because tests stop servers. */
export function takeBrowserErrors(): string[] {
  return browserErrors.splice(0).filter((text) => !/WebSocket|ERR_CONNECTION/.test(text))
}

export async function openConsole(
  browser: Browser,
  url: string,
  options: BrowserContextOptions = {},
): Promise<Page> {
  const context = await browser.newContext({ locale: 'en-US', ...options })
  const page = await context.newPage()
  page.on('console', (message) => {
    // The API responds with 404 for a player who has no score or no ticket.
    const isExpected = message.location().url.includes('/game/players/') && message.text().includes('404')
    if (message.type() === 'error' && !isExpected) browserErrors.push(message.text())
  })
  page.on('pageerror', (error) => browserErrors.push(String(error)))
  await page.goto(url)
  await page.waitForSelector('main')
  return page
}

export const headline = (page: Page) => page.locator('h1').first().textContent()

export async function waitForHeadline(page: Page, expected: RegExp): Promise<void> {
  await eventually(`the page says ${expected}`, async () => expected.test((await headline(page)) ?? ''))
}
