import type { Browser, BrowserContextOptions, Page } from 'playwright-core'

export interface Visit {
  readonly page: Page
  /** Script errors and content security policy violations. */
  readonly browserErrors: readonly string[]
  /** The hosts that the page sent requests to. */
  readonly hosts: ReadonlySet<string>
}

/** Opens a page. Animations are off by default, because the browser renders them without a GPU. */
export async function visit(browser: Browser, url: string, options?: BrowserContextOptions): Promise<Visit> {
  const page = await browser.newPage({ locale: 'en-US', reducedMotion: 'reduce', ...options })
  const browserErrors: string[] = []
  const hosts = new Set<string>()

  page.on('console', (message) => message.type() === 'error' && browserErrors.push(message.text()))
  page.on('pageerror', (error) => browserErrors.push(error.message))
  page.on('request', (request) => request.url().startsWith('http') && hosts.add(new URL(request.url()).host))

  await page.goto(url)
  return { page, browserErrors, hosts }
}

/** Stops the page's timers and animation frames. Call it once per page. */
export function pauseClock(page: Page): Promise<void> {
  // The time must still be in the future when the page receives it.
  return page.clock.pauseAt(Date.now() + 3_600_000)
}
