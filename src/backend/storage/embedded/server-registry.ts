import { recordName } from '../../../base/discards.ts'
import { isObject, tryParseJson } from '../../../base/exact-json.ts'
import {
  type RegistryContent,
  type RegistryRow,
  parseRegistryRows,
  toLastRenewalRow,
  toLeaseRow,
  type ServerRegistry,
  type ServerLease,
} from '../../regions/discovery/server-registry.ts'
import type { Environment, ReportSkipped } from './environment.ts'

interface ServerRow {
  readonly entry: string
  /** When the lease was renewed, in milliseconds since boot, or undefined if the row never expires. */
  readonly renewedAtMs?: number
  /** The lease's TTL, or undefined if the row never expires. */
  readonly ttlMs?: number
}

/** What a running server adds to the registry. A command needs none of it. */
interface RegistryHooks {
  /** Runs in the same transaction as each lease renewal, so it needs no separate timer or disk flush. */
  readonly cleanUp?: () => void
  /** Runs after each renewal, which fails if this rejects. */
  readonly checkWrites?: () => Promise<void>
  readonly reportSkipped?: ReportSkipped
}

/** Returns the time since boot. All processes on a machine share this clock, and it ignores wall-clock changes. */
function uptimeMs(): number {
  return Number(process.hrtime.bigint() / 1_000_000n)
}

/** The server registry in the data folder, shared by the servers on one machine. */
export class EmbeddedServerRegistry implements ServerRegistry {
  readonly #environment: Environment
  readonly #hooks: RegistryHooks

  constructor(environment: Environment, hooks: RegistryHooks = {}) {
    this.#environment = environment
    this.#hooks = hooks
  }

  async renewLease(server: ServerLease, ttlMs: number): Promise<void> {
    const { name, entry } = toLeaseRow(server)
    const last = toLastRenewalRow(server)
    await this.#environment.transact(() => {
      this.#removeExpired()
      this.#hooks.cleanUp?.()
      this.#putRow(name, { entry, renewedAtMs: uptimeMs(), ttlMs })
      if (last) this.#putRow(last.name, { entry: last.entry })
    })
    await this.#hooks.checkWrites?.()
  }

  async read(): Promise<RegistryContent> {
    this.#environment.refresh()
    return parseRegistryRows([...this.#readRows()].filter(isLive))
  }

  async put({ name, entry }: RegistryRow): Promise<void> {
    await this.#environment.transact(() => this.#putRow(name, { entry }))
  }

  #putRow(name: string, row: ServerRow): void {
    this.#environment.tables.servers.putSync(name, JSON.stringify(row))
  }

  #removeExpired(): void {
    const expiredRows = [...this.#readRows()].filter((row) => !isLive(row))
    for (const { name } of expiredRows) this.#environment.tables.servers.removeSync(name)
  }

  *#readRows(): Generator<RegistryRow & ServerRow> {
    for (const { key: name, value } of this.#environment.tables.servers.getRange()) {
      const row = parseServerRow(value)
      if (row && typeof name === 'string') yield { name, ...row }
      else this.#hooks.reportSkipped?.(recordName('region_states', name))
    }
  }
}

/** Returns undefined if the value is damaged. */
export function parseServerRow(json: string): ServerRow | undefined {
  const row = tryParseJson(json)
  return isObject(row) && typeof row['entry'] === 'string' ? { ...row, entry: row['entry'] } : undefined
}

/**
 * Rows without a TTL never expire. Renewal times are measured from boot, so a negative age means that the lease
 * predates a reboot and has expired.
 */
function isLive({ renewedAtMs, ttlMs }: ServerRow): boolean {
  if (renewedAtMs === undefined || ttlMs === undefined) return true
  const ageMs = uptimeMs() - renewedAtMs
  return ageMs >= 0 && ageMs < ttlMs
}
