import assert from 'node:assert/strict'
import { mkdtempDisposableSync, readFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect } from '@jest/globals'
import type { Direction, StoreRecord } from '#src/backend/storage/transfer.ts'
import { callCli } from '../../cli.ts'
import type { Env } from '../../server-process.ts'
import { parseExactly } from '../properties.ts'

export interface Store {
  /** The variables that select the store. */
  readonly env: Env
  /** Only for a store whose TTLs ignore the server's clock. Deletes the sweeps' cursors, as their TTL would. */
  expireCursors?(): Promise<void>
}

function newPath(cleanup: AsyncDisposableStack): string {
  return join(cleanup.use(mkdtempDisposableSync(join(tmpdir(), 'gamemesh-fuzz-'))).path, 'data')
}

export function createEmbedded(cleanup: AsyncDisposableStack): Store {
  return { env: { STORAGE: 'embedded', DATA_DIR: newPath(cleanup) } }
}

async function transfer(direction: Direction, file: string, { env }: Store): Promise<void> {
  const { status, stdout, stderr } = await callCli([direction, file], { environment: env })
  assert(status === 0, `the ${direction} failed: ${stderr}`)
  assert.doesNotMatch(stdout, /omits|skipped/)
}

/** Returns the path of the file. */
export async function exportFrom(store: Store, cleanup: AsyncDisposableStack): Promise<string> {
  const file = newPath(cleanup)
  await transfer('export', file, store)
  return file
}

export async function importInto(store: Store, file: string): Promise<Store> {
  await transfer('import', file, store)
  return store
}

/** Imports the file into the empty store, and expects the store's export to have the same records. */
export async function expectRoundTrip(file: string, store: Store): Promise<void> {
  await using cleanup = new AsyncDisposableStack()
  const returned = await exportFrom(await importInto(store, file), cleanup)
  expectSame(describeRecords(returned), describeRecords(file))
}

export function readRecords(file: string): StoreRecord[] {
  // The first line is the header, and the last one is the checksum.
  const lines = readFileSync(file, 'utf8').trimEnd().split('\n').slice(1, -1)
  return lines.map((line) => parseExactly(line))
}

/** Ignores the order of fields, and the expiry times, which Cassandra rounds. */
function describeRecords(file: string): string[] {
  const normalize = (key: string, value: unknown) => {
    if (key === 'expiresAtMs') return undefined
    if (typeof value !== 'object' || value === null) return value
    return Object.fromEntries(Object.entries(value).toSorted(([a], [b]) => (a < b ? -1 : 1)))
  }
  return readRecords(file).map((record) => JSON.stringify(record, normalize))
}

/** Prints only the differences, because the lists are long. */
export function expectSame(actual: readonly string[], expected: readonly string[]): void {
  const [actualSet, expectedSet] = [new Set(actual), new Set(expected)]
  const differences = {
    lost: [...expectedSet.difference(actualSet)],
    extra: [...actualSet.difference(expectedSet)],
  }
  expect(differences).toEqual({ lost: [], extra: [] })
  expect(actual).toHaveLength(expected.length)
}
