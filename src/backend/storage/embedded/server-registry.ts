import {
  type RegistryContent,
  type RegistryRow,
  parseRegistryRows,
  toLastRenewalRow,
  toLeaseRow,
  type ServerRegistry,
  type ServerLease,
} from '../../regions/discovery/server-registry.ts'
import type { Environment, ServerRow } from './environment.ts'

/**
 * Returns the time since boot. All processes on a machine share this clock, and it ignores wall-clock
 * changes.
 */
function uptimeMs(): number {
  return Number(process.hrtime.bigint() / 1_000_000n)
}

/** The server registry in the data folder, shared by the servers on one machine. */
export class EmbeddedServerRegistry implements ServerRegistry {
  readonly #environment: Environment
  readonly #cleanUp: () => void

  /** `cleanUp` runs in the same transaction as each lease renewal, so it needs no separate timer or disk flush. */
  constructor(environment: Environment, cleanUp: () => void = () => {}) {
    this.#environment = environment
    this.#cleanUp = cleanUp
  }

  async renewLease(server: ServerLease, ttlMs: number): Promise<void> {
    const { name, entry } = toLeaseRow(server)
    const last = toLastRenewalRow(server)
    await this.#environment.transact(() => {
      this.#removeExpired()
      this.#cleanUp()
      this.#environment.tables.servers.putSync(name, { entry, renewedAtMs: uptimeMs(), ttlMs })
      if (last) this.#environment.tables.servers.putSync(last.name, { entry: last.entry })
    })
  }

  async read(): Promise<RegistryContent> {
    this.#environment.refresh()
    return parseRegistryRows([...this.#readRows()].filter(isLive))
  }

  async put({ name, entry }: RegistryRow): Promise<void> {
    await this.#environment.transact(() => {
      this.#environment.tables.servers.putSync(name, { entry })
    })
  }

  #removeExpired(): void {
    const expiredRows = [...this.#readRows()].filter((row) => !isLive(row))
    for (const { name } of expiredRows) this.#environment.tables.servers.removeSync(name)
  }

  *#readRows(): Generator<RegistryRow & ServerRow> {
    for (const { key: name, value } of this.#environment.tables.servers.getRange()) yield { name, ...value }
  }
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
