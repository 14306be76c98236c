import { StoreUnavailableError } from '#src/backend/storage/errors.ts'
import {
  type RegistryContent,
  type RegistryRow,
  parseRegistryRows,
  toLastRenewalRow,
  toLeaseRow,
  type ServerRegistry,
  type ServerLease,
} from '#src/backend/regions/discovery/server-registry.ts'
import type { Scheduler } from '#src/lab/simulator/world/scheduler.ts'
import type { SimProcess } from '../../world/sim-process.ts'
import type { DatabaseHealth } from './faults.ts'
import type { DataCenter } from './sites.ts'
import type { StatementKind, StoreLink } from './store-link.ts'

interface TimedRow extends RegistryRow {
  readonly endsAtMs: number
  /** True if the lease has ever expired, or if the server was slow to acquire its first lease. */
  readonly hadGap: boolean
}

/** The registry's rows by name. */
export type RegistryTable = Map<string, TimedRow>

/** Without faults, every server acquires its lease within this time from the start of the run. */
export const FIRST_LEASE_MS = 500

/** Returns the regions in which no server ever had a lease, or in which any server's lease has ever expired. */
export function lapsedRegions(table: RegistryTable, regions: readonly string[], nowMs: number): Set<string> {
  const listRegions = (rows: RegistryRow[]) =>
    parseRegistryRows(rows).servers.map(({ descriptor }) => descriptor.region)
  const rows = [...table.values()]
  const registered = listRegions(rows)
  const lapsed = listRegions(rows.filter(({ endsAtMs, hadGap }) => hadGap || endsAtMs <= nowMs))
  return new Set(regions.filter((region) => lapsed.includes(region) || !registered.includes(region)))
}

export function readRegistry(table: RegistryTable, nowMs: number): RegistryContent {
  return parseRegistryRows([...table.values()].filter(({ endsAtMs }) => endsAtMs > nowMs))
}

const RESPONSE_MS = 4

export interface StatementDeps {
  readonly scheduler: Scheduler
  readonly health: DatabaseHealth
  readonly dc: DataCenter
  readonly simProcess: SimProcess
}

/** Runs a QUORUM statement, which either takes effect everywhere or fails. */
export function runStatement<T>(
  { scheduler, health, dc, simProcess }: StatementDeps,
  execute: (nowMs: number) => T,
): Promise<T> {
  return new Promise((resolve, reject) => {
    if (!simProcess.isAlive) return
    const run = () => {
      if (health.out.has(dc) || !health.sites.hasQuorum(dc)) {
        const error = new StoreUnavailableError('no database node is reachable')
        return simProcess.deliver(() => reject(error))
      }
      const result = execute(scheduler.nowMs)
      simProcess.deliver(() => resolve(result))
    }
    health.admit(() => scheduler.after(RESPONSE_MS, run))
  })
}

interface SimRegistryDeps extends StatementDeps {
  readonly table: RegistryTable
  readonly link?: StoreLink
  readonly storeNowMs?: () => number
  /** Leases expire by the store's clock, even if it is wrong. */
  readonly clockErrorMs?: () => number
}

/** One server's connection to the registry. Calls fail while the server cannot reach a quorum. */
export class SimServerRegistry implements ServerRegistry {
  readonly #deps: SimRegistryDeps

  constructor(deps: SimRegistryDeps) {
    this.#deps = deps
  }

  renewLease(server: ServerLease, forMs: number): Promise<void> {
    const last = toLastRenewalRow(server)
    return this.#statement('write', (nowMs) => {
      this.#put(toLeaseRow(server), nowMs, nowMs + forMs)
      if (last) this.#put(last, nowMs, Infinity)
    })
  }

  read(): Promise<RegistryContent> {
    return this.#statement('read', (nowMs) => readRegistry(this.#deps.table, nowMs))
  }

  /** A node knows its time without any replica, so this call takes no place in the database's queue. */
  readClocks() {
    const { link, simProcess, storeNowMs, health, dc } = this.#deps
    if (!link || !storeNowMs || health.out.has(dc)) return []
    return [{ node: dc, nowMs: link.send(simProcess, 'read', async () => storeNowMs()) }]
  }

  put(row: RegistryRow): Promise<void> {
    return this.#statement('conditional write', (nowMs) => this.#put(row, nowMs, Infinity))
  }

  #put(row: RegistryRow, nowMs: number, endsAtMs: number): void {
    const { table } = this.#deps
    const before = table.get(row.name)
    const hadGap = before ? before.hadGap || before.endsAtMs <= nowMs : nowMs > FIRST_LEASE_MS
    table.set(row.name, { ...row, endsAtMs, hadGap })
  }

  #statement<T>(kind: StatementKind, execute: (nowMs: number) => T): Promise<T> {
    const { link, simProcess, clockErrorMs = () => 0 } = this.#deps
    const statement = () => runStatement(this.#deps, (nowMs) => execute(nowMs + clockErrorMs()))
    return link ? link.send(simProcess, kind, statement) : statement()
  }
}
