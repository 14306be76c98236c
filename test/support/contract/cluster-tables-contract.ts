import { afterAll, beforeAll, describe, expect, it } from '@jest/globals'
import {
  toLeasedRow,
  toDrainRow,
  toOutageRow,
  type ServerDescriptor,
} from '#src/backend/regions/discovery/server-registry.ts'
import type { OpenedStore } from '#src/backend/storage/opened-store.ts'

type Store = Pick<OpenedStore, 'clusterValues' | 'serverRegistry'>

interface TablesUnderTest {
  /** Two servers that share one store. */
  readonly servers: readonly [Store, Store]
  /** Advances time slightly. */
  pause(): Promise<void>
  dispose(): Promise<void>
}

const LONG_MS = 60_000
/** The shortest TTL that every store supports. */
const SHORT_MS = 1_000

function descriptor(region: string): ServerDescriptor {
  return {
    role: 'regional',
    region,
    instance: 'default',
    baseUrl: `http://${region}:8080`,
    intervalMs: 30_000,
    draining: false,
    isAuthenticated: true,
    activeSessions: 7,
  }
}

/** The contract for the tables that servers share, other than the session tables. */
export function clusterTablesContract(name: string, open: () => Promise<TablesUnderTest>): void {
  describe(`cluster tables: ${name}`, () => {
    let opened: TablesUnderTest
    beforeAll(async () => {
      opened = await open()
    })
    afterAll(() => opened.dispose())

    it('[ACC-1] a value is replaced only if it matches the expected value, and all servers see the change', async () => {
      const [{ clusterValues: a }, { clusterValues: b }] = opened.servers
      expect(await a.read('one')).toBeUndefined()
      expect(await a.replace('one', undefined, 'x')).toBe('x')
      expect(await b.replace('one', undefined, 'y')).toBe('x')
      expect(await b.read('one')).toBe('x')
      expect(await b.replace('one', 'x', 'y')).toBe('y')
      expect(await a.replace('one', 'y', undefined)).toBeUndefined()
      expect(await b.read('one')).toBeUndefined()
    })

    it('[ACC-1] one of several concurrent writes wins, and every server receives the winning value', async () => {
      const [a, b] = opened.servers
      const written = await Promise.all(
        Array.from({ length: 10 }, (_, index) =>
          (index % 2 ? a : b).clusterValues.replace('two', undefined, `value ${index}`),
        ),
      )
      expect(new Set(written)).toEqual(new Set([await a.clusterValues.read('two')]))
    })

    it('[DISC-1] all servers see the latest lease of every server', async () => {
      const [a, b] = opened.servers
      const eu = {
        name: '10.0.0.1:8081',
        descriptor: descriptor('eu'),
        meshAddress: '10.0.0.1:4000',
        renewedAt: 1,
      }
      const us = {
        name: '10.0.0.2:8081',
        descriptor: descriptor('us'),
        meshAddress: '10.0.0.2:4000',
        renewedAt: 2,
      }
      await a.serverRegistry.renewLease({ ...eu, meshAddress: '10.0.0.1:3999' }, LONG_MS)
      await b.serverRegistry.renewLease(us, LONG_MS)
      await a.serverRegistry.renewLease(eu, LONG_MS)
      expect((await b.serverRegistry.read()).servers).toEqual([eu, us])
    })

    it('[DISC-1] a server disappears when it stops renewing its lease', async () => {
      const [a, b] = opened.servers
      const isListed = async () =>
        (await b.serverRegistry.read()).servers.some((server) => server.name === 'short:1')
      const lease = { name: 'short:1', descriptor: descriptor('asia'), meshAddress: 'short:2', renewedAt: 1 }
      await a.serverRegistry.renewLease(lease, LONG_MS)
      expect(await isListed()).toBe(true)

      // Cassandra counts whole seconds, so this lease can expire at once.
      await a.serverRegistry.renewLease(lease, SHORT_MS)
      while (await isListed()) await opened.pause()
    })

    it('[MATCH-202] the last renewal outlasts its lease, and a new server does not overwrite it', async () => {
      const [{ serverRegistry: a }, { serverRegistry: b }] = opened.servers
      const lease = { name: 'last:1', descriptor: descriptor('asia'), meshAddress: 'last:2', renewedAt: 9 }
      const outages = [{ startMs: 1, endMs: 5 }]
      await a.renewLease({ ...lease, outages }, SHORT_MS)
      await a.renewLease({ ...lease, renewedAt: 20 }, SHORT_MS)

      while ((await b.read()).servers.some((server) => server.name === lease.name)) await opened.pause()
      expect((await b.read()).lastRenewal).toEqual({ renewedAt: 9, outages })
    })

    it("[DRAIN-6] all servers read a region's latest outage and whether the region was authenticated", async () => {
      const [{ serverRegistry: a }, { serverRegistry: b }] = opened.servers
      await a.put(toLeasedRow('eu'))
      await a.put(toOutageRow('eu', 12_000))
      const content = await b.read()
      expect([content.leasedRegions, [...content.outagesMs]]).toEqual([['eu'], [['eu', 12_000]]])
      await b.put(toOutageRow('eu', 0))
      expect((await a.read()).outagesMs.get('eu')).toBe(0)
    })

    it('[DRAIN-1] a region stays drained on every server until it is released', async () => {
      const [{ serverRegistry: a }, { serverRegistry: b }] = opened.servers
      expect((await b.read()).drainedRegions).toEqual([])
      await a.put(toDrainRow('eu', true))
      await b.put(toDrainRow('eu', true))
      await a.put(toDrainRow('us', true))
      expect((await b.read()).drainedRegions).toEqual(['eu', 'us'])
      await b.put(toDrainRow('eu', false))
      expect((await a.read()).drainedRegions).toEqual(['us'])
      await a.put(toDrainRow('eu', true))
      expect((await b.read()).drainedRegions).toEqual(['eu', 'us'])
    })
  })
}
