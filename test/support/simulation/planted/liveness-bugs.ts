import { livenessPlan } from '../fleet/liveness/liveness-plan.ts'
import { type PlantedBug, withMethods } from './planted-bug.ts'

const DEAD_MAIN = livenessPlan([
  { name: 'main', region: 'main', dc: 'dc1', fault: { name: 'dead', onset: 'while running', atMs: 10_000 } },
  { name: 'eu', region: 'eu', dc: 'dc2' },
])

export const LIVENESS_BUGS: readonly PlantedBug[] = [
  {
    name: 'only a main server sweeps the reminders',
    rule: 'a turn was not notified in time',
    runsInCi: true,
    plan: DEAD_MAIN,
    plant: () => ({
      matches: (store, { name }) =>
        name === 'main' ? store : withMethods(store, { listEntries: async () => [] }),
    }),
  },
]
