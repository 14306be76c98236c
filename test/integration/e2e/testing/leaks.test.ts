// The quick cases. `test/full/e2e/leaks.test.ts` plays whole games with planted leaks.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { runInNewContext } from 'node:vm'
import { afterAll, beforeAll, describe, expect, it } from '@jest/globals'
import { HIDDEN_ERROR } from '#src/backend/matches/rules/reduce.ts'
import { startMatch } from '#src/testing/index.ts'
import { loadTestRules, type TestRules } from '#src/testing/load-rules.ts'
import { catchRejection, TestMatch } from '#src/testing/test-match.ts'
import { callCli } from '#support/cli.ts'
import { applyDiff } from '#support/guide-project.ts'
import { readProjectFile } from '#support/project-files.ts'

/** Only Bob may know the coin and the cards. The match's settings choose what the rules do wrong. */
const COIN = `
export function reduce(state, { move }, { settings: variant, nowMs, random }) {
  if (!state) return { state: { variant, coin: 1, cards: [1, 2] } }
  const { coin } = state
  if (variant === 'error' && coin === 1) return { error: 'Not now.' }
  if (variant === 'an error after a draw') return { error: coin + ' is not ' + random() }

  const outcomes = {
    log: () => ({ log: [{ data: { coin } }] }),
    turn: () => ({ turn: [coin === 1 ? 'ann' : 'bob'] }),
    summary: () => ({ summary: coin }),
    timer: () => ({ timerAtMs: nowMs + 1000 * coin }),
    'a private entry': () => ({ log: [{ data: coin, to: ['bob'] }] }),
    'a task': () => ({ task: coin }),
    'a result': () => ({ result: coin, log: [{ data: coin }] }),
    'a revealed coin': () => ({ state: { ...state, isShown: true }, log: [{ data: coin }] }),
    'a coin that is shown and tossed again': () => ({ state: { ...state, coin: random() < 0.5 ? coin : 3 - coin }, log: [{ data: coin }] }),
    'cards that are shown and shuffled': () => ({ state: { ...state, shown: state.cards, cards: random() < 0.5 ? state.cards : state.cards.toReversed() }, summary: state.cards }),
  }
  return { state, ...outcomes[variant]?.() }
}

export const view = ({ variant, coin }, me) => (me === 'bob' || variant === 'view' ? { coin } : null)
export const spectate = ({ variant, coin }) => (variant === 'spectate' ? { coin } : null)

export function secrets(state, me) {
  const mistakes = {
    'no array': { in: [state] },
    'no keys': [{ in: [state] }],
    'a copy': [{ in: [state.cards.slice()] }],
    'the secrets themselves': [{ in: state.cards }],
    'a misspelled field': [{ in: [state], key: ['coin'] }],
  }
  return mistakes[state.variant] ?? (me === 'bob' || state.isShown ? [] : [{ in: [state], keys: ['coin'], values: [1, 2] }, { in: [state.cards] }])
}`

const folder = mkdtempSync(join(tmpdir(), 'gamemesh-leaks-'))
afterAll(() => rmSync(folder, { recursive: true }))

function writeRules(name: string, source: string): string {
  const path = join(folder, name)
  writeFileSync(path, source)
  return path
}

