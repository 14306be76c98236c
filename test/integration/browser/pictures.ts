// `npm run pictures` takes the documentation's screenshots from a real cluster whose eu region is killed.
import { join } from 'node:path'
import { startCluster } from '#support/e2e/live-server.ts'
import { openBrowser } from '#support/browser/browser.ts'

const FOLDER = join(import.meta.dirname, '../../../docs/pictures')
const VIEWPORT = { width: 1_000, height: 576 }
/** Long enough for the players to settle on the map. */
const ANIMATION_MS = 2_000

await using cleanup = new AsyncDisposableStack()
const cluster = await startCluster()
cleanup.defer(() => cluster.close())
const browser = cleanup.use(await openBrowser())
const page = await browser.newPage({ locale: 'en-US', viewport: VIEWPORT, deviceScaleFactor: 1.5 })

await page.goto(cluster.url)
await page.getByRole('button', { name: /Add 24/ }).click()
await page.getByRole('heading', { name: /^24 players online/ }).waitFor()
await page.waitForTimeout(ANIMATION_MS)
await page.getByRole('button', { name: 'Kill region eu' }).click()
await page.getByRole('heading', { name: /All \d+ affected players relocated to region us\.$/ }).waitFor()
await page.getByText('of 24 checked').waitFor()
await page.getByText('Servers reporting: 2 of 3').waitFor()
await page.waitForTimeout(ANIMATION_MS)
for (const colorScheme of ['light', 'dark'] as const) {
  await page.emulateMedia({ colorScheme })
  await page.screenshot({ path: join(FOLDER, `failover-${colorScheme}.png`), animations: 'disabled' })
}
