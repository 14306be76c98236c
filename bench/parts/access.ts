import { createSigner } from 'fast-jwt'
import type { GeneratorOrder } from '../load/generator.ts'
import { RemoteGenerator } from '../load/remote-generator.ts'
import { errorsOf, measure, type Series, throughputRatio } from '../measurement.ts'
import type { BenchContext, Part } from '../part.ts'
import { type Contender, interleaved, SERVERS_OF_A_KIND } from '../rounds.ts'
import { startFloor, startMain, startRegional, storageIn } from '../servers/gamemesh-servers.ts'
import type { ServerProcess } from '../servers/server-process.ts'
import { startTraceCollector } from '../servers/trace-collector.ts'
import { disturbance, seriesTable } from './series-table.ts'

const CONNECTIONS = 64
const WARM_UP_REQUESTS = 20_000
const PLAYER_KEY = 'the key of a login service for benchmarks'
const RETURNING_PLAYERS = 1_000
/** Before each round, not measured: a server is slow after a pause, and forgets a token after a minute. */
const LEAD_IN_REQUESTS = RETURNING_PLAYERS
const LEAST_NEW_TOKEN = 0.8
const LEAST_KNOWN_TOKEN = 0.97
const LEAST_FORWARDED = 0.93
const LEAST_OF_FLOOR = 0.22

/** Starts in a protected cluster against the same starts in an open one. */
export const access: Part = async (context) => {
  const floor = await startFloor(context.folder)
  const open = await startTargets('open', {}, context)
  const closed = await startTargets('protected', { PLAYER_KEY }, context)
  const collector = await startTraceCollector()
  const traced = await startAlone('everything', { PLAYER_KEY, ...collector.environment }, context)
  const generator = new RemoteGenerator()
  const contender = (
    name: string,
    targets: readonly Target[],
    order: Omit<GeneratorOrder, 'port' | 'connections'>,
  ) => newContender(name, targets, generator, order, context)
  const users = Array.from({ length: RETURNING_PLAYERS }, (_, index) => `returning-${index}`)
  const sign = createSigner({ key: PLAYER_KEY, algorithm: 'HS256', expiresIn: 3_600_000 })
  const players = users.map((sub) => `${sub} ${sign({ sub })}`)
  try {
    const contenders = [
      contender('floor (node:http)', [[floor]], { kind: 'start' }),
      contender('start, open', open.direct, { kind: 'start' }),
      contender('start, protected, new tokens', closed.direct, {
        kind: 'player-start',
        playerKey: PLAYER_KEY,
      }),
      contender('resume, open', open.direct, { kind: 'resume', subjects: users }),
      contender('resume, open, tokens ignored', open.direct, { kind: 'player-resume', subjects: players }),
      contender('resume, protected, known tokens', closed.direct, {
        kind: 'player-resume',
        subjects: players,
      }),
      contender('start through main, open', open.throughMain, { kind: 'start' }),
      contender('start through main, protected, new tokens', closed.throughMain, {
        kind: 'player-start',
        playerKey: PLAYER_KEY,
      }),
      contender('start, protected, new tokens, 1 % traced', [[traced]], {
        kind: 'player-start',
        playerKey: PLAYER_KEY,
      }),
    ]
    context.say('warming up')
    for (const each of contenders) await each.warmUp()
    return report(await interleaved(contenders, context.rounds, context.say), context)
  } finally {
    generator.close()
    const servers = [floor, traced, ...[closed, open].flatMap(Object.values).flat(2)]
    await Promise.all(servers.map((server) => server.stop()))
    collector.stop()
  }
}

/** Servers that answer one load together; the first gets the requests. */
type Target = readonly ServerProcess[]

function startAlone(name: string, environment: Record<string, string>, { folder, script }: BenchContext) {
  const launch = { name: `${name}-alone`, folder, script }
  return startRegional(launch, { ...storageIn(folder, launch.name), ...environment })
}

/** Several equal targets for direct starts, and as many for starts through main. */
async function startTargets(kind: string, environment: Record<string, string>, context: BenchContext) {
  const { folder, script, quick } = context
  const direct: Target[] = []
  const throughMain: Target[] = []
  for (let number = 1; number <= (quick ? 1 : SERVERS_OF_A_KIND); number++) {
    const name = `${kind}-${number}`
    const shared = { ...storageIn(folder, `${name}-shared`), ...environment }
    direct.push([await startAlone(name, environment, context)])
    const main = await startMain({ name: `${name}-main`, folder, script }, shared)
    throughMain.push([main, await startRegional({ name: `${name}-region`, folder, script }, shared, main)])
  }
  return { direct, throughMain }
}

/** Each round goes to the next of the targets. */
function newContender(
  name: string,
  targets: readonly Target[],
  generator: RemoteGenerator,
  order: Omit<GeneratorOrder, 'port' | 'connections'>,
  { seconds }: BenchContext,
): Contender & { warmUp(): Promise<void> } {
  const orderFor = (target: Target) => ({ ...order, port: target[0]?.port ?? 0, connections: CONNECTIONS })
  let round = 0
  return {
    name,
    async measure() {
      const target = targets[round++ % targets.length] ?? []
      const servers = target.map(({ pid }, index) => ({ name: index === 0 ? 'server' : 'region', pid }))
      await generator.run({ ...orderFor(target), requests: LEAD_IN_REQUESTS })
      return measure(generator, servers, { ...orderFor(target), seconds })
    },
    async warmUp() {
      for (const target of targets) await generator.run({ ...orderFor(target), requests: WARM_UP_REQUESTS })
    },
  }
}

function report(series: readonly Series[], { rounds, seconds }: BenchContext) {
  const [
    floor,
    start,
    protectedStart,
    resume,
    ignored,
    protectedResume,
    forwarded,
    protectedForwarded,
    everything,
  ] = series
  if (
    !floor ||
    !start ||
    !protectedStart ||
    !resume ||
    !ignored ||
    !protectedResume ||
    !forwarded ||
    !protectedForwarded ||
    !everything
  )
    throw new Error('a series is missing')
  const ratio = (what: string, measured: Series, base: Series, least: number) => ({
    what,
    measured: throughputRatio(measured, base),
    asked: { least },
  })
  return {
    title: 'Access',
    notes: [
      `The same starts with and without PLAYER_KEY (HS256), ${CONNECTIONS} connections, ${rounds} interleaved rounds of ${seconds} s. Equal servers take turns. ` +
        'A new token is one that no server has seen, as at the first start of a player. The ratio is to the open cluster. ' +
        '"tokens ignored" shows what the longer request costs without any check.',
      ...disturbance([...series]),
    ],
    table: seriesTable([
      { series: floor },
      { series: start },
      { series: protectedStart, base: start },
      { series: resume },
      { series: ignored, base: resume },
      { series: protectedResume, base: resume },
      { series: forwarded },
      { series: protectedForwarded, base: forwarded },
      { series: everything, base: start },
    ]),
    figures: [
      ratio('start with a new token, of an open one', protectedStart, start, LEAST_NEW_TOKEN),
      ratio('start with a known token, of an open one', protectedResume, resume, LEAST_KNOWN_TOKEN),
      ratio(
        'start with a new token through main, of an open one',
        protectedForwarded,
        forwarded,
        LEAST_FORWARDED,
      ),
      ratio('start with a new token and tracing, of the floor', everything, floor, LEAST_OF_FLOOR),
      { what: 'errors in these loads', measured: errorsOf([...series]), asked: { most: 0 } },
    ],
    raw: { series: [...series] },
  }
}
