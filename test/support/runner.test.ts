import { describe, expect, it } from '@jest/globals'
import { isDeep, needOf, needsBrowser, withoutFiles } from './runner/selection.ts'
import { exitCodeOf, failureLines, leftOutLines, slowestLines, tally, tallyLines } from './runner/summary.ts'

describe('which test files need Cassandra', () => {
  it.each([
    '/home/me/gamemesh/test/cassandra/schema.test.ts',
    '/home/me/gamemesh/test/contract/cassandra/store.test.ts',
    '/home/me/gamemesh/test/contract/cassandra.test.ts',
    '/home/me/gamemesh/test/contract/session-store.cassandra.test.ts',
  ])('%s needs a keyspace', (file) => {
    expect(needOf(file)).toBe('keyspace')
  })

  it.each([
    ['own-node', '/home/me/gamemesh/test/cassandra/own-node/credentials.test.ts'],
    ['own-cluster', '/home/me/gamemesh/test/cassandra/own-cluster/data-centres.test.ts'],
    ['own-cluster', String.raw`C:\gamemesh\test\cassandra\own-cluster\data-centres.test.ts`],
  ])('those in a folder %s start theirs themselves', (need, file) => {
    expect(needOf(file)).toBe(need)
  })

  it.each([
    '/home/me/gamemesh/test/backend/storage/cassandra/session-repository.test.ts',
    '/home/me/cassandra/gamemesh/test/backend/sessions/game-service.test.ts',
    '/home/me/test/cassandra/gamemesh/test/backend/sessions/game-service.test.ts',
    '/home/me/gamemesh/test/contract/session-store.memory.test.ts',
    '/home/me/gamemesh/test/contract/not-cassandra.test.ts',
    '/home/me/cassandra/own-node/gamemesh/test/contract/memory.test.ts',
    '/home/me/gamemesh/test/backend/cassandra/own-node/x.test.ts',
  ])('%s needs none', (file) => {
    expect(needOf(file)).toBe('none')
  })

  it('a file is long, or needs a browser, by its name', () => {
    expect(isDeep('/a/test/sim/fleet.deep.test.ts')).toBe(true)
    expect(isDeep('/a/test/sim/fleet.test.ts')).toBe(false)
    expect(needsBrowser('/a/test/browser/page.test.ts')).toBe(true)
    expect(needsBrowser('/a/test/sim/page.test.ts')).toBe(false)
  })

  it('leaves out exactly the named files', () => {
    const [, ...patterns] = withoutFiles(['/a/test/x.test.ts'])
    const matches = (path: string) => patterns.some((pattern) => new RegExp(pattern).test(path))
    expect(matches('/a/test/x.test.ts')).toBe(true)
    expect(matches('/a/test/x.test.tsx')).toBe(false)
    expect(matches('/b/a/test/x.test.ts')).toBe(false)
    expect(withoutFiles([])).toEqual([])
  })
})

describe('the end of a test run', () => {
  const works = { name: 'b works', status: 'passed', message: '' }
  const fails = {
    name: "a [rule] doesn't work",
    status: 'failed',
    message: '\u001B[2mexpected\u001B[22m 1\nat x',
  }
  const file = { path: 'test/a.test.ts', seconds: 1, tests: [works, fails] }

  it('counts a file that could not run as a failure', () => {
    const broken = { path: 'test/b.test.ts', seconds: 1, error: 'no such module', tests: [] }
    expect(tallyLines(tally([file, broken]))).toEqual(['1 passed, 2 failed'])
  })

  it('counts a Jest without a report as a failure', () => {
    expect(tallyLines(tally(undefined))).toEqual(['0 passed, 1 failed'])
  })

  it('does not hide skipped tests', () => {
    const skipped = { ...works, status: 'pending' }
    expect(tallyLines(tally([{ ...file, tests: [works, skipped] }]))).toEqual([
      '1 skipped',
      '1 passed, 0 failed',
    ])
  })

  it('names a failed test and the command that runs only this one again', () => {
    expect(failureLines([file], 'test').join('\n')).toBe(
      [
        'Failed:',
        "  test/a.test.ts: a [rule] doesn't work",
        '    expected 1',
        'To run only this again:',
        "  npm run test -- test/a.test.ts -t 'a .rule. doesn.t work'",
      ].join('\n'),
    )
    expect(failureLines([{ ...file, tests: [works] }], 'test')).toEqual([])
  })

  it('names the files of several failed tests, and shows at most 20', () => {
    const many = { ...file, tests: Array.from({ length: 22 }, () => fails) }
    const lines = failureLines([many, { ...file, path: 'test/c.deep.test.ts' }], 'test:deep')
    expect(lines).toHaveLength(1 + 20 * 2 + 1 + 2)
    expect(lines.slice(-3)).toEqual([
      '  and 3 more',
      'To run only these files again:',
      '  npm run test:deep -- test/a.test.ts test/c.deep.test.ts',
    ])
  })

  it('names the slowest of many files', () => {
    const files = Array.from({ length: 12 }, (_, index) => ({ ...file, path: `${index}`, seconds: index }))
    expect(slowestLines(files)).toEqual(['Slowest: 11 11 s, 10 10 s, 9 9 s, 8 8 s, 7 7 s'])
    expect(slowestLines([file])).toEqual([])
  })

  it('names each file left out and each closed way', () => {
    const lines = leftOutLines({
      need: 'a Cassandra node of their own',
      files: ['test/cassandra/a.test.ts'],
      closed: [
        { way: 'Docker', reason: 'no daemon answers' },
        { way: 'Java 17 + Maven', reason: 'Cassandra ended:\nline of its log' },
      ],
    })
    expect(lines.join('\n')).toBe(
      [
        'Did not run, because they need a Cassandra node of their own:',
        '  test/cassandra/a.test.ts',
        'Why there is none:',
        '  Docker: no daemon answers',
        '  Java 17 + Maven: Cassandra ended:',
        '    line of its log',
      ].join('\n'),
    )
  })

  it.each([
    { what: 'all is well', failed: 0, passed: 5, jestExitCode: 0, leftOut: 0, strict: true, code: 0 },
    { what: 'a test failed', failed: 1, passed: 5, jestExitCode: 0, leftOut: 0, strict: false, code: 1 },
    { what: 'nothing ran', failed: 0, passed: 0, jestExitCode: 0, leftOut: 0, strict: false, code: 1 },
    {
      what: 'files were left out',
      failed: 0,
      passed: 5,
      jestExitCode: 0,
      leftOut: 1,
      strict: false,
      code: 0,
    },
    {
      what: 'the same with CI set',
      failed: 0,
      passed: 5,
      jestExitCode: 0,
      leftOut: 1,
      strict: true,
      code: 1,
    },
    { what: 'only Jest objects', failed: 0, passed: 5, jestExitCode: 3, leftOut: 0, strict: false, code: 3 },
  ])('exits with $code when $what', ({ failed, passed, jestExitCode, leftOut, strict, code }) => {
    expect(exitCodeOf({ count: { passed, failed, skipped: 0 }, jestExitCode, leftOut, strict })).toBe(code)
  })
})
