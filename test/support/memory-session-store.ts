import { silentLogger } from '#src/base/logger-port.ts'
import type { Runtime } from '#src/base/runtime-port.ts'
import { DEFAULT_SESSION_SETTINGS } from '#src/backend/sessions/session.ts'
import {
  type RepositoryDeps,
  SessionRepository,
} from '#src/backend/storage/cassandra/sessions/session-repository.ts'
import { type ReadView, SimDatabase } from './simulation/fleet/database/sim-database.ts'
import { SimTables, type StatementRunner } from './simulation/fleet/database/sim-tables.ts'
import { ALL_REPLICAS, type Consistency } from './simulation/fleet/database/sites.ts'
import { noStoreEvents } from './no-events.ts'

/** Creates the production session store on in-memory tables. Stores that get the same `tables` share their data. */
export function memorySessionStore(runtime: Runtime, overrides: Partial<RepositoryDeps> = {}) {
  return new SessionRepository({
    tables: new MemoryTables(),
    sessionSettings: DEFAULT_SESSION_SETTINGS,
    runtime,
    events: noStoreEvents,
    log: silentLogger,
    ...overrides,
  })
}

/** The database's clock is frozen, so no row reaches its TTL. */
const VIEW: ReadView = { replicas: ALL_REPLICAS, nowMs: 0 }
const everywhere = () => ALL_REPLICAS.map(() => VIEW.nowMs)

export const immediately: StatementRunner = {
  read: async (_name, _consistency, evaluate) => evaluate(VIEW),
  write: async (_name, _consistency, rows) => rows.forEach((row) => row.store(everywhere(), VIEW.nowMs)),
  decide: async (_name, _commit, round) => round.decide(VIEW.replicas, VIEW.nowMs, everywhere),
}

/** The simulation's tables, without latency or faults. */
export class MemoryTables extends SimTables {
  readonly database: SimDatabase

  constructor(database = new SimDatabase(), consistency: Consistency = 'QUORUM') {
    super(database, consistency, immediately)
    this.database = database
  }

  /** The methods below show what is stored. Unlike a read through the store, they never expire or repair a session. */
  row(userId: string, sessionId: string) {
    return this.database.user(userId).row(sessionId, VIEW.replicas, VIEW.nowMs)
  }

  slot(userId: string) {
    return this.database.user(userId).slot(VIEW.replicas, VIEW.nowMs)
  }

  publicRow(sessionId: string) {
    return this.database.publicRow(sessionId, VIEW)
  }
}
