// .oxlintrc.json keeps the clock, randomness and I/O out of simulated code, but it has no rule for this case.
import { expect, it } from '@jest/globals'
import { readProject } from '#support/project-files.ts'

/** Matches `Date()`, and `new Date` without an argument. */
const CURRENT_DATE = /(?<!new )\bDate\(|new Date\b(?!\(\s*[^\s)])/

it('simulated code does not read the clock through the Date constructor', () => {
  const files = [...readProject('src/**/*.ts')].filter(([, source]) => CURRENT_DATE.test(source))
  expect(files.map(([path]) => path)).toEqual([
    // This file replaces Date with the match's clock.
    'src/backend/rules-vm/globals.ts',
    'src/backend/webhook-client/http-webhook-client.ts',
  ])
})
