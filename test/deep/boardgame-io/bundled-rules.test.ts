// Loads the adapter and boardgame.io through the server's bundler and sandbox.
import { expect, it } from '@jest/globals'
import type { BoardgameRules } from '#src/boardgame-io/index.ts'
import { connect } from '#src/client/index.ts'
import { startMatch } from '#src/testing/index.ts'
import { loadTestRules } from '#src/testing/load-rules.ts'
import { runPlaytest } from '#src/testing/playtest/playtest.ts'
import type { Auction } from '#support/boardgame-io/games.ts'
import { NEWEST, OLDEST, VERSIONS, writeRules } from '#support/boardgame-io/versions.ts'
import { ProcessCluster } from '#support/cluster.ts'

const QUEUE = {
  teams: 2,
  teamSize: 1,
  minPlayers: 2,
  backfill: false,
  awayMs: undefined,
  maxDurationMs: 3_600_000,
}
const OPTIONS = `{
  turnSeconds: 60,
  log: true,
  secrets: ({ G, playerID }) => [{ in: [G.deck, ...G.hands.filter((_, seat) => String(seat) !== playerID)] }],
}`
const LEAKY_AUCTION = `{
  ...auction,
  playerView: (context) => ({ ...auction.playerView(context), isNextCardHigh: context.G.deck[0] > 10 }),
}`
const GROWING_WORKSHOP = `{
  ...workshop,
  moves: { finish: ({ G }) => void G.draws.push(...Array(500).fill(0.5)) },
}`
/** boardgame.io does not allow an event in `endIf`. */
const BROKEN_WORKSHOP = `{ ...workshop, endIf: ({ ctx, events }) => void (ctx.numMoves > 0 && events.endGame()) }`
const CENSORED_WORKSHOP = `{
  ...workshop,
  plugins: [{ name: 'censor', isInvalid: ({ G, ctx }) => ctx.turn > 1 && 'The trap is ' + G.trap }],
}`

function playtest(path: string) {
  const options = { queue: QUEUE, games: 2, seed: 1, data: undefined, onTask: undefined }
  return runPlaytest(loadTestRules(path), { ...options, signal: new AbortController().signal })
}

it('[BGIO-2516] a game plays to its end in the sandbox, and a playtest finds no bug in it', async () => {
  const path = writeRules(OLDEST, 'auction', OPTIONS)
  const match = await startMatch<BoardgameRules<Auction>>(path, { players: ['ann', 'bob'] })
  match.move('bob', { move: 'bid', args: [2] })
  expect([match.moves('ann').length, match.moves('bob')]).toEqual([3, []])

  match.move('ann', { move: 'bid', args: [1] })
  for (const userId of ['bob', 'ann']) match.move(userId, { move: 'roll' })
  expect(match.result).toMatchObject({ winner: expect.stringMatching(/ann|bob/) })

  expect(await playtest(path)).toMatchObject({ gameCount: 2, findings: [], mayHaveUncheckedSecrets: false })
})

it('[BGIO-2516] a playtest finds a leak in playerView through the secrets option', async () => {
  const { findings } = await playtest(writeRules(NEWEST, LEAKY_AUCTION, OPTIONS))
  expect(findings[0]?.message).toContain('isNextCardHigh')
})

it('[BGIO-2602] a playtest reports an honest game that outgrows the limit', async () => {
  const { findings } = await playtest(writeRules(NEWEST, GROWING_WORKSHOP, '{ undo: 1 }'))
  expect(findings[0]?.message).toMatch(/the state outgrew 16 KiB.*max_state_kib.*undo/)
})

it.each(VERSIONS)(
  '[BGIO-2603] a playtest says why $name has rejected an event, even if a timer runs',
  async (version) => {
    const { findings } = await playtest(writeRules(version, BROKEN_WORKSHOP, '{ turnSeconds: 60 }'))
    expect(findings[0]?.message).toMatch(
      /^the move event failed: .*Events must be called from moves.*rules\.js:\d+/s,
    )
  },
)

it('[BGIO-2603] a playtest quotes the reason of a plugin that has rejected every move', async () => {
  const { findings } = await playtest(writeRules(NEWEST, CENSORED_WORKSHOP, '{}'))
  expect(findings[0]?.message).toMatch(/the game is stuck.*censor plugin.*The trap is 13/)
})

it('[BGIO-2603] a server logs the reason as one error, and the player does not get it', async () => {
  const rules = writeRules(NEWEST, BROKEN_WORKSHOP, '{}')
  await using cluster = new ProcessCluster({ LOG_LEVEL: 'warn' })
  const server = await cluster.addServer({ MATCH_QUEUES: { solo: { teams: 1, team_size: 1, rules } } })
  const session = await (await connect(server.url)).start<BoardgameRules>('ann')
  try {
    const match = await session.createLobby('solo')
    await match.start()
    for (let attempt = 0; attempt < 3; attempt++)
      await expect(match.move({ move: 'finish' })).rejects.toThrow(
        /^The rules of this game failed, and nothing was changed\.$/,
      )
  } finally {
    session.disconnect()
  }

  await server.stop()
  expect(server.log().match(/Events must be called from moves/g)).toHaveLength(1)
})
