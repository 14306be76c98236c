import { openCluster } from '../cassandra/bench-cluster.ts'
import type { GeneratorOrder } from '../load/generator.ts'
import { RemoteGenerator } from '../load/remote-generator.ts'
import { errorsOf, measure, measureBesideStore, type Series, throughputRatio } from '../measurement.ts'
import type { BenchContext, Part } from '../part.ts'
import { type Contender, interleaved } from '../rounds.ts'
import { startRegional, storageIn } from '../servers/gamemesh-servers.ts'
import type { ServerProcess } from '../servers/server-process.ts'
import { disturbance, seriesTable } from './series-table.ts'

const FEW_CLIENTS = [256, 1_000]
/** All that a server has connections for. */
const CROWD = 10_000
const QUICK_CROWD = 2_500
const WARM_UP_REQUESTS = 15_000
const QUICK_WARM_UP = 1_500
const LEAST_OF_BEST = 0.9
const REQUEST_TIMEOUT_MS = 5_000

/** What a server still does for its clients when there are far too many of them. */
export const overload: Part = async (context) => {
  const { folder, script } = context
  const region = await startRegional({ name: 'overload', folder, script }, storageIn(folder, 'overload'))
  return compare('embedded store', region, measure, context)
}

export const cassandraOverload: Part = async (context) => {
  const { folder, script } = context
  const cluster = await openCluster()
  try {
    const environment = cluster.environment(cluster.newKeyspace(), 'resume')
    const region = await startRegional({ name: 'cassandra-overload', folder, script }, environment)
    return await compare(`Cassandra (${cluster.way})`, region, measureBesideStore, context)
  } finally {
    await cluster.close()
  }
}

async function compare(store: string, region: ServerProcess, take: typeof measure, context: BenchContext) {
  const crowd = context.quick ? QUICK_CROWD : CROWD
  const generator = new RemoteGenerator()
  const contender = (
    name: string,
    load: Pick<GeneratorOrder, 'connections' | 'whenRejected' | 'asksOnConnect'>,
  ): Contender => ({
    name,
    measure: () =>
      take(generator, [{ name: 'region', pid: region.pid }], {
        kind: 'start',
        port: region.port,
        seconds: context.seconds,
        ...load,
      }),
  })
  try {
    context.say('warming up')
    await generator.run({
      kind: 'start',
      port: region.port,
      connections: FEW_CLIENTS[0] ?? 1,
      requests: context.quick ? QUICK_WARM_UP : WARM_UP_REQUESTS,
    })
    const series = await interleaved(
      [
        ...FEW_CLIENTS.map((connections) => contender(`${connections} clients`, { connections })),
        contender(`${crowd} clients that wait`, { connections: crowd, whenRejected: 'wait' }),
        contender(`${crowd} clients that insist`, { connections: crowd, whenRejected: 'insist' }),
        contender(`${crowd} clients that connect and insist`, {
          connections: crowd,
          whenRejected: 'insist',
          asksOnConnect: true,
        }),
      ],
      context.rounds,
      context.say,
    )
    return report(store, series, context)
  } finally {
    generator.close()
    await region.stop()
  }
}

function report(store: string, series: readonly Series[], { rounds, seconds }: BenchContext) {
  const few = series.slice(0, FEW_CLIENTS.length)
  const crowds = series.slice(FEW_CLIENTS.length)
  const [best] = few.toSorted((one, other) => throughputRatio(other, one) - 1)
  if (!best) throw new Error('a series is missing')
  const refused = crowds.map(({ name, rounds: loads }) => {
    const perSecond = loads.reduce((sum, load) => sum + load.refused / load.seconds, 0) / loads.length
    return `${name}: ${Math.round(perSecond)}`
  })
  return {
    title: `Too many clients, ${store}`,
    notes: [
      `Starts of new users at one server, ${rounds} interleaved rounds of ${seconds} s. Clients that are refused with 503 wait as ` +
        '`Retry-After` says, or insist: they ask again at once. Those that connect do so within the round. The table counts the sessions that were started. ' +
        `Refused a second: ${refused.join('; ')}.`,
      ...disturbance([...series]),
    ],
    table: seriesTable(
      series.map((each) => (each === best ? { series: each } : { series: each, base: best })),
    ),
    figures: [
      ...crowds.map((each) => ({
        what: `${each.name}, ${store}, of the best throughput`,
        measured: throughputRatio(each, best),
        asked: { least: LEAST_OF_BEST },
      })),
      ...crowds.map((each) => ({
        what: `${each.name}, ${store}, slowest answer`,
        measured: Math.max(...each.rounds.map(({ maxMs }) => maxMs)),
        asked: { most: REQUEST_TIMEOUT_MS },
        unit: 'ms',
      })),
      { what: 'errors in these loads', measured: errorsOf(series), asked: { most: 0 } },
    ],
    raw: { series },
  }
}
