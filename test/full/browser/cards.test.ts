// test/deep/browser/cards.test.ts has the card game's main paths.
import { join } from 'node:path'
import { expect, it } from '@jest/globals'
import { openBrowser } from '#support/browser/browser.ts'
import { openAs, PHONE, status } from '#support/browser/cards-table.ts'
import { takeScreenshots } from '#support/browser/screenshots.ts'
import { ProcessCluster } from '#support/cluster.ts'
import { openDistantNetworks } from '#support/e2e/distant-networks.ts'
import { ROOT } from '#support/project-files.ts'

it('[CLIENT-1501] quick play seats visitors from different regions at one table', async () => {
  await using cluster = new ProcessCluster({ MATCH_QUEUES: join(ROOT, 'examples/queues.json') })
  using networks = await openDistantNetworks((await cluster.addLocalServers()).main.port)
  await using browser = await openBrowser()

  const quickPlay = async (name: string, url: string) =>
    openAs(await browser.newPage({ ...PHONE, reducedMotion: 'reduce' }), name, `${url}/cards#quick`)
  const pages = await Promise.all([
    quickPlay('Ann', networks.europeUrl),
    quickPlay('Bob', networks.americaUrl),
  ])

  for (const page of pages) await status(page, /Your turn|’s turn/)
  const tickets = ['Ann', 'Bob'].map(async (name) =>
    (await fetch(`${networks.europeUrl}/game/players/${name}/ticket`)).json(),
  )
  const [ann, bob] = await Promise.all(tickets)
  expect(ann.match.match_id).toBe(bob.match.match_id)
  await takeScreenshots(pages, 'cards-distant')
})
