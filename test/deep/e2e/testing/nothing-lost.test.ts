import { describe, expect, it } from '@jest/globals'
import { bundleRules } from '#src/backend/rules-vm/bundle-rules.ts'
import { compileRules } from '#src/backend/rules-vm/vm-rules.ts'
import { loadTestRules } from '#src/testing/load-rules.ts'
import { TestMatch } from '#src/testing/test-match.ts'
import { callCli } from '#support/cli.ts'
import { useProjects } from '#support/rules-project.ts'
import { itNeeding } from '#support/needs.ts'

const writeProject = useProjects()
/** A move is code, whose value goes into the state. */
const path = writeProject(`export function reduce(_state, { move }) {
  return { state: { hands: [{ card: new Function(move)() }] } }
}
export const view = () => null`)

function run(code: string, rules = loadTestRules(path)) {
  const lines: string[] = []
  const match = new TestMatch(rules, { players: ['ann'] }, (line) => lines.push(line))
  match.move('ann', code)
  return { lines, match }
}

function runInProduction(code: string) {
  const rules = compileRules(bundleRules(path))
  return run(code, { ...loadTestRules(path), createRunner: (log) => rules.createIsolatedRunner(log) })
}

describe("the rules' console in a test", () => {
  it.each([
    ['log({ a: { b: { c: { d: [7] } } } })', 'd: [ 7 ]'],
    ['log([...Array(200).keys()])', '199'],
    [`log(['x'.repeat(12_000) + 'end'])`, 'xend'],
    ['dir({ a: { b: { c: { d: [7] } } } })', 'd: [ 7 ]'],
    ['table([{ rank: 7 }])', '│ rank │'],
    [`assert(false, 'no cards')`, 'Assertion failed: no cards'],
    [`count('turns')`, 'turns: 1'],
    [`group('turn'); console.warn('late')`, 'turn\n  late'],
    [`time('search'); console.timeEnd('search')`, /^search: \d/],
    [`trace('here')`, /^Trace: here\n.*reduce \(rules\.ts:2\)$/s],
    [`log('  at home')`, '  at home'],
  ])('[DEV-981] prints console.%s', (call, expected) => {
    expect(run(`console.${call}`).lines.join('\n')).toMatch(expected)
  })

  it('[DEV-981] says when it omits the rest of a flood', () => {
    const { lines } = run('for (let line = 1; line < 1_100; line++) console.log(line)')
    expect(lines.slice(-2)).toEqual(['1000', expect.stringContaining('the rest of its output is omitted')])
  })

  it('[DEV-981] differs from production, which shortens its output', () => {
    const { lines } = runInProduction(
      `console.log([[[[7]]]]); console.dir(7); console.log('x'.repeat(3_000))`,
    )
    expect(lines.slice(-2)).toEqual(['[ [ [ [Array] ] ] ]', 'x'.repeat(2_000)])
  })
})

describe('a value in the state that JSON would change', () => {
  it.each([
    ['0 / 0', 'NaN', null],
    ['-1 / 0', '-Infinity', null],
    ['new Date(0)', 'a Date', '1970-01-01T00:00:00.000Z'],
    ['new (class Card { rank = 7 })()', 'an instance of Card', { rank: 7 }],
    ['new (class Pile extends Array {})()', 'an instance of Pile', []],
    ['() => 7', 'a function', undefined],
  ])('[DEV-982] fails a test, but not a production server: %s', (code, description, card) => {
    expect(() => run(`return ${code}`)).toThrow(`state.hands[0].card is ${description}, `)
    expect(runInProduction(`return ${code}`).match.state).toEqual({ hands: [{ card }] })
  })

  itNeeding('a build of Node with Temporal')(
    '[DEV-2821] includes a Temporal value, even after structuredClone',
    () => {
      expect(() => run('return Temporal.Now.instant()')).toThrow(
        /card is a Temporal\.Instant, .* store a string .* milliseconds/,
      )
      expect(() => run('return structuredClone(Temporal.Now.instant())')).toThrow(
        'structuredClone cannot copy',
      )
    },
  )

  it('[DEV-982] includes a missing element and an index of -1', () => {
    expect(() => run('return [[].pop()]')).toThrow('card[0] is undefined')
    expect(() => run('const pile = []; pile[-1] = 7; return pile')).toThrow('card[-1] is outside the array')
  })

  it('[DEV-982] is not confused with plain data', () => {
    const { match } = run('return [Object.create(null), { constructor: { name: 7 }, gone: undefined }]')
    expect(match.state).toEqual({ hands: [{ card: [{}, { constructor: { name: 7 } }] }] })
  })

  it('[DEV-982] cannot be assigned by a test', () => {
    expect(() => (run('').match.state = { total: NaN })).toThrow('state.total is NaN')
  })

  it('[DEV-982] is a bug in a playtest', async () => {
    const rules =
      writeProject(`export const reduce = (state) => ({ state: { total: state ? state.sum + 1 : 0 } })
      export const view = () => null`)
    expect(await callCli(['playtest', rules, '--games', '2'])).toMatchObject({
      status: 1,
      stdout: expect.stringContaining('state.total is NaN'),
    })
  })
})
