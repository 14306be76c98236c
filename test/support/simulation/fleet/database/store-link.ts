import { StoreUnavailableError } from '#src/backend/storage/errors.ts'
import type { SimProcess } from '../../world/sim-process.ts'

export const STATEMENT_KINDS = ['read', 'write', 'conditional write'] as const
export type StatementKind = (typeof STATEMENT_KINDS)[number]

const ERROR_MS = 5
/** The default of `CASSANDRA_TIMEOUT_SECONDS`. */
const TIMEOUT_MS = 5_000

/** One machine's connection to the database. Its faults affect no other server, and survive a restart. */
export class StoreLink {
  /** These statements never reach the database. */
  blocked: readonly StatementKind[] = []
  /** True if a blocked statement times out instead of failing at once. */
  isSilent = false
  /** Added to each statement's round trip. */
  latencyMs = 0

  /** `fail` provides the outcome of a blocked statement. */
  send<T>(
    simProcess: SimProcess,
    kind: StatementKind,
    statement: () => Promise<T>,
    fail: (hasTimedOut: boolean) => T = throwUnavailable,
  ): Promise<T> {
    const { blocked, isSilent, latencyMs } = this
    const wait = (ms: number) => new Promise<void>((resolve) => simProcess.arm(ms, resolve))

    if (blocked.includes(kind)) return wait(isSilent ? TIMEOUT_MS : ERROR_MS).then(() => fail(isSilent))
    if (latencyMs === 0) return statement()
    return wait(latencyMs / 2)
      .then(statement)
      .finally(() => wait(latencyMs / 2))
  }
}

function throwUnavailable(hasTimedOut: boolean): never {
  throw new StoreUnavailableError(hasTimedOut ? 'the statement timed out' : 'no database node is reachable')
}
