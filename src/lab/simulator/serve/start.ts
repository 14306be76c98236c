import { DEFAULT_OPTIONS, type EpidemicOptions } from '../epidemic/options.ts'

/** The run that the page shows at first: enough nodes to see something, few enough to follow. */
export const START: EpidemicOptions = {
  seed: DEFAULT_OPTIONS.seed,
  nodes: 40,
  strategy: DEFAULT_OPTIONS.strategy,
  topology: DEFAULT_OPTIONS.topology,
  drop: DEFAULT_OPTIONS.drop,
  latency: { kind: 'uniform', fromMs: 5, toMs: 50 },
  origins: DEFAULT_OPTIONS.origins,
}
