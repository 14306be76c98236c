import { describe, expect, it } from '@jest/globals'
import { silentLogger } from '../../../src/base/logger-port.ts'
import { KnownServers } from '../../../src/backend/regions/known-servers.ts'
import { Placer } from '../../../src/backend/regions/placement/placer.ts'
import type { OutgoingRequest } from '../../../src/backend/regions/ports.ts'
import { RegionProbe } from '../../../src/backend/regions/region-probe.ts'
import { relocateOnMain, relocateOnRegional } from '../../../src/backend/regions/relocation.ts'
import type { Session } from '../../../src/backend/sessions/session.ts'
import { manualRuntime } from '../../support/manual-runtime.ts'

const SESSION: Session = {
  sessionId: 'id',
  userId: 'ann',
  region: 'us',
  startedAtMs: 0,
  status: 'active',
  epoch: 0,
  version: 1,
}

/** Only eu has a session limit. */
function createCluster() {
  const { runtime, advance } = manualRuntime()
  const servers = new KnownServers(runtime)
  const add = (region: string, fields = {}) =>
    servers.register({
      region,
      instance: 'default',
      baseUrl: `http://${region}`,
      intervalMs: 30_000,
      draining: false,
      isProven: true,
      ...fields,
    })
  for (const region of ['asia', 'sa', 'us']) add(region)
  add('eu', { capacity: 2, activeSessions: 0 })
  return { runtime, advance, servers, add }
}

describe.each(['main', 'regional'])('a %s server', (role) => {
  function createRelocation(drained: string[] = [], unavailable: string[] = []) {
    const { runtime, servers, add } = createCluster()
    servers.drainedRegions = drained
    const isUnavailable = (region: string) => unavailable.includes(region)
    const regions = { drained, isUnavailable, availableServers: () => [] }
    const sessions = { listByUser: async () => ({ sessions: [] }) }
    const breakers = { canAcquire: () => true }
    const placer = new Placer({ regions: servers, policy: 'first', sessions, breakers, runtime })
    const relocate =
      role === 'main'
        ? relocateOnMain(placer, regions, 'main')
        : relocateOnRegional({ isLimited: false, tryReserve: () => true }, servers, regions, 'asia')
    const context = { requestId: 'test', deadline: runtime.deadline(1_000), log: silentLogger }
    return { add, choose: (...nearest: string[]) => relocate(SESSION, nearest, context) }
  }

  it.each([[[]], [['us']]])(
    '[SITE-34] chooses the nearest region until it is full (drained: %j)',
    async (drained) => {
      const { choose } = createRelocation(drained)
      const next = () => choose('us', 'eu', 'sa', 'asia')
      expect([await next(), await next(), await next()]).toEqual(['eu', 'eu', 'sa'])
    },
  )

  it('[SITE-34] skips regions that are unknown, unauthenticated, draining or unavailable', async () => {
    const { choose, add } = createRelocation(['eu'], ['sa'])
    add('fake', { isProven: false })
    expect(await choose('mars', 'fake', 'eu', 'sa')).toBe('asia')
  })
})

describe('the probe of a region', () => {
  function createProbe(statusByHost: Record<string, number>) {
    const { runtime, advance, servers, add } = createCluster()
    const urls: string[] = []
    const send = async ({ url, signal }: OutgoingRequest) => {
      urls.push(url)
      const status = statusByHost[new URL(url).host]
      if (status) return { status, headers: {}, body: '' }
      return new Promise<never>((_resolve, reject) => signal.addEventListener('abort', reject))
    }
    return { probe: new RegionProbe({ servers, client: { send }, runtime }), advance, add, urls }
  }

  it('[SITE-33] finds a region silent only if none of its authenticated servers responds', async () => {
    const { probe, advance, add } = createProbe({ eu2: 200, asia: 502, fake: 200 })
    add('eu', { instance: 'second', baseUrl: 'http://eu2' })
    add('us', { instance: 'fake', baseUrl: 'http://fake', isProven: false })
    const results = Promise.all(['eu', 'us', 'asia', 'mars'].map((region) => probe.isSilent(region)))
    await advance(1_000)
    expect(await results).toEqual([false, true, true, false])
  })

  it('[SITE-33] is shared by all reports for 2 s', async () => {
    const { probe, advance, urls } = createProbe({ us: 200 })
    for (let report = 0; report < 30; report++) {
      await Promise.all([probe.isSilent('us'), probe.isSilent('us')])
      await advance(100)
    }
    expect(urls).toEqual(['http://us/health', 'http://us/health'])
  })
})
