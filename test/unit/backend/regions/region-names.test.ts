import { describe, expect, it } from '@jest/globals'
import request from 'supertest'
import { withDeadline } from '#src/base/runtime-port.ts'
import { problemDocument } from '#src/backend/schemas/problem.ts'
import {
  type RegistryRow,
  parseRegistryRows,
  toLeasedRow,
  toDrainRow,
  toLeaseRow,
} from '#src/backend/regions/discovery/server-registry.ts'
import { manualRuntime } from '#support/manual-runtime.ts'
import { regionServer } from '#support/region-server.ts'
import { get, post, SESSION_ID } from '#support/backend/api-fixture.ts'
import { newMain } from '#support/backend/composed-main.ts'

/**
 * `asia` is registered with this server, `us` has only a lease, `eu` is unavailable with one session, and `old` is
 * drained.
 */
async function cluster() {
  const us = toLeaseRow({
    name: 'us:8080',
    descriptor: { ...regionServer('us'), role: 'regional' },
    meshAddress: 'us:7946',
    renewedAt: 0,
  })
  const rows = new Map<string, RegistryRow>([us, toDrainRow('old', true)].map((row) => [row.name, row]))
  const registry = {
    renewLease: async () => {},
    read: async () => parseRegistryRows([...rows.values()]),
    put: async (row: RegistryRow) => void rows.set(row.name, row),
  }
  const { app, store, nowMs } = newMain({}, undefined, { registry })
  await post(app, '/api/regions/register', { region: 'asia', base_url: 'http://localhost:1' })
  const start = { sessionId: SESSION_ID, userId: 'ann', idFrom: 'here', mayRepeat: false } as const
  await withDeadline(manualRuntime().runtime, 1_000, (deadline) =>
    store.start({ ...start, region: 'eu', nowMs: nowMs() }, deadline),
  )
  return {
    app,
    registry,
    relocate: (region: string) => post(app, `/game/sessions/${SESSION_ID}/relocate`, { region }),
    drain: (region: string) => post(app, `/api/regions/${region}/drain`, {}),
    release: (region: string) => request(app).delete(`/api/regions/${region}/drain`),
  }
}

describe('region name validation', () => {
  it.each(['relocate', 'drain', 'release'] as const)(
    '[DRAIN-8] rejects a %s of an unknown region without side effects, and lists the known regions',
    async (action) => {
      const { app, registry, ...actions } = await cluster()
      const { status, body } = await actions[action]('ue')
      expect(status).toBe(404)
      expect(problemDocument.parse(body)).toMatchObject({
        code: 'region_not_found',
        detail: 'unknown region "ue"; the known regions are asia, eu, main, old, us',
        known_regions: ['asia', 'eu', 'main', 'old', 'us'],
      })
      expect((await get(app, `/game/sessions/${SESSION_ID}`)).body.region).toBe('eu')
      expect((await registry.read()).drainedRegions).toEqual(['old'])
    },
  )

  it.each(['asia', 'main', 'us'])(
    '[DRAIN-8] allows a relocation to %s, which has a server',
    async (region) => {
      const { relocate } = await cluster()
      expect(await relocate(region)).toMatchObject({ status: 200, body: { region } })
    },
  )

  it('[DRAIN-8] allows draining an unavailable region until it has no sessions left', async () => {
    const { drain, relocate } = await cluster()
    expect((await drain('eu')).body).toEqual({ region: 'eu', drained: true, active_sessions: 1 })
    await relocate('us')
    expect((await drain('eu')).body).toEqual({ region: 'eu', drained: true, active_sessions: 0 })
  })

  it('[DRAIN-8] allows draining a retired region that has neither servers nor sessions', async () => {
    const { registry, drain } = await cluster()
    await registry.put(toLeasedRow('retired'))
    expect((await drain('retired')).body).toEqual({ region: 'retired', drained: true, active_sessions: 0 })
  })

  it('[DRAIN-8] allows releasing a drained region that has neither servers nor sessions', async () => {
    const { registry, release } = await cluster()
    expect((await release('old')).status).toBe(200)
    expect((await registry.read()).drainedRegions).toEqual([])
  })

  it.each(['retired', 'status', 'register'])(
    '[REG-9] allows removing a region named "%s"',
    async (region) => {
      const { app, registry } = await cluster()
      await registry.put(toLeasedRow(region))
      const { status, body } = await request(app).delete(`/api/regions/${region}`)
      expect([status, body]).toEqual([200, { region, active_sessions: 0 }])
      expect((await registry.read()).removedRegions).toEqual([region])
    },
  )

  it('[DRAIN-8] responds with 503 instead of 404 when the store cannot be read', async () => {
    const { registry, relocate } = await cluster()
    registry.read = () => Promise.reject(new Error('the driver gave up'))
    expect(await relocate('us')).toMatchObject({ status: 503, body: { code: 'store_unavailable' } })
  })

  it('[DRAIN-8] falls back to another region if a start request prefers an unknown region', async () => {
    const started = await post(newMain().app, '/game/start', { user_id: 'bob', region: 'ue' })
    expect(started).toMatchObject({ status: 201, body: { region: 'main' } })
  })
})
