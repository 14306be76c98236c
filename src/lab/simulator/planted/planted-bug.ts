import type { Decision, DecisionOutcome, TablePort } from '../../../backend/storage/cassandra/table-port.ts'
import type { SimTables } from '../fleet/database/sim-tables.ts'
import type { FleetPlan } from '../fleet/fleet-plan.ts'
import type { Sabotage, SabotagedServer } from '../fleet/fleet-server.ts'

/** A bug for testing the checks. It is planted by wrapping parts of the system, not by changing them. */
export interface PlantedBug<Planted = Sabotage> {
  readonly name: string
  /** Called for each run: some bugs have state. */
  readonly plant: () => Planted
  /** In place of what the seed draws: rare bugs show only with certain faults. */
  readonly plan?: Partial<FleetPlan>
  /** True if only the seeds that test matchmaking can find the bug. */
  readonly needsMatches?: boolean
}

/** `inner` with some of its methods replaced. */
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

/** A bug in how decisions are written. */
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
