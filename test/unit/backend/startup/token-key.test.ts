import { setImmediate } from 'node:timers/promises'
import { expect, it } from '@jest/globals'
import { watchTokenKey } from '#src/backend/startup/token-key.ts'
import { InvariantError } from '#src/base/errors.ts'
import { systemRuntime } from '#src/platform/system-runtime.ts'

const own = async () => 'own'
const other = async () => 'other'
const missing = async () => undefined
const unavailable = () => Promise.reject(new Error('no quorum'))

it.each([
  ['stops if the store has another key', other, other, [expect.any(InvariantError)]],
  ['stops if the store has lost its key', missing, missing, [expect.any(InvariantError)]],
  ['keeps running after a stale read of its key', missing, own, []],
  ['keeps running during an outage', unavailable, unavailable, []],
])('[CAS-44] a server %s', async (_title, read, replace, expected) => {
  const errors: unknown[] = []
  const runtime = { ...systemRuntime(), reportError: (error: unknown) => void errors.push(error) }

  const stop = watchTokenKey({ read, replace }, 'own', runtime)
  await setImmediate()
  stop()
  expect(errors).toEqual(expected)
})
