import { expect, it } from '@jest/globals'
import { connect } from '#src/client/index.ts'
import { openBrowser } from '#support/browser/browser.ts'
import { visit } from '#support/browser/visit.ts'
import { startCluster, startSession } from '#support/e2e/live-server.ts'
import { eventually } from '#support/eventually.ts'

it('[CON-59, CON-62] the console explains each step of the quick start', async () => {
  await using cleanup = new AsyncDisposableStack()
  const { url, port } = cleanup.adopt(await startCluster(), (cluster) => cluster.close())
  const { page } = await visit(cleanup.use(await openBrowser()), url)
  const headline = (hasText: RegExp) => page.locator('h1', { hasText }).waitFor()
  const hint = page.getByText('such as one started with curl, is not lost')

  const sessionId = await startSession(`http://127.0.0.1:${port + 1}`, 'alice')
  await page.getByRole('button', { name: 'Add 24 players' }).click()
  await headline(/^24 players online.* 1 other session has no connected player/)
  expect(await hint.count()).toBe(0)

  await page.getByRole('button', { name: 'Kill region eu' }).click()
  await headline(/All \d+ affected players relocated to region us\. 1 session remains in eu\.$/)
  await hint.waitFor()

  await eventually('another start relocates the session', async () => {
    expect(await startSession(url, 'alice')).toBe(sessionId)
    return hint.isHidden()
  })

  await Promise.all(
    ['ann', 'bob'].map(async (user) => {
      const session = await (await connect(url)).start(user)
      cleanup.defer(async () => void (await session.exit()))
      await session.play('cards')
    }),
  )
  await page.locator('.stats div', { hasText: /^Matches in play1\s*$/ }).waitFor()
})
