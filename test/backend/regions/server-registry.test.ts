import { expect, it } from '@jest/globals'
import {
  parseRegistryRows,
  type ServerMetadata,
  parseServerMetadata,
} from '../../../src/backend/regions/server-registry.ts'

const facts: ServerMetadata = {
  role: 'regional',
  region: 'eu',
  instance: 'default',
  baseUrl: 'http://eu:8081',
  intervalMs: 30_000,
  draining: false,
  isProven: true,
}

const parseServers = (entry: object) =>
  parseRegistryRows([{ name: 'eu', entry: JSON.stringify(entry) }]).servers

it('[BOOK-20] accepts facts with fields that a later version has added', () => {
  const later = { ...facts, added: [1] }
  expect(parseServerMetadata(JSON.stringify(later))).toEqual(later)
  expect(parseServers({ facts: later, added: 1 })).toHaveLength(1)
})

it.each([
  { region: '' },
  { baseUrl: 'no URL' },
  { capacity: { toString: 1 } },
  { activeSessions: -1 },
  { location: { latitude: 1e308, longitude: 13 } },
  { location: { latitude: 52, longitude: 13, region: 'us' } },
  { playerUrl: 7 },
])('[BOOK-20] ignores a server whose facts have %j', (invalid) => {
  expect(parseServerMetadata(JSON.stringify({ ...facts, ...invalid }))).toBeUndefined()
  expect(parseServers({ facts: { ...facts, ...invalid } })).toEqual([])
})

it.each([{ meshAddress: 7 }, { registered: { at: 7, atMs: 1 } }])(
  '[BOOK-20] ignores a registry row with %j',
  (invalid) => expect(parseServers({ facts, ...invalid })).toEqual([]),
)
