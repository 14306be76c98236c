// Playtests whole games. The three in `test/support/leaky-games` were written without knowledge of how the check works.
import { join } from 'node:path'
import { expect, it } from '@jest/globals'
import { callCli } from '#support/cli.ts'
import { LEAKS as LIARS_DICE } from '#support/leaky-games/liars-dice.js'
import { LEAKS as OUTPOSTS } from '#support/leaky-games/outposts.js'
import { LEAKS as SMUGGLERS } from '#support/leaky-games/smugglers.js'
import { ROOT } from '#support/project-files.ts'

/** An asynchronous game, a game of teams and departures, and an open table with returning players and tasks. */
const GAMES = { outposts: OUTPOSTS, smugglers: SMUGGLERS, 'liars-dice': LIARS_DICE }

/** The guide lists each of these kinds under "What a playtest cannot find". */
const KNOWN_MISSES = ['id-numbered-before-shuffle', 'flow-waits-for-decoy', 'log-computer-reasoning']

function playtest(game: string, ...flags: string[]) {
  const path = join(ROOT, 'test/support/leaky-games', `${game}.js`)
  return callCli(['playtest', path, ...(game === 'liars-dice' ? ['--on-task', path] : []), ...flags])
}

it.each(Object.keys(GAMES))('[LEAK-1903] %s raises no alarm in 1,000 games', async (game) => {
  expect(await playtest(game)).toMatchObject({
    stdout: expect.stringContaining('Found 0 bugs in 1,000 games'),
    stderr: expect.not.stringContaining('never named'),
  })
})

const planted = Object.entries(GAMES).flatMap(([game, leaks]) => leaks.map((leak) => ({ game, leak })))

it.each(planted.filter(({ leak }) => !KNOWN_MISSES.includes(leak)))(
  '[LEAK-1900] finds $leak in $game',
  async ({ game, leak }) => {
    const { stdout } = await playtest(game, '--settings', leak)
    expect(stdout).toMatch(/^Bug 1: p\d+ can learn a secret/m)
  },
)

it.each([
  { path: 'examples/cards/rules.js', flags: [] },
  { path: 'examples/party/rules.ts', flags: ['--players', '7', '--max-moves', '40'] },
])('[LEAK-1905] $path raises no alarm', async ({ path, flags }) => {
  expect(await callCli(['playtest', join(ROOT, path), '--games', '300', ...flags])).toMatchObject({
    status: 0,
    stdout: expect.not.stringContaining('export "secrets"'),
    stderr: expect.not.stringContaining('never named'),
  })
})
