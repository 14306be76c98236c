import type {
  Decision,
  DecisionOutcome,
  TablePort,
} from '#src/backend/storage/cassandra/sessions/table-port.ts'
import { GOOD_LINKS } from '#src/lab/simulator/world/links.ts'
import { HEALTHY_DATABASE } from '../fleet/database/faults.ts'
import type { SimTables } from '../fleet/database/sim-tables.ts'
import type { FleetPlan } from '../fleet/fleet-plan.ts'
import type { Sabotage, SabotagedServer } from '../fleet/fleet-server.ts'
import type { FleetRule } from '../fleet/rules.ts'

/**
 * A deliberate bug that tests the checkers. The bug wraps the system's dependencies, so production code is unchanged.
 */
export interface PlantedBug {
  readonly name: string
  /** The rule that the bug breaks. No other violation counts as detecting the bug. */
  readonly rule: FleetRule
  /** True if CI searches for the bug, so nearly every seed must expose it. Each checker has one such bug. */
  readonly runsInCi?: true
  /** Called once per run, because some bugs are stateful. */
  readonly plant: () => Sabotage
  /** Overrides parts of the seed's random plan, because some bugs appear only under specific faults. */
  readonly plan?: Partial<FleetPlan>
  /** True if only the seeds that test matchmaking can find the bug. */
  readonly needsMatches?: boolean
}

/** Each user's clients race with each other over a slow database. No fault keeps their requests from succeeding. */
export const RACING_CLIENTS: Partial<FleetPlan> = {
  sessionSettings: { policy: 'resume', ttlMs: 0 },
  consistency: 'QUORUM',
  retentionMs: 0,
  erasureIntervalMs: 0,
  clientsPerUser: 3,
  clientCount: 12,
  database: { ...HEALTHY_DATABASE, siteLatencyMs: 40 },
  links: GOOD_LINKS,
  requests: {},
  worldFaults: [],
  crashes: [],
}

/** A cheap plan for bugs that need no fault. */
export const FEW_CLIENTS: Partial<FleetPlan> = {
  ...RACING_CLIENTS,
  regionCount: 2,
  clientCount: 6,
  skewMs: 0,
  loss: undefined,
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

/** Intercepts the conditional writes. */
export function onDecision(decide: Decide): Sabotage {
  return onTables((tables, server) => ({ decide: (decision) => decide(decision, tables, server) }))
}

export function onTables(
  createMethods: (tables: SimTables, server: SabotagedServer) => Partial<TablePort>,
): Sabotage {
  return { tables: (inner, server) => withMethods(inner, createMethods(inner, server)) }
}
