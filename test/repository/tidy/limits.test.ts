import { expect, it } from '@jest/globals'
import { LIMIT_OWNERS } from '#src/backend/admission/admission.ts'
import { readProject, readProjectFile } from '#support/project-files.ts'

const NAMES = Object.keys(LIMIT_OWNERS)
const sources = [...readProject('src/backend/**/*.ts')].filter(([path]) => !path.endsWith('/admission.ts'))

it('[LOAD-2390] the reference lists exactly the names of the limits', () => {
  const [, section = ''] = readProjectFile('docs/reference/limits.md').split(/^## /m)
  const listed = Array.from(section.matchAll(/^\| `(\w+)` \|/gm), ([, name = '']) => name)
  expect(listed.toSorted()).toEqual(NAMES.toSorted())
})

it('every name of a limit is in use', () => {
  expect(NAMES.filter((name) => !sources.some(([, text]) => text.includes(`'${name}'`)))).toEqual([])
})

it('[LOAD-2390] a test expects each name of a limit', () => {
  const tests = [...readProject('test/{unit,integration}/**/*.test.ts').values()].join('\n')
  const isExpected = (name: string) =>
    tests.includes(`limit: '${name}'`) || tests.includes(`"limit":"${name}"`)
  expect(NAMES.filter((name) => !isExpected(name))).toEqual([])
})

it('[LOAD-2390] the backend rejects a request for load without a name only where no limit is the cause', () => {
  const unnamed = /new OverloadedError\(|new (?!LimitError)\w+\(\s*'(overloaded|rate_limited|cooldown)'/g
  const places = sources.flatMap(([path, text]) => Array.from(text.matchAll(unnamed), () => path))

  expect(places.toSorted()).toEqual([
    // The sender has disconnected.
    'src/backend/admission/load-shedder.ts',
    // The server is recovering from an outage.
    'src/backend/matches/async/downtime.ts',
    // The server retries this by itself, so no client sees it.
    'src/backend/matches/async/match-watchers.ts',
    // The store was slow.
    'src/backend/matches/reminders/match-reminders.ts',
  ])
})
