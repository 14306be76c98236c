import { RemoteGenerator } from '../load/remote-generator.ts'
import { errorsOf, measure, type Series, throughputRatio } from '../measurement.ts'
import type { BenchContext, Part } from '../part.ts'
import { interleaved, SERVERS_OF_A_KIND } from '../rounds.ts'
import { startRegional, storageIn } from '../servers/gamemesh-servers.ts'
import { startTraceCollector } from '../servers/trace-collector.ts'
import { ratioOfTotals } from '../statistics.ts'
import { disturbance, seriesTable } from './series-table.ts'

const CONNECTIONS = 64
/** Only a hundredth of them run the code of tracing, so V8 compiles it late. */
const WARM_UP_REQUESTS = 150_000
const QUICK_WARM_UP = 10_000
const LEAST_WITH_TRACING = 0.98

/** Starts on servers that trace one request in a hundred, and on one that traces all, against servers without tracing. */
export const tracing: Part = async (context) => {
  const { folder, script, seconds, rounds, say } = context
  const collector = await startTraceCollector()
  const requests = context.quick ? QUICK_WARM_UP : WARM_UP_REQUESTS
  const start = async (name: string, environment: Readonly<Record<string, string>>) => {
    const storage = { ...storageIn(folder, `traced-${name}`), ...environment }
    const server = await startRegional({ name, folder, script }, storage)
    return { server, generator: new RemoteGenerator() }
  }
  const targets = [await start('all', { ...collector.environment, OTEL_TRACES_SAMPLER: 'always_on' })]
  for (let number = 1; number <= SERVERS_OF_A_KIND; number++)
    targets.push(
      await start(`untraced ${number}`, {}),
      await start(`default ${number}`, collector.environment),
    )
  try {
    const contenders = targets.map(({ server, generator }) => {
      const order = { kind: 'start', port: server.port, connections: CONNECTIONS } as const
      return {
        name: `start, ${server.name}`,
        measure: () => measure(generator, [server], { ...order, seconds }),
        warmUp: () => generator.run({ ...order, requests }),
      }
    })
    say('warming up')
    for (const each of contenders) await each.warmUp()
    return report(await interleaved(contenders, rounds, say), context)
  } finally {
    for (const { generator } of targets) generator.close()
    await Promise.all(targets.map(({ server }) => server.stop()))
    collector.stop()
  }
}

function report(series: readonly Series[], { rounds, seconds }: BenchContext) {
  const together = (kind: string): Series => ({
    name: kind,
    rounds: series.filter(({ name }) => name.includes(kind)).flatMap((each) => each.rounds),
  })
  const [untraced, byDefault] = [together('untraced'), together('default')]
  const base = series.find(({ name }) => name.includes(untraced.name))
  if (!base) throw new Error('a series is missing')
  return {
    title: 'Tracing',
    notes: [
      `The same starts without tracing and with the default of 1 % (${SERVERS_OF_A_KIND} servers each), and with all traced; ${CONNECTIONS} connections, ${rounds} interleaved rounds of ${seconds} s. ` +
        'The figures compare all servers of a kind together. The differences within a kind are noise.',
      ...disturbance([...series]),
    ],
    table: seriesTable(series.map((each) => (each === base ? { series: each } : { series: each, base }))),
    figures: [
      {
        what: 'start with 1 % traced, of one without tracing',
        measured: throughputRatio(byDefault, untraced),
        asked: { least: LEAST_WITH_TRACING },
      },
      {
        what: 'processor time of a start without tracing, of one with 1 % traced',
        measured: ratioOfTotals(cpuOf(untraced), cpuOf(byDefault)),
        asked: { least: LEAST_WITH_TRACING },
      },
      { what: 'errors in these loads', measured: errorsOf([...series]), asked: { most: 0 } },
    ],
    raw: { series: [...series] },
  }
}

function cpuOf({ rounds }: Series): number[] {
  return rounds.flatMap(({ cpuMicros }) => Object.values(cpuMicros))
}
