import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from '@jest/globals'
import { openBrowser } from '#support/browser/browser.ts'
import { button, discs, drop, inTurnOrder, status } from '#support/browser/generated-game.ts'
import { ROOT } from '#support/project-files.ts'
import { eventually } from '#support/eventually.ts'
import { followGuide } from '#support/guide-project.ts'
import { BackgroundProcess } from '#support/server-process.ts'

it('[DOC-996] the game of docs/build/async-matches.md runs under Vite, and its hook gets turns and results', async () => {
  await using cleanup = new AsyncDisposableStack()
  const { folder } = cleanup.use(followGuide('docs/build/async-matches.md'))
  writeFileSync(join(folder, '.env'), `PLAYER_KEY=${'k'.repeat(32)}`)

  const vite = new BackgroundProcess({
    name: 'vite',
    folder,
    args: [join(ROOT, 'node_modules/vite/bin/vite.js'), '--port=0', '--configLoader=native'],
    // Without CI, Vite exits when its stdin ends.
    env: { CI: 'true', NO_COLOR: '1' },
  })
  cleanup.defer(async () => {
    vite.child.kill()
    await vite.exited
  })
  const url = await eventually('Vite prints its URLs', () => /Seats: +(\S+)\/seats/.exec(vite.log())?.[1])
  const printed = (text: string) => eventually(`the hook prints ${text}`, () => vite.log().includes(text))

  const browser = cleanup.use(await openBrowser())
  const [ann, bob] = [await browser.newPage(), await browser.newPage()]
  const link = (page: typeof ann, name: string) => page.getByRole('link', { name })

  // A stranger arrives after the first player has gone back to the list.
  await ann.goto(url)
  await status(ann, 'Your games')
  await button(ann, 'Play a stranger').click()
  await status(ann, 'Waiting for an opponent')
  await link(ann, 'Your games').click()
  await link(ann, 'Waiting for an opponent').waitFor()

  await bob.goto(url)
  await status(bob, 'Your games')
  await button(bob, 'Play a stranger').click()
  await link(ann, 'move, until').waitFor()
  await link(ann, 'move, until').click()
  const [first, second] = await inTurnOrder(ann, bob)
  await drop(first, 1)
  await second.getByRole('timer').getByText('72h').waitFor()
  await printed('It is your move.')

  // A player who has resigned can still see the board, and play a rematch.
  await button(second, 'Resign').click()
  await printed('Your game is over.')
  await link(second, 'Your games').click()
  await link(second, 'Finished').click()
  await status(second, 'You lose')
  expect(await discs(second).count()).toBe(1)

  await button(second, 'Play again').click()
  await status(second, 'Waiting for an opponent')
  await button(first, 'Play again').click()
  await inTurnOrder(first, second)
  expect(await discs(second).count()).toBe(0)

  // An invite starts a match while its host is away.
  await link(ann, 'Your games').click()
  await link(ann, 'Finished').waitFor()
  await button(ann, 'Invite a friend').click()
  const invite = await ann.getByText('?invite=').innerText()
  await ann.close()
  await bob.goto(invite)
  await status(bob, 'turn')
  await link(bob, 'Your games').click()
  await link(bob, 'move, until').nth(1).waitFor()
})
