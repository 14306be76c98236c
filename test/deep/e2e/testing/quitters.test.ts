// Chess and the boardgame.io example need their own packages, so the tests that install those packages check them.
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it } from '@jest/globals'
import { startMatch } from '#src/testing/index.ts'
import { followGuide } from '#support/guide-project.ts'
import { readProjectFile, ROOT } from '#support/project-files.ts'
import { expectNoGainFromQuitting, type Game } from '#support/quitters.ts'
import { useProjects } from '#support/rules-project.ts'

const writeProject = useProjects()

/** Returns the first code block after the heading that contains `text`. */
function codeIn(guide: string, heading: string, text = 'function reduce'): string {
  const [, section = ''] = readProjectFile(`docs/${guide}.md`).split(`# ${heading}\n`)
  const blocks = [...section.matchAll(/^```\w.*?\n(.*?)^```/gms)].map(([, code = '']) => code)
  const block = blocks.find((code) => code.includes(text))
  if (!block) throw new Error(`the section "${heading}" of ${guide} has no code with "${text}"`)
  return block
}

const rulesIn = (guide: string, heading: string) => writeProject(codeIn(guide, heading))
const recipe = (heading: string) => rulesIn('build/recipes', heading)

/** Changes the rules as the timers guide says. */
function withRemoval(rules: string): string {
  const wrapper = codeIn('build/timers', 'Handle disconnects and reconnects', "'away'")
  return `${rules.replace('export function reduce', 'function applyEvent')}\n${wrapper}`
}

const isNotLoser: Game['hasWon'] = ({ loser }, userId) => loser !== userId
const isAmongWinners: Game['hasWon'] = ({ winners }, userId) => winners.includes(userId)

describe('a player gains nothing by stalling, leaving or going away', () => {
  const games: Record<string, () => Game> = {
    'the starter': () => ({ rules: join(ROOT, 'template/rules.ts') }),
    'the starter against its computer': () => ({
      rules: join(ROOT, 'template/rules.ts'),
      options: { players: ['ann'] },
    }),
    'the card game': () => ({ rules: join(ROOT, 'examples/cards/rules.js') }),
    'the ratings example': () => ({ rules: join(ROOT, 'examples/ratings/rules.ts'), moves: () => ['rock'] }),
    'the rules guide': () => ({
      rules: rulesIn('build/rules', "Hide a player's hand"),
      moves: ({ hand }) => hand,
      hasWon: isNotLoser,
    }),
    'the rules guide, if it removes a player who is away': () => ({
      rules: writeProject(withRemoval(codeIn('build/rules', "Hide a player's hand"))),
      moves: ({ hand }) => hand,
      hasWon: isNotLoser,
    }),
    'the guide to secrets': () => ({
      rules: rulesIn('build/secrets', 'Find a leak, and fix it'),
      hasWon: isNotLoser,
    }),
    'the log guide': () => ({ rules: rulesIn('build/log', 'Write the log'), hasWon: isNotLoser }),
    'the phases': () => ({
      rules: recipe('Split a game into phases'),
      moves: ({ me }) => [
        { name: 'placeBid', value: 1 },
        { name: 'playCard', value: me.hand[0] },
      ],
      hasWon: isAmongWinners,
    }),
    'the quiz': () => ({
      rules: recipe('Collect simultaneous answers'),
      moves: ({ round }) => [{ round, choice: 1 - round }],
      hasWon: (scores: { userId: string; points: number }[], userId) =>
        scores.some((own) => own.userId === userId && scores.some(({ points }) => points < own.points)),
    }),
    'the undo recipe': () => ({ rules: recipe('Undo a move'), moves: ({ step }) => [{ step, action: 1 }] }),
    'the reactions': () => ({
      rules: recipe('React out of turn'),
      moves: ({ round }) => ['shoot', 'block'].map((action) => ({ round, action })),
      hasWon: (goals: string[], userId) =>
        goals.filter((scorer) => scorer === userId).length > goals.length / 2,
    }),
    'the random first player': () => ({
      rules: recipe('Choose the first player at random'),
      moves: () => ['roll'],
      hasWon: ({ winner, loser }, userId) => (winner ? winner === userId : loser !== userId),
    }),
    'the elimination': () => ({ rules: recipe('Eliminate a player'), moves: () => ['roll'] }),
    'the pause': () => ({ rules: recipe('Let players pause'), moves: () => [1], hasWon: isNotLoser }),
    'the stored deck': () => ({
      rules: recipe('Load a deck from your database'),
      moves: () => ['discard'],
      onTask: () => ['ann', 'bob'].map((userId) => ({ userId, cards: ['a', 'b', 'c'] })),
    }),
  }

  it.each(Object.entries(games))('[DOC-2860] in %s', (_name, game) => expectNoGainFromQuitting(game()))

  it('[DOC-2860] in the guide to asynchronous matches', async () => {
    using project = followGuide('docs/build/async-matches.md')
    await expectNoGainFromQuitting({ rules: join(project.folder, 'rules.ts'), options: { async: true } })
  })
})

describe('a game with a computer', () => {
  const sticks = { moves: () => [1], hasWon: isAmongWinners }
  const source = codeIn('build/computer-players', 'Fill an empty seat')

  describe.each([[['ann']], [['ann', 'bob']]])('and the players %j', (players) => {
    it("[DOC-2860] does not give the computer's win to a player who has quit", () =>
      expectNoGainFromQuitting({ ...sticks, rules: writeProject(source), options: { players } }))

    it('[DOC-2860] ends with a result if it removes a player who is away', () =>
      expectNoGainFromQuitting({ ...sticks, rules: writeProject(withRemoval(source)), options: { players } }))

    it('[DOC-2860] does both after every change in its guide', async () => {
      using project = followGuide('docs/build/computer-players.md')
      const rules = writeProject(withRemoval(readFileSync(join(project.folder, 'rules.ts'), 'utf8')))
      const onTask = (task: { sticks: number }) => task.sticks % 4 || 1
      await expectNoGainFromQuitting({ ...sticks, rules, onTask, options: { players } })
    })
  })

  it('[DOC-2860] offers the seat of a player who is away', async () => {
    const match = await startMatch(writeProject(withRemoval(source)), { players: ['ann', 'bob'] })
    match.away('ann')
    match.join('cat')
    expect(match.players).toMatchObject([{ userId: 'bob' }, { userId: 'cat', team: 0 }])
  })
})

describe('an open table', () => {
  async function betAlone(chips: number) {
    const match = await startMatch(recipe('Run an open table'), {
      players: ['ann'],
      backfill: true,
      rejoin: true,
    })
    // A card of 1 beats no dealer.
    const hands = [{ userId: 'ann', card: 1, hasBet: false }]
    match.state = { ...Object(match.state), hands, stacks: [{ userId: 'ann', chips }] }
    match.move('ann', 1)
    return match
  }

  it.each(['leave', 'away'] as const)(
    '[DOC-2861] reports the loss of its last player after %s',
    async (event) => {
      const match = await betAlone(10)
      match[event]('ann')
      expect(match.result).toEqual([{ userId: 'ann', chips: 9 }])
    },
  )

  it('[DOC-2861] reports the loss of a last player who runs out of chips', async () => {
    const match = await betAlone(1)
    match.advance(15_000)
    expect(match.result).toEqual([{ userId: 'ann', chips: 0 }])
  })
})
