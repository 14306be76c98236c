import { Counter, Gauge, Histogram, Registry, collectDefaultMetrics } from 'prom-client'

export const LATENCY_BUCKETS_SECONDS = [0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5]

/** Each sample wakes the process: the usual 10 ms take a third of what an idle server takes. The delays shown are at least as long. */
const EVENT_LOOP_SAMPLE_MS = 50

type ValuesByLabel = Iterable<readonly [value: string, amount: number]>

/** Defines the Prometheus metrics of one process. Their names begin with `prefix`; every sample has the labels `always`. */
export function createRegistry(prefix: string, always: Readonly<Record<string, string>>) {
  const registry = new Registry()
  registry.setDefaultLabels(always)
  collectDefaultMetrics({ register: registry, eventLoopMonitoringPrecision: EVENT_LOOP_SAMPLE_MS })
  const common = (name: string, help: string) => ({ name: `${prefix}${name}`, help, registers: [registry] })
  return {
    counter: <Label extends string = never>(name: string, help: string, ...labelNames: Label[]) =>
      new Counter({ ...common(name, help), labelNames }),
    histogram: <Label extends string = never>(
      name: string,
      help: string,
      buckets: number[],
      ...labelNames: Label[]
    ) => new Histogram({ ...common(name, help), buckets, labelNames }),
    /** A value that is read at each scrape. */
    gauge: (name: string, help: string, value: () => number) => {
      const gauge: Gauge = new Gauge({ ...common(name, help), collect: () => gauge.set(value()) })
    },
    /** Several values that are read at each scrape, told apart by one label. */
    gauges: (name: string, help: string, label: string, values: () => ValuesByLabel) =>
      readByLabel(Gauge, common(name, help), label, values),
    /** The same for counts that something else keeps. */
    counters: (name: string, help: string, label: string, values: () => ValuesByLabel) =>
      readByLabel(Counter, common(name, help), label, values),
    text: async () => ({ contentType: registry.contentType, text: await registry.metrics() }),
  }
}

function readByLabel(
  kind: typeof Counter<string> | typeof Gauge<string>,
  common: { readonly name: string; readonly help: string; readonly registers: Registry[] },
  label: string,
  values: () => ValuesByLabel,
): void {
  const metric = new kind({
    ...common,
    labelNames: [label],
    collect() {
      metric.reset()
      for (const [value, amount] of values()) metric.inc({ [label]: value }, amount)
    },
  })
}
