import { expect, it } from '@jest/globals'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { findSourceLocation } from '#src/vite/source-location.ts'

const RULES = import.meta.filename
const FILES = new Set([RULES, join(import.meta.dirname, 'node_modules/chess.js')])

it.each([
  'Unexpected token (source-location.test.ts:2)',
  'no card at the top, at source-location.test.ts:2',
  'at move (node_modules/chess.js:9)\nat reduce (source-location.test.ts:2)',
  `    at onTask (${pathToFileURL(RULES).href}:2:7)`,
  `    at async ${pathToFileURL(RULES).href}:2:7`,
  `    at onTask (${RULES}:2:7)`,
])('[DEV-642] finds the studio’s line in %j', (trace) => {
  expect(findSourceLocation(trace, RULES, FILES)).toEqual({
    file: RULES,
    line: 2,
    frame: expect.stringContaining('\n2 > import { join }'),
  })
})

it('[DEV-642] does not quote another file that a player’s move names', () => {
  expect(findSourceLocation('Error: bad move (../../package.json:1)', RULES, FILES)).toBeUndefined()
})
