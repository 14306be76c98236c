// `npm run bench -- firefox [<seconds>...]`. See bench/README.md.
import { mkdtempDisposableSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { openFirefox, type Tab, waitForText } from '../test/support/browser/other-browsers.ts'
import { createSoloGame, type SoloMatch, startSoloMatch } from '../test/support/browser/solo-game.ts'

const DEFAULT_OUTAGES = [135, 135, 135, 90, 90, 90, 30, 30, 30]
const TARGET_SECONDS = 5

const outages = process.argv.length > 2 ? process.argv.slice(2).map(Number) : DEFAULT_OUTAGES

await using cleanup = new AsyncDisposableStack()
// The browsers have their own process groups, so Ctrl-C does not reach them.
process.once('SIGINT', () => void cleanup.disposeAsync().finally(() => process.exit(130)))
const folder = cleanup.use(mkdtempDisposableSync(join(tmpdir(), 'gamemesh-bench-'))).path
await createSoloGame(folder)

async function measure(tab: Tab, match: SoloMatch, outageSeconds: number): Promise<void> {
  await match.outage(outageSeconds * 1_000)

  const readyAtMs = performance.now()
  await waitForText(tab, '#connection', /Online/)
  const seconds = (performance.now() - readyAtMs) / 1_000

  console.log(
    `Outage of ${outageSeconds} s: online after ${seconds.toFixed(1)} s (target: ${TARGET_SECONDS} s)`,
  )
  if (seconds > TARGET_SECONDS) process.exitCode = 1
}

// The outages overlap, but the matches start one at a time, because an overloaded server would not serve the page.
const measurements = []
for (const seconds of outages) {
  const tab = await openFirefox(cleanup, folder)
  measurements.push(measure(tab, await startSoloMatch(cleanup, folder, tab), seconds))
}
await Promise.all(measurements)
