import { describe, expect, it } from '@jest/globals'
import { type Credentials, RegionToken } from '../../../src/backend/auth/cluster-credentials.ts'
import { Heartbeat } from '../../../src/backend/forwarding/heartbeat.ts'
import { RegionUnreachableError } from '../../../src/backend/regions/errors.ts'
import type { RegionClient } from '../../../src/backend/regions/ports.ts'
import { silentLogger } from '../../../src/base/logger-port.ts'
import { serveInMemory } from '../../simulation/world/sim-http.ts'
import { clusterCredentials } from '../../support/cluster-credentials.ts'
import { regionServer } from '../../support/region-server.ts'
import { fixture } from '../api/fixture.ts'

const { app, runtime } = fixture()

const MAINS = {
  available: ({ method, url, headers, body = '' }) =>
    serveInMemory(app).handle({ method, target: new URL(url).pathname, headers, body }),
  unavailable: () => Promise.reject(new RegionUnreachableError('connection refused')),
  'on the previous version': async () => ({ status: 200, headers: {}, body: '{"status":"registered"}' }),
} satisfies Record<string, RegionClient['send']>

const withToken = (local: Credentials) =>
  new RegionToken(RegionToken.of(clusterCredentials(), 'eu')).extend(local)
const [SHARED, SEPARATE] = [clusterCredentials(), clusterCredentials('another store')]

describe('a regional server', () => {
  it.each([
    ['a shared store', 'available', SHARED, false],
    ['a shared store', 'unavailable', SHARED, false],
    ['a shared store', 'on the previous version', SHARED, false],
    ['a shared store and a REGION_TOKEN', 'available', withToken(SHARED), false],
    ['a separate store', 'available', SEPARATE, true],
    ['a separate store and a REGION_TOKEN', 'available', withToken(SEPARATE), true],
    ['a separate store and a REGION_TOKEN', 'unavailable', withToken(SEPARATE), true],
  ] as const)('[MATCH-48] detects %s while main is %s', async (_store, main, credentials, isSeparate) => {
    const heartbeat = new Heartbeat({
      mainServerUrl: 'http://localhost',
      describe: async () => regionServer('eu'),
      client: { send: MAINS[main], close: async () => {} },
      credentials,
      runtime,
      log: silentLogger,
    })
    heartbeat.start()
    await heartbeat.stop()
    expect(heartbeat.hasSeparateStore).toBe(isSeparate)
  })
})
