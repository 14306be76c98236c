// `npm run pictures` takes the card game's screenshot from a real game.
import { mkdtempDisposableSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { startCluster } from '#support/e2e/live-server.ts'
import { openBrowser } from '#support/browser/browser.ts'
import { click, openAs, PHONE, status, writeCardsQueue } from '#support/browser/cards-table.ts'

await using cleanup = new AsyncDisposableStack()
const folder = cleanup.use(mkdtempDisposableSync(join(tmpdir(), 'gamemesh-cards-')))
const cluster = await startCluster({ MATCH_QUEUES: writeCardsQueue(folder.path) })
cleanup.defer(() => cluster.close())
const browser = cleanup.use(await openBrowser())

const host = await openAs(await browser.newPage(PHONE), 'Lynx 12', `${cluster.url}/cards?region=eu#new`)
await status(host, 'Invite your friends')
for (const name of ['Otter 42', 'Panda 17', 'Gecko 88']) {
  await openAs(await browser.newPage(PHONE), name, host.url())
  await host.getByText(name).waitFor()
}
await click(host, 'Start the game')
await status(host, 'Your turn')
await host.screenshot({
  path: join(import.meta.dirname, '../../../docs/pictures/cards.png'),
  animations: 'disabled',
})
