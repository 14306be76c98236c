import { errorMessage } from '../../../../base/errors.ts'
import type { Logger } from '../../../../base/logger-port.ts'
import { every, type Runtime } from '../../../../base/runtime-port.ts'
import type { ClusterValues } from '../../../regions/cluster-secret.ts'
import { SettingsMismatchError } from '../../../sessions/errors.ts'
import { StoreUnavailableError } from '../../errors.ts'
import { describeSettings, sameSettings, type SessionSettings } from '../../../sessions/session.ts'
import { type CassandraOptions, CassandraStartError, keyspaceName } from '../options.ts'

/** The names of rows in the `settings` table. */
const SESSION_SETTINGS = 'session_settings'
const REGION_TABLE = 'region_table'

/**
 * Stores the session settings and the region table setting if the keyspace has none yet, and throws if the stored
 * values differ. All servers must agree on the region table, or it would silently miss some sessions.
 */
export async function initSettings(values: ClusterValues, options: CassandraOptions): Promise<void> {
  const { sessionSettings: settings, regionTable = false } = options
  const keyspace = `keyspace ${keyspaceName(options)}`
  // Commands such as `doctor` set `skipSchemaUpgrade`. Their variables may differ from the servers', so settings that
  // they saved could keep the servers from starting.
  const init = async (name: string, value: string) =>
    options.skipSchemaUpgrade ? ((await values.read(name)) ?? value) : values.replace(name, undefined, value)
  const storedSettings = parseSettings(await init(SESSION_SETTINGS, JSON.stringify(settings))) ?? settings
  if (!sameSettings(storedSettings, settings))
    throw new SettingsMismatchError(keyspace, storedSettings, settings)
  const storedRegionTable = await init(REGION_TABLE, String(regionTable))
  if (storedRegionTable === String(regionTable)) return
  throw new CassandraStartError(
    `${keyspace} was created with CASSANDRA_REGION_TABLE=${storedRegionTable}, which cannot be changed; ` +
      'use that value, or set CASSANDRA_KEYSPACE to a new name',
  )
}

/** Returns undefined if the keyspace has no settings yet. */
export async function readSettings(values: ClusterValues): Promise<SessionSettings | undefined> {
  return parseSettings(await values.read(SESSION_SETTINGS))
}

export async function writeSettings(values: ClusterValues, settings: SessionSettings): Promise<void> {
  const value = JSON.stringify(settings)
  let storedValue = await values.read(SESSION_SETTINGS)
  while (storedValue !== value) storedValue = await values.replace(SESSION_SETTINGS, storedValue, value)
}

function parseSettings(storedValue: string | undefined): SessionSettings | undefined {
  return storedValue === undefined ? undefined : JSON.parse(storedValue)
}

/** How often a running server checks whether the stored settings have changed. */
export const SETTINGS_CHECK_MS = 10_000

export type ReadSettings = () => Promise<SessionSettings | undefined>

/** Detects changes to the stored settings. After one, the server rejects starts, keep-alives and relocations. */
export class SettingsWatcher {
  readonly #settings: SessionSettings
  readonly #read: ReadSettings
  readonly #runtime: Runtime
  readonly #log: Logger
  #changedTo: SessionSettings | undefined

  constructor(settings: SessionSettings, read: ReadSettings, runtime: Runtime, log: Logger) {
    this.#settings = settings
    this.#read = read
    this.#runtime = runtime
    this.#log = log
  }

  async run(signal: AbortSignal): Promise<void> {
    await this.#runtime.sleep(SETTINGS_CHECK_MS, signal)
    await every(this.#runtime, signal, () => this.check(), SETTINGS_CHECK_MS)
  }

  throwIfChanged(): void {
    if (!this.#changedTo) return
    throw new StoreUnavailableError(
      `the session settings were changed to ${describeSettings(this.#changedTo)}, but this server uses ` +
        `${describeSettings(this.#settings)}; restart it with the new settings`,
    )
  }

  async check(): Promise<void> {
    if (this.#changedTo) return
    try {
      const storedSettings = await this.#read()
      if (!storedSettings || sameSettings(storedSettings, this.#settings)) return
      this.#changedTo = storedSettings
      this.#log.error(
        'the stored session settings have changed; this server rejects new sessions until it is restarted with the new settings',
        {
          stored: describeSettings(storedSettings),
          own: describeSettings(this.#settings),
        },
      )
    } catch (error) {
      this.#log.debug('failed to read the session settings', { error: errorMessage(error) })
    }
  }
}
