import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { expect } from '@jest/globals'
import type { Page } from 'playwright-core'

const AXE = readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8')

export async function expectAccessible(page: Page): Promise<void> {
  expect(await findViolations(page)).toEqual([])
  expect(await page.evaluate('document.documentElement.scrollWidth > innerWidth')).toBe(false)
}

/** The themes differ only in their colors, so the dark one needs only the rules about color. */
export async function expectAccessibleInBothThemes(page: Page): Promise<void> {
  await expectAccessible(page)

  await page.emulateMedia({ colorScheme: 'dark' })
  expect(await findViolations(page, { runOnly: ['color-contrast', 'link-in-text-block'] })).toEqual([])
  await page.emulateMedia({ colorScheme: 'light' })
}

export async function findViolations(page: Page, options: object = {}, selector?: string): Promise<string[]> {
  if (!(await page.evaluate("'axe' in window"))) await page.evaluate(AXE)

  // Without `resultTypes`, axe also describes every element that passes, which is slow.
  return page.evaluate(`axe
    .run(${selector ? JSON.stringify(selector) : 'document'}, ${JSON.stringify({ ...options, resultTypes: ['violations'] })})
    .then(({ violations }) => violations.map(({ id, nodes }) => id + ': ' + nodes[0].html))`)
}
