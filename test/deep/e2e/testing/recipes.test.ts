import { spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { dirname, join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { describe, expect, it } from '@jest/globals'
import { bundleRules } from '#src/backend/rules-vm/bundle-rules.ts'
import { startMatch } from '#src/testing/index.ts'
import { callCli } from '#support/cli.ts'
import { eventually } from '#support/eventually.ts'
import { applyDiff, followGuide } from '#support/guide-project.ts'
import { readProjectFile } from '#support/project-files.ts'
import { joinAsGuest, playAlone, useProjects } from '#support/rules-project.ts'

const ROOT = join(import.meta.dirname, '../../../..')
const PAGE = readFileSync(join(ROOT, 'docs/build/recipes.md'), 'utf8')

function codeBlocks(language: string): string[] {
  return [...PAGE.matchAll(/^```(\w+)\n(.*?)^```/gms)].flatMap(([, name, code = '']) =>
    name === language ? code : [],
  )
}

const [
  WORDS = '',
  QUIZ = '',
  FIRST_DEPLOY = '',
  DECK = '',
  UNDO = '',
  REACTIONS = '',
  DICTIONARY = '',
  TABLE = '',
  FIRST_PLAYER = '',
  ELIMINATION = '',
  PAUSE = '',
  STORED_DECK = '',
  PHASES = '',
] = codeBlocks('ts')
const SECOND_DEPLOY = FIRST_DEPLOY.replace('STARTS_IN_NEW_FORMAT = false', 'STARTS_IN_NEW_FORMAT = true')
const BEFORE_DEPLOYS = `export function reduce(state, event, { players }) {
  if (event.type === 'move') state.scores[players.find(({ userId }) => userId === event.userId).team] += 1
  return { state: state ?? { scores: [0, 0] } }
}
export const view = ({ scores }) => ({ scores })`

const writeProject = useProjects()
const start = (source: string, ...players: string[]) => startMatch(writeProject(source), { players })

function checkTypes(sources: string[], overrides = {}) {
  const files = sources.map((source) => writeProject(source))
  const config = join(dirname(files[0] ?? ''), 'tsconfig.json')
  const compilerOptions = {
    strict: true,
    noUncheckedIndexedAccess: true,
    exactOptionalPropertyTypes: true,
    noEmit: true,
    module: 'preserve',
    lib: ['es2022'],
    types: [join(ROOT, 'node_modules/vite/client.d.ts')],
    skipLibCheck: true,
    // The package's entry point would make the compiler check the whole backend.
    paths: { gamemesh: [join(ROOT, 'src/backend/matches/rules/rules.ts')] },
    ...overrides,
  }
  writeFileSync(config, JSON.stringify({ compilerOptions, files }))

  const compiler = join(ROOT, 'node_modules/typescript/bin/tsc')
  return spawnSync(process.execPath, [compiler, '-p', config], { encoding: 'utf8' })
}

describe('the recipes', () => {
  it('[RULES-810] have no type errors', () => {
    expect(checkTypes([...codeBlocks('ts'), SECOND_DEPLOY])).toMatchObject({ stdout: '', status: 0 })
  })

  it.each(Object.entries({ QUIZ, DECK, TABLE }))(
    '[LEAK-1905] %s declares its secrets, and passes a playtest',
    async (_name, source) => {
      expect(source).toMatch(/export \w+ secrets/)
      const { status, stderr } = await callCli([
        'playtest',
        writeProject(source),
        '--games',
        '6',
        '--max-moves',
        '20',
      ])
      expect(status).toBe(0)
      expect(stderr).not.toContain('never named')
    },
  )

  it('[RULES-1822] and the other typed rules do not compile with a misspelled field in any outcome', () => {
    const guides = ['log', 'computer-players'].map(
      (name) =>
        /^```ts title="rules.ts"\n(.*?)^```/ms.exec(readProjectFile(`docs/build/${name}.md`))?.[1] ?? '',
    )
    const modules = ['template/rules.ts', 'examples/ratings/rules.ts'].map((path) => readProjectFile(path))
    const typos: string[] = []
    const sources = [...codeBlocks('ts'), ...guides, ...modules].map((source) =>
      source.replaceAll(/(?<=(?:return |=> \()\{)(?=\s+state\b)/g, () => {
        typos.push(`typo${typos.length}`)
        return `${typos.at(-1)}: 1,`
      }),
    )

    // The starter does not use this option, whose errors would hide a typo in the same object.
    const { stdout } = checkTypes(sources, { noUncheckedIndexedAccess: false })
    expect(typos.length).toBeGreaterThan(sources.length)
    expect(typos.filter((typo) => !stdout.includes(`'${typo}' does not exist`))).toEqual([])
  })
})

describe('a call to a service', () => {
  it('[RULES-810] falls back when its timer fires, and cannot be restarted by a move', async () => {
    const match = await start(WORDS, 'ann')
    expect(() => match.move('ann', '../admin')).toThrow('one word')
    match.move('ann', 'cat')
    expect(() => match.move('ann', 'dog')).toThrow('Wait')

    match.advance(10_000)
    expect([match.state, match.task]).toEqual([{ words: [] }, undefined])
  })

  it('[RULES-810] reaches an HTTP service from a real server', async () => {
    const statuses: Record<string, number> = { '/words/cat': 200, '/words/xq': 404 }
    await using dictionary = createServer(({ url = '' }, response) =>
      response.writeHead(statuses[url] ?? 500).end(),
    )
    await once(dictionary.listen(0, '127.0.0.1'), 'listening')

    using project = followGuide('docs/build/recipes.md', 'Call a service')
    // On a busy machine, the fallback could otherwise come before the answer.
    const rules = writeProject(WORDS.replace('10_000', '600_000'))
    await using game = await playAlone(project.folder, {
      DICTIONARY_URL: `http://127.0.0.1:${(dictionary.address() as AddressInfo).port}`,
      MATCH_QUEUES: { duel: { teams: 1, team_size: 1, rules } },
    })

    for (const word of ['xq', 'cat']) {
      await game.match.move(word)
      await eventually('the word is checked', () => !Object(game.match.state).checking)
    }
    expect(game.match.state).toEqual({ words: ['cat'] })

    await game.match.move('oops')
    await eventually('the failure is logged', () => game.server.log().includes('the dictionary returned 500'))
  })
})

describe('simultaneous answers', () => {
  it('[RULES-810] stay hidden and final until everyone has answered or left', async () => {
    const [match, other] = [await start(QUIZ, 'ann', 'bob', 'cat'), await start(QUIZ, 'ann', 'bob', 'cat')]
    match.move('ann', { round: 0, choice: 1 })
    other.move('ann', { round: 0, choice: 0 })
    expect(match.view('bob')).toEqual(other.view('bob'))
    expect(match.view('ann')).toMatchObject({ myChoice: 1, answered: ['ann'] })
    expect(() => match.move('ann', { round: 0, choice: 0 })).toThrow('already answered')

    match.move('bob', { round: 0, choice: 0 })
    match.leave('cat')
    for (const userId of ['bob', 'ann']) match.move(userId, { round: 1, choice: 0 })
    expect(match.result).toMatchObject([{ points: 2 }, { points: 1 }, { points: 0 }])
  })

  it('[RULES-810] are rejected if they are late or malformed', async () => {
    const match = await start(QUIZ, 'ann', 'bob')
    match.advance(19_000)
    match.move('ann', { round: 0, choice: 1 })
    match.advance(1_000)

    for (const move of [{ round: 0, choice: 0 }, null, 'a', { round: 1, choice: [] }])
      expect(() => match.move('bob', move)).toThrow(/not open|Pick one/)
    match.advance(20_000)
    expect(match.result).toMatchObject([{ points: 1 }, { points: 0 }])
  })
})

describe('a change of the format', () => {
  it.each([
    { name: 'before the deploys', versions: [BEFORE_DEPLOYS, FIRST_DEPLOY, SECOND_DEPLOY], field: 'scores' },
    { name: 'in the first deploy', versions: [FIRST_DEPLOY, BEFORE_DEPLOYS, SECOND_DEPLOY], field: 'scores' },
    { name: 'in the second deploy', versions: [SECOND_DEPLOY, FIRST_DEPLOY], field: 'teams' },
  ])(
    '[RULES-810] lets the versions take turns on a match that started $name',
    async ({ versions, field }) => {
      const servers = await Promise.all(versions.map((source) => start(source, 'ann', 'bob')))
      let stored = servers[0]?.state

      for (const [score, server] of [...servers, ...servers].entries()) {
        server.state = stored
        expect(server.view('ann')).toEqual({ scores: [0, score] })
        server.move('bob', 1)
        stored = server.state
        expect(stored).toHaveProperty(field)
      }
    },
  )
})

describe('phases', () => {
  const bid = (value: unknown) => ({ name: 'placeBid', value })
  const card = (value: unknown) => ({ name: 'playCard', value })

  it('[RULES-810] collect bids at once, take turns, and pause after each trick', async () => {
    const match = await start(PHASES, 'ann', 'bob')
    const ann = { userId: 'ann', hand: [1, 9], tricks: 0 }
    match.state = { phase: 'bid', trick: [], seats: [ann, { userId: 'bob', hand: [5, 6], tricks: 0 }] }
    expect(match.turn).toEqual(['ann', 'bob'])

    match.move('bob', bid(0))
    expect(() => match.move('bob', bid(1))).toThrow('cannot do that')
    expect(match.view('ann')).toEqual({ phase: 'bid', trick: [], me: ann })
    match.move('ann', bid(1))

    expect(() => match.move('bob', card(5))).toThrow('cannot do that')
    expect(() => match.move('ann', card(5))).toThrow('do not have')
    match.move('ann', card(1))
    match.move('bob', card(5))
    expect([match.turn, match.view('bob')]).toMatchObject([[], { phase: 'collect', trick: [1, 5] }])

    match.advance(2_000)
    match.move('ann', card(9))
    match.move('bob', card(6))
    match.advance(2_000)
    expect(match.result).toEqual({ winners: ['ann'] })
  })

  it('[RULES-810] reject malformed moves, and those of another phase', async () => {
    const match = await start(PHASES, 'ann', 'bob')
    for (const move of [null, card(1), bid('1'), { name: 'constructor' }, { name: { toString: 1 } }])
      expect(() => match.move('ann', move)).toThrow(/cannot do that|Bid up to/)
  })

  it('[RULES-810] end by their timers after a player has left', async () => {
    const match = await start(PHASES, 'ann', 'bob')
    match.leave('bob')
    match.move('ann', bid(1))
    match.advance(30_000)
    expect(match.result).toEqual({ timedOut: ['bob'], winners: ['ann'] })
  })

  it('[RULES-810] let the opponent win if a player keeps their last card', async () => {
    const match = await start(PHASES, 'ann', 'bob')
    const seat = (userId: string, hand: number[]) => ({ userId, hand, tricks: 0, bid: 1 })
    match.state = { phase: 'play', trick: [], seats: [seat('ann', [9]), seat('bob', [5])] }

    match.move('ann', card(9))
    match.advance(30_000)
    expect(match.result).toEqual({ timedOut: ['bob'], winners: ['ann'] })
  })
})

describe('a shuffled deck', () => {
  it('[RULES-810] has a different order for each sequence of draws', async () => {
    const { shuffle } = await import(pathToFileURL(writeProject(DECK)).href)
    const sequences = [0.1, 0.5, 0.9].flatMap((first) => [0.1, 0.9].map((second) => [first, second, 0]))
    const orders = sequences.map((draws) => shuffle(['a', 'b', 'c'], () => draws.shift()).join(''))
    expect(orders).toEqual(['abc', 'acb', 'bac', 'bca', 'cab', 'cba'])
  })

  it('[RULES-810] deals every card once, and only to its player', async () => {
    const match = await start(DECK, 'ann', 'bob')
    const bobsHand = Object(match.view('bob')).hand
    while (!match.endReason) match.move('ann', 'draw')

    expect(new Set([...Object(match.view('ann')).hand, ...bobsHand]).size).toBe(52)
    expect([match.view('bob'), match.log('bob')]).toEqual([{ hand: bobsHand, deckSize: 0 }, []])
  })
})

describe('an undo', () => {
  it("[RULES-810] needs the mover's request and the opponent's consent to that request", async () => {
    const match = await start(UNDO, 'ann', 'bob')
    match.move('ann', { step: 1, action: 3 })
    expect(() => match.move('bob', { step: 2, action: 'undo' })).toThrow('cannot undo')
    expect(() => match.move('bob', { step: 2, action: 'agree' })).toThrow('Take one')

    match.move('ann', { step: 2, action: 'undo' })
    expect(() => match.move('ann', { step: 2, action: 'agree' })).toThrow('not your turn')
    match.move('bob', { step: 2, action: 'agree' })
    expect(match.state).toMatchObject({ position: { stones: 21, turn: 'ann' }, previous: null })

    match.move('ann', { step: 3, action: 3 })
    match.move('ann', { step: 4, action: 'undo' })
    expect(() => match.move('bob', { step: 2, action: 'agree' })).toThrow('has changed')

    for (let step = 4; step < 10; step++) match.move(step % 2 ? 'ann' : 'bob', { step, action: 3 })
    expect(match.result).toEqual({ winner: 'ann' })
  })

  it('[RULES-810] cannot be used to pester the opponent or to stall', async () => {
    const match = await start(UNDO, 'ann', 'bob')
    match.move('ann', { step: 1, action: 1 })
    match.advance(29_000)
    match.move('ann', { step: 2, action: 'undo' })
    expect(() => match.move('ann', { step: 2, action: 'undo' })).toThrow('cannot undo')
    for (const move of [null, { step: 2, action: '1' }, { step: 2, action: -1 }])
      expect(() => match.move('bob', move)).toThrow(/has changed|Take one/)

    match.advance(1_000)
    expect(match.result).toEqual({ winner: 'ann' })
  })
})

describe('a reaction out of turn', () => {
  it('[RULES-810] counts for the first player only, and once per match', async () => {
    const match = await start(REACTIONS, 'ann', 'bob', 'cat')
    match.move('ann', { round: 0, action: 'shoot' })
    match.move('cat', { round: 0, action: 'block' })
    expect(() => match.move('bob', { round: 0, action: 'block' })).toThrow('not open')

    match.move('bob', { round: 1, action: 'shoot' })
    expect(() => match.move('cat', { round: 1, action: 'block' })).toThrow('cannot')
    match.advance(15_000)
    expect(match.state).toMatchObject({ blockers: ['cat'], goals: ['bob'] })
  })

  it('[RULES-810] lets nobody steal a turn or stall the match', async () => {
    const match = await start(REACTIONS, 'ann', 'bob')
    const moves = [null, { round: 0, action: 'shoot' }, { round: 0, action: 'block' }]
    for (const move of moves) expect(() => match.move('bob', move)).toThrow(/not open|cannot do/)
    match.move('ann', { round: 0, action: 'shoot' })
    for (const move of moves) expect(() => match.move('ann', move)).toThrow(/not open|cannot do/)

    match.leave('bob')
    match.advance(6 * 15_000)
    expect(match.result).toEqual(['ann'])
  })
})

describe('a large dictionary', () => {
  const writeWords = (rules: string, words: string[]) =>
    writeFileSync(join(dirname(rules), 'words.txt'), `${words.join('\r\n')}\r\n`)

  it('[RULES-810, RULES-819] accepts each of its words once, and nothing else', async () => {
    const rules = writeProject(DICTIONARY)
    writeWords(rules, [...Array.from({ length: 300_000 }, (_, index) => `word${index}`), 'café'])
    const match = await startMatch(rules, { players: ['ann'] })

    match.move('ann', 'café')
    expect(() => match.move('ann', 'café')).toThrow('taken')
    for (const move of ['', 'word', 'constructor', ['word1'], { toString: 1 }, null])
      expect(() => match.move('ann', move)).toThrow('not a word')
    expect(match.state).toEqual(['café'])
  })

  it("[RULES-819] is part of the rules' version, and is named if it is missing", () => {
    const rules = writeProject(DICTIONARY)
    expect(() => bundleRules(rules)).toThrow("Could not resolve './words.txt?raw'")

    writeWords(rules, ['cat'])
    const { digest } = bundleRules(rules)
    writeWords(rules, ['dog'])
    expect(bundleRules(rules).digest).not.toBe(digest)
  })
})

describe('an open table', () => {
  const openTable = () =>
    startMatch(writeProject(TABLE), { players: ['ann', 'bob'], backfill: true, rejoin: true })
  const viewOf = (match: Awaited<ReturnType<typeof openTable>>, userId: string) =>
    match.view(userId) as { round: number; card?: number; dealerCard: number; chips: number }

  it('[RULES-810] deals a newcomer in with the next round, and settles a bet against the dealer', async () => {
    const match = await openTable()
    match.join('cat')
    expect(() => match.move('cat', 1)).toThrow('cannot bet')

    for (let round = 1; round < 10; round++) {
      const { card = 0, chips } = viewOf(match, 'ann')
      match.move('ann', round)
      expect(() => match.move('ann', round)).toThrow('cannot bet')
      match.advance(15_000)
      expect(viewOf(match, 'ann').chips).toBe(chips + (card > viewOf(match, 'ann').dealerCard ? 1 : -1))
    }
    expect(viewOf(match, 'cat').card).toBeDefined()
  })

  it('[RULES-810] takes back a player who was away, with the same card and chips', async () => {
    const match = await openTable()
    match.move('bob', 1)
    const before = viewOf(match, 'bob')
    match.away('bob')
    expect(match.players).toHaveLength(1)

    match.join('bob')
    expect(viewOf(match, 'bob')).toEqual({ ...before, chips: 9 })
  })

  it('[RULES-810] closes to newcomers after 50 players have bet, and continues', async () => {
    const match = await openTable()
    for (let round = 2; round < 52; round++) {
      match.join(`guest-${round}`)
      match.advance(15_000)
      match.move(`guest-${round}`, round)
      match.leave(`guest-${round}`)
    }
    match.advance(15_000)

    expect(match.endReason).toBeUndefined()
    expect(() => match.join('cat')).toThrow('backfill is off')
  })

  it('[DOC-3242] plays its last round before the match expires, even if every timer is late', async () => {
    const [, queues = ''] = /## Run an open table.*?```json\n(.*?)```/s.exec(PAGE) ?? []
    const { max_minutes: maxMinutes = 120 } = JSON.parse(queues).table
    // With nobody connected, a timer waits for the next poll, as well as for a last move.
    const latenessMs = 31_000

    const match = await openTable()
    let durationMs = 0
    while (!match.endReason) {
      const delayMs = Number(match.timerAtMs) - match.nowMs
      durationMs += delayMs + latenessMs
      match.advance(delayMs)
    }

    expect(match.endReason).toBe('finished')
    expect(durationMs).toBeLessThan(maxMinutes * 60_000)
  })

  it('[RULES-810] removes a player without chips, and rejects their return', async () => {
    const match = await openTable()
    while (match.players.length === 2 && !match.endReason) {
      const { round, card = 0 } = viewOf(match, 'bob')
      if (card < 4) match.move('bob', round)
      match.advance(15_000)
    }
    expect(() => match.join('bob')).toThrow('no chips')
  })
})

describe('a random first player', () => {
  it('[RULES-810] can be any player, and nobody else can move first', async () => {
    const [rules, players] = [writeProject(FIRST_PLAYER), ['ann', 'bob', 'cat']]
    const firstPlayers = new Set<string>()

    for (let seed = 1; seed <= 12; seed++) {
      const match = await startMatch(rules, { players, seed })
      const first = players[Object(match.state).turn] ?? ''
      for (const other of players.filter((userId) => userId !== first))
        expect(() => match.move(other, 'roll')).toThrow('not your turn')
      match.move(first, 'roll')
      firstPlayers.add(first)
    }
    expect(firstPlayers).toEqual(new Set(players))
  })
})

describe('an eliminated player', () => {
  it('[RULES-810] cannot move, but stays seated and sees the game to its end', async () => {
    const match = await start(ELIMINATION, 'ann', 'bob', 'cat')
    match.advance(30_000)
    expect(() => match.move('ann', 'roll')).toThrow('You are out')
    expect(match.turn).toEqual(['bob'])

    while (!match.endReason) match.move(match.turn[0] ?? '', 'roll')
    const { winner } = Object(match.result)
    expect(match.view('ann')).toEqual({ active: [winner], eliminated: ['ann', expect.any(String)] })
    expect(match.players).toHaveLength(3)
  })

  it('[RULES-810] is listed once, and a departure does not restart the current turn', async () => {
    const match = await start(ELIMINATION, 'ann', 'bob', 'cat', 'dan')
    match.advance(59_000)
    match.leave('ann')
    match.leave('cat')
    match.advance(1_000)
    expect([match.state, match.result]).toMatchObject([
      { eliminated: ['ann', 'cat', 'bob'] },
      { winner: 'dan' },
    ])
  })
})

describe('a pause', () => {
  it('[RULES-810] blocks moves until its player resumes, and keeps the rest of the turn', async () => {
    const match = await start(PAUSE, 'ann', 'bob')
    match.advance(10_000)
    match.move('ann', 'pause')
    match.advance(100_000)
    for (const move of [1, 'resume', 'pause']) expect(() => match.move('bob', move)).toThrow('is paused')

    match.move('ann', 'resume')
    expect(match.timerAtMs).toBe(match.nowMs + 20_000)
    while (!match.endReason) match.move(Object(match.state).turn, 2)
    expect(match.result).toEqual({ loser: 'bob' })
  })

  it('[RULES-810] ends by itself, and cannot be repeated to stall', async () => {
    const match = await start(PAUSE, 'ann', 'bob')
    for (const _ of [1, 2]) {
      match.move('ann', 'pause')
      match.advance(120_000)
    }
    expect(() => match.move('ann', 'pause')).toThrow('no pauses left')
    match.move('bob', 'pause')
    match.move('bob', 'resume')

    match.advance(30_000)
    expect(match.result).toEqual({ loser: 'ann' })
  })

  it('[RULES-810] leaves the opponent time to move after a sudden resume', async () => {
    const match = await start(PAUSE, 'ann', 'bob')
    match.advance(29_000)
    match.move('bob', 'pause')
    match.move('bob', 'resume')
    expect(match.timerAtMs).toBe(match.nowMs + 30_000)
  })

  it('[RULES-810] does not protect a player who leaves', async () => {
    const match = await start(PAUSE, 'ann', 'bob')
    match.move('ann', 'pause')
    match.leave('ann')
    expect(match.result).toEqual({ loser: 'ann' })
  })
})

describe('a deck from a database', () => {
  const cardsOf = (name: string) => Array.from({ length: 30 }, (_, index) => `${name}-card-${index}`)
  const deckOf = (userId: string) => ({ userId, cards: cardsOf(userId) })

  /** Runs the recipe's server, whose database gives each user a legal deck, `<user ID>/1`, and a huge one. */
  async function serveDecks(serverDiff?: string) {
    await using stack = new AsyncDisposableStack()
    const { folder } = stack.use(followGuide('docs/build/recipes.md', 'Load a deck from your database'))
    writeFileSync(
      join(folder, 'database.ts'),
      `export const findCards = async (userId, deckId) =>
        deckId === userId + '/1' ? ${JSON.stringify(cardsOf('fire'))} : deckId === 'huge' ? Array(300).fill('card') : []`,
    )
    if (serverDiff) applyDiff(join(folder, 'server.ts'), serverDiff)

    // On a busy machine, the timer could otherwise come before the answer.
    const rules = writeProject(STORED_DECK.replace('60_000', '600_000'))
    const MATCH_QUEUES = { duel: { teams: 1, team_size: 1, rules } }
    const { server, session, userId } = stack.use(await joinAsGuest(folder, { MATCH_QUEUES }))
    return Object.assign(stack.move(), { server, session, deckId: `${userId}/1` })
  }

  it('[RULES-810] is loaded by a real server, but only for its owner', async () => {
    await using game = await serveDecks()
    for (const data of [{ deckId: 'bob/1' }, { deckId: 'huge' }, { deckId: [game.deckId] }, null])
      await expect(game.session.createLobby('duel', { data })).rejects.toMatchObject({ code: 'rejected' })

    const match = await game.session.createLobby('duel', { data: { deckId: game.deckId } })
    await match.start()
    await eventually('the deck has loaded', () => Object(match.state).isLoading === false)
    expect(match.state).toMatchObject({ cards: cardsOf('fire') })
  })

  it('[MATCH-2160] does not fit in the ticket, which the client learns from one request', async () => {
    await using game = await serveDecks('+    return { data: cards }\n   },\n   onTask')
    await expect(game.session.play('duel', { data: { deckId: game.deckId } })).rejects.toMatchObject({
      code: 'invalid_request',
      message: expect.stringContaining('data must be at most 256 bytes'),
    })

    await eventually('the failure is logged', () => game.server.log().includes('a hook failed'))
    expect(game.server.log().match(/a hook failed/g)).toHaveLength(1)
  })

  it('[RULES-810] delays the first move until it has loaded, and is shown only to its owner', async () => {
    const match = await start(STORED_DECK, 'ann', 'bob')
    expect(() => match.move('ann', 'discard')).toThrow('still loading')
    for (const answer of [null, [deckOf('ann'), null]]) expect(() => match.answer(answer)).toThrow('one deck')

    match.answer([deckOf('ann'), deckOf('bob')])
    match.advance(60_000)
    match.move('ann', 'discard')
    expect(match.view('ann')).toEqual({ isLoading: false, cards: cardsOf('ann').slice(0, -1) })
  })

  it('[RULES-810] loses the match if its owner has deleted it meanwhile', async () => {
    const match = await start(STORED_DECK, 'ann', 'bob')
    match.answer([deckOf('ann'), { userId: 'bob', cards: [] }])
    expect(match.result).toEqual({ losers: ['bob'] })
  })

  it('[RULES-810] loses the match if its owner leaves while it loads', async () => {
    const match = await start(STORED_DECK, 'ann', 'bob')
    match.leave('bob')
    expect(match.result).toEqual({ losers: ['bob'] })
  })

  it('[RULES-810] cancels the match if the task keeps failing', async () => {
    const match = await start(STORED_DECK, 'ann', 'bob')
    match.advance(60_000)
    expect([match.result, match.task]).toEqual([{ canceled: expect.any(String) }, undefined])
  })
})
