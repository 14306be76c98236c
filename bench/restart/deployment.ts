import { on } from 'node:events'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { ProcessCluster, type Settings, waitForRegions } from '../../test/support/cluster.ts'
import { startCassandraStore } from '../../test/support/load/cassandra-store.ts'
import { freePorts } from '../../test/support/ports.ts'
import type { ServerProcess } from '../../test/support/server-process.ts'
import { limitCpu } from '../cpu-limit.ts'
import { PLAYER_KEY, QUEUE } from '../load/timed-play/arena.ts'
import { cpuMicros, pin } from '../saturation/linux.ts'
import { startCaddy } from './caddy.ts'
import { closedPorts } from './device.ts'
import type { Job } from './job.ts'

/** The settings of template/server.ts. */
const PROJECT_SETTINGS = {
  AUTH: 'required',
  GUESTS: 'true',
  SCORE_WRITERS: 'servers',
  SESSION_TTL_SECONDS: '300',
  SESSION_RETENTION_DAYS: '30',
}
const PROJECT_MAX_WEBSOCKETS = 3_000
/** How long a killed server stays down. A deployment starts the new server at once. */
const DOWNTIME_MS = 5_000
const WARNING = /"level":"(warn|error)"/
const BOOT_TIMEOUT_MS = 120_000

export type Deployment = Awaited<ReturnType<typeof startDeployment>>

/** Returns the settings of a generated project that admits this many players to timed matches. */
export function projectSettings(players: number): Settings {
  return {
    ...PROJECT_SETTINGS,
    NODE_ENV: 'production',
    PLAYER_KEY,
    MATCH_QUEUES: { timed: QUEUE },
    MAX_WEBSOCKETS: String(Math.max(PROJECT_MAX_WEBSOCKETS, players)),
  }
}

/** Returns the lines of the servers' logs that are warnings or errors. */
export function loggedWarnings(servers: readonly ServerProcess[]): string[] {
  return servers.flatMap((server) => server.log().split('\n')).filter((line) => WARNING.test(line))
}

export function messageOf(logLine: string): string {
  return /"(?:msg|message)":"(.*?)"/.exec(logLine)?.[1] ?? logLine
}

/** Starts a scenario's servers. They all share one core, and Caddy can use any. */
export async function startDeployment({ scenario, deserters, directory, cores }: Job) {
  const { setup, fault, players, cpuShare, acceptDelayMs } = scenario
  await using stack = new AsyncDisposableStack()
  const settings = {
    ...projectSettings(players + 2 * deserters),
    ...(setup === 'cassandra-regions' && stack.use(await startCassandraStore()).env),
  }
  const cluster = stack.use(
    new ProcessCluster(settings, {
      parentFolder: directory,
      nodeFlags: ['--import', import.meta.resolve('./listen-probe.ts')],
      ...(setup === 'bare-ws' && { script: join(import.meta.dirname, 'bare-server.ts') }),
    }),
  )
  const quotas = stack.use(new DisposableStack())

  const port = await freePorts(4)
  const url = setup === 'caddy' ? `https://127.0.0.1:${port + 3}` : `http://127.0.0.1:${port}`
  const main = await cluster.addServer({
    PORT: String(port),
    PLAYER_URL: url,
    ...(setup === 'caddy' && { TRUST_PROXY: '1' }),
  })
  const caddy = setup === 'caddy' ? await startCaddy(directory, url, port) : undefined

  const regions = setup?.endsWith('regions') ? ['eu', 'us'] : []
  const addRegion = (region: string, index: number) => {
    const PORT = String(port + 1 + index)
    return cluster.addRegion(main, region, { PORT, PLAYER_URL: `http://127.0.0.1:${PORT}` })
  }
  const servers = [main, ...(await Promise.all(regions.map(addRegion)))]
  for (const server of servers.slice(1)) await waitForRegions(server.url, regions)

  const pids = [caddy, ...servers.map(({ child }) => child)].flatMap((child) => child?.pid ?? [])
  if (cores) for (const { child } of servers) pin(Number(child.pid), cores.server)

  async function restart(old: ServerProcess): Promise<number> {
    // During a graceful shutdown, only the server knows when its port closes.
    if (fault === 'deploy') await old.stop()
    closedPorts.add(old.port)
    if (fault === 'kill') await Promise.all([old.kill(), sleep(DOWNTIME_MS)])

    const server = await cluster.spawnServer(old.env)
    if (cores) pin(Number(server.child.pid), cores.server)
    const listenedAtMs = await waitUntilListening(server)
    closedPorts.delete(server.port)

    if (cpuShare) quotas.use(limitCpu(Number(server.child.pid), cpuShare))
    if (acceptDelayMs) {
      server.freeze()
      setTimeout(() => server.resume(), acceptDelayMs)
    }
    return listenedAtMs
  }

  /** Resolves to the time from which players can return, which is when the first server listens again. */
  async function causeFault(): Promise<number> {
    if (fault !== 'freeze') return Promise.race(servers.map(restart))
    servers[1]?.freeze()
    return performance.now()
  }

  return Object.assign(stack.move(), {
    url,
    /** Bypasses Caddy. */
    mainUrl: main.url,
    regions,
    causeFault,
    liftCpuLimit: () => quotas.dispose(),
    /** Works only before the fault. */
    cpuMicros: () => pids.reduce((sum, pid) => sum + cpuMicros(pid), 0),
    /** A restarted server appends to the same log. */
    warnings: () => loggedWarnings(servers),
  })
}

async function waitUntilListening(server: ServerProcess): Promise<number> {
  const options = { close: ['exit'], signal: AbortSignal.timeout(BOOT_TIMEOUT_MS) }
  for await (const [{ listenedAt }] of on(server.child, 'message', options))
    if (listenedAt) return performance.now() - (Date.now() - listenedAt)
  throw new Error(`the server did not restart:\n${server.logTail()}`)
}
