import { setTimeout as sleep } from 'node:timers/promises'
import { cassandraOptions, type ServerConfig } from '../../backend/config/server-config.ts'
import type { ServerLease } from '../../backend/regions/discovery/server-registry.ts'
import {
  type Direction,
  recordExpiryMs,
  type StoreRecord,
  type TransferStore,
  UNFINISHED_IMPORT,
  UNUSED_IMPORT,
} from '../../backend/storage/transfer.ts'
import { systemRuntime } from '../../platform/system-runtime.ts'
import { CommandError, printNotice } from '../terminal.ts'

const LEASE_POLL_MS = 250

export function describeStore({ storage }: ServerConfig): string {
  return storage.kind === 'embedded' ? `the data folder ${storage.dataDir}` : `keyspace ${storage.keyspace}`
}

/** Opens the store, and calls `use` unless a server is running. */
export function withStoppedStore<T>(
  config: ServerConfig,
  direction: Direction,
  use: (store: TransferStore) => Promise<T>,
): Promise<T> {
  return withTransferStore(config, direction, async (store) => {
    await waitForLeasesToExpire(store)
    return use(store)
  })
}

export async function withTransferStore<T>(
  config: ServerConfig,
  direction: Direction,
  use: (store: TransferStore) => Promise<T>,
): Promise<T> {
  const { storage } = config
  if (storage.kind === 'embedded') {
    const { withEmbeddedTransfer } = await import('../../backend/storage/embedded/transfer/transfer-store.ts')
    return withEmbeddedTransfer(storage.dataDir, direction, use)
  }
  const { withCassandraTransfer } = await import('../../backend/storage/cassandra/transfer/transfer-store.ts')
  const options = { ...cassandraOptions(storage, config), skipSchemaUpgrade: direction === 'inspect' }
  return withCassandraTransfer(options, direction, systemRuntime(), use)
}

/** A lease outlives its server, so only a renewal shows that a server is running. The leases' TTL limits the wait. */
async function waitForLeasesToExpire(store: TransferStore): Promise<void> {
  const { servers: leases } = await store.serverRegistry.read()
  if (leases.length === 0) return

  printNotice('checking that all servers have stopped')
  while ((await rejectRunningServers(store, leases)) > 0) await sleep(LEASE_POLL_MS)
}

/** Rejects if there is a lease that is not one of `oldLeases`. Returns the number of old leases that remain. */
export async function rejectRunningServers(
  store: TransferStore,
  oldLeases: readonly ServerLease[] = [],
): Promise<number> {
  const { servers } = await store.serverRegistry.read()
  const running = servers.find(({ renewedAt }) => !oldLeases.some((old) => old.renewedAt === renewedAt))
  if (!running) return servers.length

  const { region, baseUrl } = running.descriptor
  throw new CommandError(
    `a server of region ${region} is using this store (${baseUrl}); stop all servers and run this command again`,
  )
}

/** Yields the records that belong in an export. */
export async function* readLiveRecords(
  store: TransferStore,
  onUnreadable: (name: string) => void = () => {},
): AsyncGenerator<StoreRecord> {
  for await (const record of store.read()) {
    if (record.kind === 'unreadable') {
      onUnreadable(record.name)
      continue
    }

    const isMarker =
      record.kind === 'cluster_values' && [UNFINISHED_IMPORT, UNUSED_IMPORT].includes(record.name)
    if (!isMarker && recordExpiryMs(record) > Date.now()) yield record
  }
}
