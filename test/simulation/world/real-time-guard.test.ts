import { once } from 'node:events'
import { createServer, type ServerResponse } from 'node:http'
import { describe, expect, it } from '@jest/globals'
import { RealTimeGuard } from '#support/simulation/world/real-time-guard.ts'

describe('the real-time guard', () => {
  it('records each use and restores the global functions', () => {
    const sources: ReadonlyArray<readonly [owner: object, name: string]> = [
      [Date, 'now'],
      [Math, 'random'],
      [performance, 'now'],
      [AbortSignal, 'timeout'],
      [globalThis, 'setTimeout'],
    ]
    const functions = () => sources.map(([owner, name]): unknown => Reflect.get(owner, name))
    const before = functions()
    const guard = new RealTimeGuard()
    guard.watch()
    expect(Date.now()).toBeGreaterThan(0)
    expect(Math.random()).toBeLessThan(1)
    clearTimeout(setTimeout(() => {}, 1))
    expect(performance.now()).toBeGreaterThan(0)
    const uses = guard.end()
    expect(uses.map((use) => use.split(' ')[0])).toEqual(
      expect.arrayContaining(['Date.now', 'Math.random', 'setTimeout', 'performance.now']),
    )
    expect(functions()).toEqual(before)
    expect(Date.now()).toBeGreaterThan(0)
    expect(guard.end()).toHaveLength(uses.length)
  })
  it("ignores Node's cleanup of an earlier request during a simulation", async () => {
    let pendingResponse: ServerResponse | undefined
    const server = createServer((_request, response) => {
      pendingResponse = response
      response.write('begun,')
    }).listen(0, '127.0.0.1')
    await once(server, 'listening')
    const address = server.address()
    if (typeof address !== 'object' || !address) throw new Error('a listening server has an address')
    try {
      const response = await fetch(`http://127.0.0.1:${address.port}/`)
      const turn = setImmediate
      const guard = new RealTimeGuard()
      guard.watch()
      try {
        pendingResponse?.end('ended')
        expect(await response.text()).toBe('begun,ended')
        // Node cleans up a request after its last byte has been received.
        await new Promise((resolve) => {
          turn(resolve)
        })
      } finally {
        expect(guard.end()).toEqual([])
      }
    } finally {
      server.close()
    }
  })
})
