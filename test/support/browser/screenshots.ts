import { join } from 'node:path'
import type { Page } from 'playwright-core'

/** Set this variable to a folder to keep screenshots. */
const SCREENSHOTS = process.env['GAMEMESH_TEST_SCREENSHOTS']

export async function takeScreenshots(pages: readonly Page[], step: string): Promise<void> {
  if (!SCREENSHOTS) return
  for (const [index, page] of pages.entries())
    await page.screenshot({ path: join(SCREENSHOTS, `${step}-${index + 1}.png`) })
}
