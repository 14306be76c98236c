import { errorMessage } from '../../../base/errors.ts'
import type { Logger } from '../../../base/logger-port.ts'
import { every, type Runtime, withDeadline } from '../../../base/runtime-port.ts'
import type { ClusterValues } from '../../regions/cluster-secret.ts'
import { boundedMap, Call } from './call.ts'
import { derivedTimestampUs } from './derived-rows.ts'
import type { RangePosition, TablePort } from './table-port.ts'

/**
 * `sessions_by_region_and_user` is there for other programs; no server reads it. So the keyspace has a setting that says
 * whether servers write it. Keyspaces without the setting are from before it, and theirs is written. The table always exists,
 * because older servers write it.
 */
const SETTING = 'region_table'
const OFF = 'off'

const CHECK_MS = 10_000
/** A server that could not read the setting for so long writes the table. */
const BELIEVED_MS = 30_000

export class RegionTable {
  readonly #settings: ClusterValues
  readonly #runtime: Runtime
  readonly #log: Logger
  #offUntilMs = Number.NEGATIVE_INFINITY

  constructor(settings: ClusterValues, runtime: Runtime, log: Logger) {
    this.#settings = settings
    this.#runtime = runtime
    this.#log = log
  }

  get isWritten(): boolean {
    return this.#runtime.monotonicNowMs() >= this.#offUntilMs
  }

  run(signal: AbortSignal): Promise<void> {
    return every(
      this.#runtime,
      signal,
      () => this.check(),
      () => CHECK_MS,
    )
  }

  /** Never rejects. */
  async check(): Promise<void> {
    const beganMs = this.#runtime.monotonicNowMs()
    try {
      const isOff = (await this.#settings.read(SETTING)) === OFF
      this.#offUntilMs = isOff ? beganMs + BELIEVED_MS : beganMs
    } catch (error) {
      this.#log.debug('the setting of the region table cannot be read now', { error: errorMessage(error) })
    }
  }
}

export async function switchRegionTableOff(settings: ClusterValues): Promise<void> {
  await settings.replace(SETTING, undefined, OFF)
}

export async function isRegionTableOn(settings: ClusterValues): Promise<boolean> {
  return (await settings.read(SETTING)) !== OFF
}

const PAGE_SIZE = 1_000
const WRITES_AT_ONCE = 64
const PAGE_DEADLINE_MS = 60_000

/** Resolves when the table has all sessions, and every running server adds the next ones. Can be repeated. */
export async function switchRegionTableOn(
  settings: ClusterValues,
  tables: TablePort,
  runtime: Runtime,
): Promise<void> {
  await settings.replace(SETTING, OFF, undefined)
  await runtime.sleep(BELIEVED_MS)
  let after: RangePosition | undefined
  do {
    after = await withDeadline(runtime, PAGE_DEADLINE_MS, async (deadline) => {
      const call = new Call(deadline, runtime)
      const { rows, next } = await call.read(() => tables.readAuthorityPage(PAGE_SIZE, after))
      await boundedMap(rows, WRITES_AT_ONCE, ({ session }) => {
        const row = { table: 'sessions_by_region_and_user', session } as const
        return call.write(() => tables.write([row], derivedTimestampUs(session)))
      })
      return next
    })
  } while (after !== undefined)
}
