import { expect, it } from '@jest/globals'
import {
  parseRegistryRows,
  type ServerMetadata,
  parseServerMetadata,
  toLeaseRow,
} from '../../../src/backend/regions/server-registry.ts'

const metadata: ServerMetadata = {
  role: 'regional',
  region: 'eu',
  instance: 'default',
  baseUrl: 'http://eu:8081',
  intervalMs: 30_000,
  draining: false,
  isProven: true,
}

const lease = { name: 'eu', metadata, meshAddress: 'eu:7946', renewedAt: 5 }

const readBack = (change: object) => parseRegistryRows([toLeaseRow({ ...lease, ...change })]).servers

it('reads the lease that a server wrote', () => {
  expect(readBack({})).toEqual([lease])
})

it.each([
  { region: '' },
  { baseUrl: 'no URL' },
  { capacity: { toString: 1 } },
  { activeSessions: -1 },
  { location: { latitude: 1e308, longitude: 13 } },
  { location: { latitude: 52, longitude: 13, region: 'us' } },
  { playerUrl: 7 },
])('ignores a server whose metadata has %j', (invalid) => {
  expect(parseServerMetadata(JSON.stringify({ ...metadata, ...invalid }))).toBeUndefined()
  expect(readBack({ metadata: { ...metadata, ...invalid } })).toEqual([])
})

it.each([{ meshAddress: 7 }, { renewedAt: 'now' }])('ignores a registry row with %j', (invalid) => {
  expect(readBack(invalid)).toEqual([])
})
