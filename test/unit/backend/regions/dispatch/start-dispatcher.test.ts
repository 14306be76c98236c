import { describe, expect, it } from '@jest/globals'
import { DeadlineExceededError } from '#src/base/errors.ts'
import { silentLogger } from '#src/base/logger-port.ts'
import type { RequestContext } from '#src/base/request-context.ts'
import { Breakers, FAILURES_UNTIL_OPEN } from '#src/backend/regions/dispatch/breakers.ts'
import { NoRegionError } from '#src/backend/regions/errors.ts'
import { KnownServers } from '#src/backend/regions/discovery/known-servers.ts'
import { Placer } from '#src/backend/regions/placement/placer.ts'
import type { PlacementPolicyName } from '#src/backend/regions/placement/policies.ts'
import type { ForwardResult, PlacedStartRequest } from '#src/backend/regions/ports.ts'
import { StartDispatcher } from '#src/backend/regions/dispatch/start-dispatcher.ts'
import { OutcomeUnknownError } from '#src/backend/storage/errors.ts'
import { SessionService } from '#src/backend/sessions/session-service.ts'
import { RequestRejectedError } from '#src/platform/http/problems.ts'
import { memorySessionStore } from '#support/memory-session-store.ts'
import { manualRuntime } from '#support/manual-runtime.ts'
import { allRegionsAvailable, noSessionEvents } from '#support/no-events.ts'
import { requestContext } from '#support/request-context.ts'

type Responder = (request: PlacedStartRequest, context: RequestContext) => Promise<ForwardResult>

const created: ForwardResult = {
  kind: 'responded',
  response: { status: 201, body: {}, contentType: 'application/json' },
}
const unreachable: ForwardResult = {
  kind: 'failed',
  reason: 'unreachable',
  detail: 'connection refused',
  countsAsFailure: true,
  mayHaveSucceeded: false,
}
const busy: ForwardResult = {
  kind: 'failed',
  reason: 'full',
  detail: '429',
  countsAsFailure: false,
  mayHaveSucceeded: false,
}

interface Options {
  readonly acceptsSessions?: boolean
  readonly isSaturated?: boolean
  readonly policy?: PlacementPolicyName
}

function createDispatcher(
  regions: Record<string, Responder>,
  { acceptsSessions = true, isSaturated = false, policy = 'first' }: Options = {},
) {
  const { runtime, advance } = manualRuntime()
  const requests: { region: string; sessionId: string; earlierAttempts: number; remainingMs: number }[] = []
  const events = {
    startForwarded: () => {},
    breakerChanged: () => {},
  }
  const store = memorySessionStore(runtime)
  const registry = new KnownServers(runtime)
  for (const region of Object.keys(regions)) {
    registry.register({
      region,
      instance: 'default',
      baseUrl: `http://${region}`,
      intervalMs: 3_600_000,
      draining: false,
      isAuthenticated: true,
    })
  }
  const breakers = new Breakers(runtime, events)
  const sessionService = new SessionService(
    store,
    runtime,
    'main',
    { ...noSessionEvents, ...events },
    allRegionsAvailable,
  )
  const placer = new Placer({ regions: registry, policy, sessions: sessionService, breakers, runtime })
  const dispatcher = new StartDispatcher({
    placer,
    gateway: {
      async forwardStart(target, request, context) {
        requests.push({
          region: target.region,
          sessionId: request.sessionId,
          earlierAttempts: request.earlierAttempts,
          remainingMs: context.deadline.remainingMs(),
        })
        return (await regions[target.region]?.(request, context)) ?? unreachable
      },
    },
    breakers,
    events,
    runtime,
    local: sessionService,
    acceptsSessions,
  })
  const request = () =>
    ({
      userId: 'ann',
      sessionId: runtime.newId(),
      idFrom: 'here',
      mayRepeat: false,
      forwardedBody: {},
    }) as const
  const checkNewcomer = async () => {
    if (isSaturated) throw new RequestRejectedError('overloaded', 'Nothing was changed.')
  }
  const start = (context = requestContext(runtime)) =>
    dispatcher.start(request(), false, context, checkNewcomer)
  const startForwarded = () => dispatcher.start(request(), true, requestContext(runtime), checkNewcomer)
  const explain = () => placer.explain(request(), requestContext(runtime))
  const requestedRegions = () => requests.map(({ region }) => region)
  return { start, startForwarded, explain, requests, runtime, advance, store, requestedRegions }
}

describe('a saturated main server', () => {
  it('[LOAD-2353] does not host a start that no region accepts', async () => {
    const { start, requestedRegions } = createDispatcher({ eu: async () => busy }, { isSaturated: true })
    await expect(start()).rejects.toMatchObject({ code: 'overloaded' })
    expect(requestedRegions()).toEqual(['eu'])
  })

  it('[LOAD-1742] does not host a start that another main server has forwarded', async () => {
    const { startForwarded } = createDispatcher({}, { isSaturated: true })
    await expect(startForwarded()).rejects.toMatchObject({ code: 'overloaded' })
  })

  it('[LOAD-2353] does not claim that nothing was changed after a region has lost its response', async () => {
    const lost = { ...unreachable, mayHaveSucceeded: true }
    const { start } = createDispatcher({ eu: async () => lost }, { isSaturated: true })
    await expect(start()).rejects.toThrow(OutcomeUnknownError)
  })
})

