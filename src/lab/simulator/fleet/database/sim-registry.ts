import { StoreUnavailableError } from '../../../../backend/sessions/errors.ts'
import {
  type RegistryContent,
  type RegistryRow,
  contentOf,
  rowOfServer,
  type ServerRegistry,
  type SignedServer,
} from '../../../../backend/regions/server-registry.ts'
import type { Scheduler } from '../../world/scheduler.ts'
import type { SimProcess } from '../../world/sim-process.ts'
import type { DatabaseHealth } from './faults.ts'
import type { DataCentre } from './replicas.ts'

interface TimedRow extends RegistryRow {
  readonly endsAtMs: number
  /** The row was missing for a while: it had expired, or was first written late. */
  readonly hadGap: boolean
}

/** The rows of the book by name. */
export type RegistryTable = Map<string, TimedRow>

/** Without faults, every server has its lease this soon after the run begins. */
export const FIRST_LEASE_MS = 500

/** The regions that have never had a lease, or have a server that lacked one for a while. */
export function unsignedRegions(
  table: RegistryTable,
  regions: readonly string[],
  nowMs: number,
): Set<string> {
  const regionsOf = (rows: RegistryRow[]) => contentOf(rows).servers.map(({ facts }) => facts.region)
  const rows = [...table.values()]
  const signed = regionsOf(rows)
  const lapsed = regionsOf(rows.filter(({ endsAtMs, hadGap }) => hadGap || endsAtMs <= nowMs))
  return new Set(regions.filter((region) => lapsed.includes(region) || !signed.includes(region)))
}

const ANSWER_MS = 4

export interface StatementDeps {
  readonly scheduler: Scheduler
  readonly health: DatabaseHealth
  readonly dc: DataCentre
  readonly life: SimProcess
}

/** A statement of one server that the whole database answers, or nothing of it. */
export function runStatement<T>(
  { scheduler, health, dc, life }: StatementDeps,
  carryOut: (nowMs: number) => T,
): Promise<T> {
  return new Promise((resolve, reject) => {
    if (!life.isAlive) return
    scheduler.after(ANSWER_MS, () => {
      if (health.out.has(dc)) {
        const error = new StoreUnavailableError('no node can be reached')
        return life.deliver(() => reject(error))
      }
      const result = carryOut(scheduler.nowMs)
      life.deliver(() => resolve(result))
    })
  })
}

interface SimRegistryDeps extends StatementDeps {
  readonly table: RegistryTable
}

/** The book as one server sees it. During an outage of its data centre it cannot be used. */
export class SimServerRegistry implements ServerRegistry {
  readonly #parts: SimRegistryDeps

  constructor(parts: SimRegistryDeps) {
    this.#parts = parts
  }

  sign(server: SignedServer, forMs: number): Promise<void> {
    return this.#statement((nowMs) => this.#put(rowOfServer(server), nowMs, nowMs + forMs))
  }

  read(): Promise<RegistryContent> {
    return this.#statement((nowMs) =>
      contentOf([...this.#parts.table.values()].filter(({ endsAtMs }) => endsAtMs > nowMs)),
    )
  }

  put(row: RegistryRow): Promise<void> {
    return this.#statement((nowMs) => this.#put(row, nowMs, Infinity))
  }

  #put(row: RegistryRow, nowMs: number, endsAtMs: number): void {
    const { table } = this.#parts
    const before = table.get(row.name)
    const hadGap = before ? before.hadGap || before.endsAtMs <= nowMs : nowMs > FIRST_LEASE_MS
    table.set(row.name, { ...row, endsAtMs, hadGap })
  }

  #statement<T>(carryOut: (nowMs: number) => T): Promise<T> {
    return runStatement(this.#parts, carryOut)
  }
}
