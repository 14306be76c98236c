import { describe, expect, it } from '@jest/globals'
import { seededStream } from '#src/base/rng.ts'
import { RegionUnreachableError } from '#src/backend/regions/errors.ts'
import { GOOD_LINKS, Links } from '#src/lab/simulator/world/links.ts'
import { type RequestFault, SimNetwork } from '#support/simulation/world/sim-network.ts'
import { Scheduler } from '#src/lab/simulator/world/scheduler.ts'
import { SimProcess } from '#support/simulation/world/sim-process.ts'
import { Tally, Trace } from '#src/lab/simulator/world/trace.ts'

const WORK_MS = 30
const CLIENT_TIMEOUT_MS = 5_000
const LONG_MS = 10_000

function world(fault?: RequestFault) {
  const scheduler = new Scheduler()
  const links = new Links(seededStream(1, 'links'), GOOD_LINKS)
  const injectedFaults = new Tally()
  const trace = new Trace(() => scheduler.nowMs)
  const random = seededStream(1, 'network')
  const network = new SimNetwork({ scheduler, links, random, trace, injectedFaults })
  if (fault) network.faults = { [fault]: 1 }
  const server = new SimProcess('server', scheduler)
  const client = new SimProcess('client', scheduler)
  const seen: string[] = []
  network.listen('http://server:8080', server, {
    handle: (request) =>
      new Promise((resolve) => {
        seen.push(request.target)
        request.onDisconnect?.(() => seen.push('client gone'))
        server.arm(WORK_MS, () => resolve({ status: 200, headers: {}, body: 'done' }))
      }),
  })
  const call = async (url = 'http://server:8080/x?y=1') => {
    const controller = new AbortController()
    client.arm(CLIENT_TIMEOUT_MS, () => controller.abort(new Error('timed out')))
    const request = {
      method: 'GET',
      url,
      headers: {},
      signal: controller.signal,
      maxResponseBytes: 100,
    } as const
    const outcome = network
      .client(client)
      .send(request)
      .then(
        ({ body }) => body,
        (error: unknown) =>
          error instanceof RegionUnreachableError ? `broken, changed: ${error.stateChanged}` : String(error),
      )
    await scheduler.runUntil(scheduler.nowMs + LONG_MS)
    return outcome
  }
  return { scheduler, links, network, server, seen, call, injectedFaults }
}

describe('the simulated network', () => {
  it('[SIM-14] delivers a request and its response', async () => {
    const { call, seen, network } = world()
    expect(await call()).toBe('done')
    expect(seen).toEqual(['/x?y=1'])
    expect(network.inProgress.size).toBe(0)
  })

  it.each<[RequestFault, string, string[]]>([
    ['reset before delivery', 'broken, changed: unknown', []],
    ['reset before the response', 'broken, changed: unknown', ['/x?y=1']],
    ['lost its response', 'Error: timed out', ['/x?y=1']],
    ['got a corrupt response', '{"session_id":"', ['/x?y=1']],
    ['repeated', 'done', ['/x?y=1', '/x?y=1']],
  ])('[SIM-14] %s', async (fault, outcome, executed) => {
    const { call, seen, injectedFaults } = world(fault)
    expect(await call()).toBe(outcome)
    expect(seen.filter((one) => one !== 'client gone')).toEqual(executed)
    expect(injectedFaults.counts()).toEqual({ [`request ${fault}`]: 1 })
  })

  it('[SIM-14] executes a request but loses its response when only the return direction is blocked', async () => {
    const { call, seen, links } = world()
    links.block('server', 'client')
    expect(await call()).toContain('timed out')
    expect(seen).toContain('/x?y=1')
    links.unblock('server', 'client')
    expect(await call()).toBe('done')
  })

  it('[SIM-14] reports no change if nothing is listening, and an unknown outcome if the server dies', async () => {
    const { call, scheduler, network } = world()
    expect(await call('http://nobody:8080/')).toBe('broken, changed: no')
    const crashing = new SimProcess('frail', scheduler)
    network.listen('http://frail:8080', crashing, {
      handle: () => {
        scheduler.after(1, () => crashing.kill())
        return new Promise(() => {})
      },
    })
    expect(await call('http://frail:8080/')).toBe('broken, changed: unknown')
    expect(network.inProgress.size).toBe(0)
    expect(await call('http://frail:8080/')).toBe('broken, changed: no')
  })

  it('[SIM-14] notifies a server when its client disconnects', async () => {
    const { call, seen, server, scheduler } = world()
    server.arm(1, () => server.pause())
    scheduler.after(CLIENT_TIMEOUT_MS + 500, () => server.resume())
    expect(await call()).toContain('timed out')
    expect(seen).toContain('client gone')
  })
})