describe('the start dispatcher', () => {
  it('[FWD-8] relays the first valid response without calling another region', async () => {
    const { start, requestedRegions } = createDispatcher({ eu: async () => created, us: async () => created })
    expect(await start()).toMatchObject({ kind: 'relayed', response: { status: 201 } })
    expect(requestedRegions()).toEqual(['eu'])
  })

  it('[FWD-8] relays a rejection, because another region would also reject the request', async () => {
    const rejection: ForwardResult = {
      kind: 'responded',
      response: { status: 409, body: {}, contentType: 'application/problem+json' },
    }
    const { start, requestedRegions } = createDispatcher({
      eu: async () => rejection,
      us: async () => created,
    })
    expect(await start()).toMatchObject({ response: { status: 409 } })
    expect(requestedRegions()).toEqual(['eu'])
  })

  it('[FWD-2] tries the next region after a failure, with the same session ID', async () => {
    const { start, requests, requestedRegions } = createDispatcher({
      eu: async () => unreachable,
      us: async () => created,
    })
    expect(await start()).toMatchObject({ kind: 'relayed' })
    expect(requestedRegions()).toEqual(['eu', 'us'])
    expect(new Set(requests.map(({ sessionId }) => sessionId)).size).toBe(1)
  })

  it('[FWD-3] runs the session on main when no region accepts it', async () => {
    const { start } = createDispatcher({ eu: async () => unreachable })
    expect(await start()).toMatchObject({
      kind: 'session',
      result: { outcome: 'created', session: { region: 'main' } },
    })
  })

  it('[FWD-3] returns no_region when main does not accept sessions', async () => {
    const { start } = createDispatcher({ eu: async () => unreachable }, { acceptsSessions: false })
    await expect(start()).rejects.toThrow(NoRegionError)
  })

  it.each<[string, object, ForwardResult]>([
    ['full', { limit: 'region_capacity' }, { ...busy, reason: 'region_full' }],
    ['overloaded', { limit: 'newcomers' }, { ...busy, limit: 'newcomers' }],
    ['unreachable', { limit: undefined }, unreachable],
  ])('[LOAD-2390] returns no_region for a region that is %s, with %j', async (_state, expected, result) => {
    const regions = { eu: async () => result, us: async () => unreachable }
    const { start } = createDispatcher(regions, { acceptsSessions: false })
    await expect(start()).rejects.toMatchObject({ code: 'no_region', ...expected })
  })

  it('[FWD-4] gives an attempt at most half of the remaining time', async () => {
    const hang: Responder = async (_request, { deadline }) => {
      await new Promise<void>((resolve) => {
        deadline.signal.addEventListener('abort', () => resolve(), { once: true })
      })
      return {
        kind: 'failed',
        reason: 'timeout',
        detail: 'no answer',
        countsAsFailure: true,
        mayHaveSucceeded: true,
      }
    }
    const { start, requests, runtime, advance } = createDispatcher({
      a: hang,
      b: hang,
      c: async () => created,
    })
    const response = start(requestContext(runtime, 8_000))
    await advance(8_000)
    expect(await response).toMatchObject({ kind: 'relayed' })
    expect(requests.map(({ remainingMs }) => remainingMs)).toEqual([4_000, 2_000, 1_000])
  })

  it('[FWD-25] reports an unknown outcome if the deadline expires after a lost response', async () => {
    const lost: Responder = async (_request, { deadline }) => {
      // Simulate a busy event loop, so that the response arrives after the start's overall deadline.
      await runtime.sleep(3 * deadline.remainingMs())
      return { ...unreachable, reason: 'timeout', mayHaveSucceeded: true }
    }
    const { start, runtime, advance } = createDispatcher({ eu: lost })
    const response = start(requestContext(runtime, 1_000))
    const rejection = expect(response).rejects.toThrow(OutcomeUnknownError)
    await advance(2_000)
    await rejection
  })

  it('[FWD-5] skips a server whose circuit breaker is open until the cooldown ends', async () => {
    const { start, requests, requestedRegions, advance } = createDispatcher({
      eu: async () => unreachable,
      us: async () => created,
    })
    for (let count = 0; count < FAILURES_UNTIL_OPEN; count++) await start()
    requests.length = 0
    await start()
    expect(requestedRegions()).toEqual(['us'])
    await advance(1_000)
    await start()
    expect(requestedRegions()).toEqual(['us', 'eu', 'us'])
  })

  it('[FWD-5] does not count a full server as a failure', async () => {
    const { start, requests, requestedRegions } = createDispatcher({
      eu: async () => busy,
      us: async () => created,
    })
    for (let count = 0; count < 2 * FAILURES_UNTIL_OPEN; count++) await start()
    requests.length = 0
    await start()
    expect(requestedRegions()).toEqual(['eu', 'us'])
  })

  it('[PLC-15] skips any number of full regions to reach one with capacity, and treats that as the first attempt', async () => {
    const full: Responder = async () => ({ ...busy, reason: 'region_full' })
    const regions = Object.fromEntries(['a', 'b', 'c', 'd', 'e', 'f'].map((name) => [name, full]))
    const { start, requests } = createDispatcher({ ...regions, us: async () => created })
    expect(await start()).toMatchObject({ kind: 'relayed' })
    expect(requests.at(-1)).toMatchObject({ region: 'us', earlierAttempts: 0 })
  })

  it('[HTTP-18] stops when the caller has disconnected', async () => {
    const { start, runtime, requestedRegions } = createDispatcher({
      eu: async () => unreachable,
      us: async () => created,
    })
    const context = requestContext(runtime)
    context.deadline.cancel('the client went away')
    await expect(start(context)).rejects.toThrow(DeadlineExceededError)
    expect(requestedRegions()).toEqual([])
  })

  it('[HTTP-18] logs a warning for a failed forward, but not for a forward that the caller canceled', async () => {
    const warnings: string[] = []
    const log = { ...silentLogger, warn: (message: string) => void warnings.push(message) }
    const failing: Responder = async () => unreachable
    const aborted: Responder = async (_request, { deadline }) => {
      await new Promise((resolve) => deadline.signal.addEventListener('abort', resolve))
      return { ...busy, reason: 'timeout' }
    }
    const { start, runtime } = createDispatcher({ eu: failing })
    await start({ ...requestContext(runtime), log })
    expect(warnings).toEqual(['failed to forward a session start'])

    const left = createDispatcher({ eu: aborted })
    const context = { ...requestContext(left.runtime), log }
    const response = left.start(context)
    context.deadline.cancel('the client went away')
    await expect(response).rejects.toThrow(DeadlineExceededError)
    expect(warnings).toEqual(['failed to forward a session start'])
  })

  it("[PLC-9] counts the earlier requests in a burst toward a region's load, unless they failed", async () => {
    const regions = { asia: async () => created, eu: async () => created, us: async () => created }
    const { start, requestedRegions } = createDispatcher(regions, { policy: 'load' })
    await Promise.all(Array.from({ length: 30 }, () => start()))
    for (const region of Object.keys(regions))
      expect(requestedRegions().filter((requests) => requests === region)).toHaveLength(10)

    const full = createDispatcher({ eu: async () => busy, us: async () => created }, { policy: 'load' })
    for (let count = 0; count < 3; count++) await full.start()
    expect(full.requestedRegions()).toEqual(['eu', 'us', 'eu', 'us', 'eu', 'us'])
  })

  it("[PLC-10] tries the region of the user's last session first under the history policy", async () => {
    const { start, store, runtime, requestedRegions } = createDispatcher(
      { eu: async () => created, us: async () => created },
      { policy: 'history' },
    )
    const last = { userId: 'ann', sessionId: runtime.newId(), region: 'us', nowMs: runtime.wallNowMs() }
    await store.start({ ...last, idFrom: 'here', mayRepeat: false }, runtime.deadline(1_000))
    await start()
    expect(requestedRegions()).toEqual(['us'])
  })

  it("[PLC-10] waits at most 50 ms for a slow or failing store, and only if the policy needs the user's history", async () => {
    const regions = { eu: async () => created }
    const slow = createDispatcher(regions, { policy: 'balanced' })
    slow.store.listByUser = () => new Promise(() => {})
    const startedMs = slow.runtime.monotonicNowMs()
    const response = slow.start()
    await slow.advance(50)
    expect(await response).toMatchObject({ kind: 'relayed' })
    expect(slow.requests).toMatchObject([{ remainingMs: (5_000 - 50) / 2 }])
    expect(slow.runtime.monotonicNowMs() - startedMs).toBe(50)

    const failing = createDispatcher(regions, { policy: 'balanced' })
    failing.store.listByUser = () => Promise.reject(new Error('the store is away'))
    expect(await failing.start()).toMatchObject({ kind: 'relayed' })

    const indifferent = createDispatcher(regions, { policy: 'latency' })
    indifferent.store.listByUser = () => {
      throw new Error('nobody needs this')
    }
    expect(await indifferent.start()).toMatchObject({ kind: 'relayed' })
  })

  it.each(['first', 'round-robin', 'load', 'balanced'] as const)(
    '[PLC-14] explains the next placement accurately and without side effects (%s)',
    async (policy) => {
      const regions = { asia: async () => unreachable, eu: async () => created, us: async () => created }
      const { start, explain, requests, requestedRegions } = createDispatcher(regions, { policy })
      for (let turn = 0; turn < 4 * FAILURES_UNTIL_OPEN; turn++) {
        requests.length = 0
        const [explained] = [await explain(), await explain()]
        await start()
        const servers = explained.ranked.map(({ instance }) => instance.region)
        expect(requestedRegions()).toEqual(servers.slice(0, requestedRegions().length))
      }
      expect((await explain()).excluded).toMatchObject([
        { instance: { region: 'asia' }, reason: expect.stringContaining('circuit breaker is open') },
      ])
    },
  )
})
