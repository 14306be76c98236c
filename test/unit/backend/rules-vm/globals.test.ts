import { runInNewContext } from 'node:vm'
import { expect, it } from '@jest/globals'
import { type GlobalsHost, installGlobals } from '#src/backend/rules-vm/globals.ts'

it('[MATCH-224] the globals can be installed on a build of Node without Temporal', () => {
  const host: GlobalsHost = { nowMs: () => 7, random: () => 0, console: {} }
  const code = `delete globalThis.Temporal; (${installGlobals.toString()})(host); Date.now()`

  expect(runInNewContext(code, { host })).toBe(7)
})
