import type { Logger } from '../../base/logger-port.ts'
import type { Runtime } from '../../base/runtime-port.ts'
import type { StoreEvents } from '../sessions/ports.ts'
import { cassandraOptions, type ServerConfig } from '../config/server-config.ts'
import type { CassandraOptions } from '../storage/cassandra/options.ts'
import type { OpenedStore } from '../storage/opened-store.ts'

/** Opens the configured store, importing only that store's driver. */
export async function openStore(
  config: ServerConfig,
  runtime: Runtime,
  events: StoreEvents,
  log: Logger,
  overrides: Pick<CassandraOptions, 'skipSchemaUpgrade' | 'connectTimeoutMs' | 'waitUntil'> = {},
): Promise<OpenedStore> {
  const { storage, sessionSettings } = config
  if (storage.kind === 'embedded') {
    const { openEmbeddedSessionStore } = await import('../storage/embedded/embedded-session-store.ts')
    return openEmbeddedSessionStore({ dataDir: storage.dataDir, sessionSettings }, runtime, events, log)
  }
  const { openCassandraSessionStore } = await import('../storage/cassandra/open-session-store.ts')
  const options = { ...cassandraOptions(storage, config), ...overrides }
  return openCassandraSessionStore(options, runtime, events, log)
}
