import type {
  Decision,
  DecisionOutcome,
  TablePort,
} from '../../../src/backend/storage/cassandra/sessions/table-port.ts'
import type { SimTables } from '../fleet/database/sim-tables.ts'
import type { FleetPlan } from '../fleet/fleet-plan.ts'
import type { Sabotage, SabotagedServer } from '../fleet/fleet-server.ts'

/**
 * A deliberate bug that tests the checkers. The bug wraps the system's dependencies, so production code is unchanged.
 */
export interface PlantedBug<Planted = Sabotage> {
  readonly name: string
  /** Called once per run, because some bugs are stateful. */
  readonly plant: () => Planted
  /** Overrides parts of the seed's random plan, because some bugs appear only under specific faults. */
  readonly plan?: Partial<FleetPlan>
  /** True if only the seeds that test matchmaking can find the bug. */
  readonly needsMatches?: boolean
}

/** Returns a proxy of `inner` with some methods replaced. */
export function withMethods<T extends object>(inner: T, methods: Partial<T>): T {
  return new Proxy(inner, {
    get(target, name) {
      const override: unknown = Reflect.get(methods, name)
      if (override !== undefined) return override
      const value: unknown = Reflect.get(target, name)
      return typeof value === 'function' ? value.bind(target) : value
    },
  })
}

type Decide = (decision: Decision, tables: TablePort, server: SabotagedServer) => Promise<DecisionOutcome>

/** Creates a bug in how conditional writes are sent. */
export function decisionBug(name: string, decide: Decide): PlantedBug {
  return tableBug(name, (tables, server) => ({ decide: (decision) => decide(decision, tables, server) }))
}

export function tableBug(
  name: string,
  createMethods: (tables: SimTables, server: SabotagedServer) => Partial<TablePort>,
): PlantedBug {
  return {
    name,
    plant: () => ({ tables: (inner, server) => withMethods(inner, createMethods(inner, server)) }),
  }
}
