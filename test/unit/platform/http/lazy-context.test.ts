import { describe, expect, it } from '@jest/globals'
import { silentLogger } from '#src/base/logger-port.ts'
import type { RequestLocals } from '#src/platform/http/locals.ts'
import { openContext } from '#src/platform/http/middleware/request-context.ts'
import { manualRuntime } from '#support/manual-runtime.ts'

function createContext() {
  const deps = { runtime: manualRuntime().runtime, log: silentLogger, requestTimeoutMs: 1_000 }
  const locals: Partial<RequestLocals> = {}
  openContext(deps, { method: 'GET', headers: {}, socket: {} }, locals, () => false)
  if (!locals.context) throw new Error('no context was created')
  return locals.context
}

describe('the context of a request', () => {
  it('keeps its deadline when it is copied with spread syntax', () => {
    const context = createContext()
    expect(context.deadline).toBeDefined()
    expect({ ...context }.deadline).toBe(context.deadline)
  })

  it('shares its getter with other requests, so that finished requests are collected quickly', () => {
    const describeDeadline = () => Object.getOwnPropertyDescriptor(createContext(), 'deadline')
    expect(describeDeadline()).toEqual(describeDeadline())
  })
})