describe('assertNoLeak', () => {
  let rules: TestRules
  beforeAll(() => void (rules = loadTestRules(writeRules('coin.js', COIN))))

  function play(variant: string, seed = 1): TestMatch {
    const match = new TestMatch(rules, { players: ['ann', 'bob'], settings: variant, seed })
    catchRejection(() => match.move('ann', 'look'))
    return match
  }

  it.each([
    [
      'view',
      /their view\n +If state.coin is 1, then view.coin is 1\n +If state.coin is 2, then view.coin is 2$/,
    ],
    ['spectate', /the spectators' view\n.*spectate.coin is 1/],
    ['error', /an error\n.*"look" is rejected with "Not now."\n.*is accepted$/],
    ['log', /the log\n.*log\[0\].coin is 1\n.*\n.*on purpose/],
    ['turn', /"turn"\n.*turn\[0\] is "ann"/],
    ['summary', /the summary\n.*summary is 1/],
    ['timer', /the timer\n.*timerAtMs is/],
  ])('[LEAK-1900] finds a leak in the %s', (variant, message) => {
    expect(() => play(variant).assertNoLeak()).toThrow(
      new RegExp(`^ann can learn a secret through ${message.source}`),
    )
  })

  it.each([
    'a private entry',
    'a task',
    'a result',
    'a revealed coin',
    'a coin that is shown and tossed again',
    'cards that are shown and shuffled',
  ])('[LEAK-1903] accepts %s', (variant) => {
    for (const seed of [1, 2, 3, 4]) expect(() => play(variant, seed).assertNoLeak(20)).not.toThrow()
  })

  it('[LEAK-2631] accepts an error that names the secret, if the server hides its message', () => {
    const match = play('an error after a draw')
    expect(() => match.move('ann', 'look')).toThrow(HIDDEN_ERROR)
    expect(() => match.assertNoLeak(20)).not.toThrow()
  })

  it.each([
    ['no array', 'must return an array'],
    ['no keys', 'name the secret ones in "keys"'],
    ['a copy', '"in" lists a copy'],
    ['the secrets themselves', '"in" lists 1, but must list the arrays or objects'],
    ['a misspelled field', '"key" is not a known field'],
  ])(
    '[LEAK-1902, LEAK-1904] rejects a declaration with %s, which does not affect play',
    (variant, message) => {
      const match = play(variant)
      expect(() => match.assertNoLeak()).toThrow(message)
    },
  )
})

describe('a playtest', () => {
  const guide = readProjectFile('docs/build/secrets.md')
  const [source = '', , report = '', fix = ''] = [...guide.matchAll(/^```\w.*?\n(.*?)\n```$/gms)].map(
    ([, code]) => code,
  )
  const playtest = (name: string, ...flags: string[]) => callCli(['playtest', name, ...flags], { folder })

  it("[LEAK-1901] prints the guide's report, whose test fails until the guide's fix", async () => {
    const path = writeRules('rules.js', source)
    expect(await playtest('rules.js')).toMatchObject({ status: 1, stdout: expect.stringContaining(report) })

    const code = report.slice(report.indexOf('const match')).replace("'rules.js'", 'path')
    const runTest = (rulesPath: string) =>
      runInNewContext(`(async () => { ${code} })()`, { startMatch, path: rulesPath })
    await expect(runTest(path)).rejects.toThrow('can learn a secret')

    const fixed = writeRules('fixed.js', source)
    applyDiff(fixed, fix)
    await runTest(fixed)
  })

  it('[LEAK-1902] warns of a declaration that names nothing', async () => {
    writeRules('empty.js', source.replace('values: CARDS', "keys: ['typo']"))
    expect(await playtest('empty.js', '--games', '2')).toMatchObject({
      status: 0,
      stderr: expect.stringContaining('never named a value'),
    })
  })

  it('[LEAK-1902] warns of a misspelled key beside a valid group', async () => {
    writeRules(
      'typo.js',
      source.replace('played, drawn', 'played').replace('CARDS }]', "CARDS }, { in: seats, keys: ['rol'] }]"),
    )
    expect((await playtest('typo.js', '--games', '2')).stderr).toContain('under the key "rol"')
  })

  it('[LEAK-1902] suggests the export only if the players have different views', async () => {
    const undeclared = source.replace('export function secrets', 'function secrets')
    writeRules('hidden.js', undeclared)
    writeRules('open.js', undeclared.replace(/return \{ hand: .*/, 'return { hand: CARDS, isMyTurn: true }'))

    expect((await playtest('hidden.js', '--games', '2')).stdout).toContain('export "secrets"')
    expect(await playtest('open.js', '--games', '2')).toMatchObject({
      status: 0,
      stdout: expect.not.stringContaining('secrets'),
    })
  })
})
