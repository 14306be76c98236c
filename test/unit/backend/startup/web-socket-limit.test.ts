import { expect, it, jest } from '@jest/globals'
import { fitWebSockets } from '#src/backend/startup/web-socket-limit.ts'
import { silentLogger } from '#src/base/logger-port.ts'

it.each([
  [Infinity, 3_000],
  [4_096, 3_000],
  [1_024, 512],
  [256, 32],
])('[HTTP-1581] a limit of %d open files allows %d of 3,000 WebSockets', (openFileLimit, allowed) => {
  const warn = jest.fn()

  expect(fitWebSockets(3_000, openFileLimit, { ...silentLogger, warn })).toBe(allowed)
  expect(warn).toHaveBeenCalledTimes(allowed < 3_000 ? 1 : 0)
})
