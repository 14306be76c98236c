import { expect, it } from '@jest/globals'
import {
  parseRegistryRows,
  type ServerDescriptor,
  parseServerDescriptor,
  toLeaseRow,
} from '#src/backend/regions/discovery/server-registry.ts'

const descriptor: ServerDescriptor = {
  role: 'regional',
  region: 'eu',
  instance: 'default',
  baseUrl: 'http://eu:8081',
  intervalMs: 30_000,
  draining: false,
  isAuthenticated: true,
}

const lease = { name: 'eu', descriptor, meshAddress: 'eu:7946', renewedAt: 5 }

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
  { role: 'relay' },
  { playerUrl: 7 },
])('ignores a server whose descriptor has %j', (invalid) => {
  expect(parseServerDescriptor(JSON.stringify({ ...descriptor, ...invalid }))).toBeUndefined()
  expect(readBack({ descriptor: { ...descriptor, ...invalid } })).toEqual([])
})

it.each([{ meshAddress: 7 }, { renewedAt: 'now' }])('ignores a registry row with %j', (invalid) => {
  expect(readBack(invalid)).toEqual([])
})

it("[UPG-30] drops a location's unknown fields, which would otherwise appear in API responses", () => {
  const location = { latitude: 52, longitude: 13 }
  const newer = { ...descriptor, location: { ...location, region: 'us' } }
  expect(parseServerDescriptor(JSON.stringify(newer))?.location).toEqual(location)
  expect(readBack({ descriptor: newer })[0]?.descriptor.location).toEqual(location)
})
