import { fork } from 'node:child_process'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { MAX_STATE_BYTES } from '../../src/backend/matches/match-config.ts'
import { ProcessCluster, waitForRegions } from '../../test/support/cluster.ts'
import { startCassandraStore } from '../../test/support/load/cassandra-store.ts'
import { freePorts } from '../../test/support/ports.ts'
import type { ServerProcess } from '../../test/support/server-process.ts'
import { QUEUE } from '../load/timed-play/arena.ts'
import { loggedWarnings, projectSettings } from '../restart/deployment.ts'
import { pin } from '../saturation/linux.ts'
import { mean } from '../statistics.ts'
import { type Job, TURNS_KIB } from './job.ts'
import type { Quota } from './limiter.ts'
import type { SlowLoopMessage } from './slow-loop.ts'

const REGIONS = ['asia', 'eu', 'us']

export type Deployment = Awaited<ReturnType<typeof startDeployment>>

export async function startDeployment(job: Job) {
  const { setup, players, stateKib, cause, directory, cores, cassandraPid } = job
  await using stack = new AsyncDisposableStack()
  const isCluster = setup !== 'embedded'
  const settings = {
    ...projectSettings(players),
    ...(stateKib && { MATCH_QUEUES: { timed: writeLargeQueue(directory, stateKib) } }),
    ...(isCluster && stack.use(await startCassandraStore()).env),
  }
  const nodeFlags = cause.kind === 'slow-loop' ? ['--import', import.meta.resolve('./slow-loop.ts')] : []
  const cluster = stack.use(new ProcessCluster(settings, { parentFolder: directory, nodeFlags }))

  const main = await cluster.addServer(await newAddress())
  const regions = isCluster ? REGIONS : []
  const addRegion = async (region: string) => cluster.addRegion(main, region, await newAddress())
  const regionalServers = await Promise.all(regions.map(addRegion))
  const servers = [main, ...regionalServers]
  for (const { url } of servers) await waitForRegions(url, regions)
  if (cores) for (const server of servers) pin(pidOf(server), cores.server)

  const serversWithPlayers = isCluster ? regionalServers : [main]
  const limitedPids = cassandraPid === undefined ? serversWithPlayers.map(pidOf) : [cassandraPid]

  function setLoopSpeed(message: SlowLoopMessage): void {
    for (const { child } of servers) child.send(message)
  }

  /** Takes the share of a core that each limited process gets. Disposing of the result ends the overload. */
  async function overload(shares: readonly number[]): Promise<AsyncDisposable> {
    if (cause.kind === 'slow-loop') {
      setLoopSpeed({ blockMs: cause.blockMs })
      return { [Symbol.asyncDispose]: async () => setLoopSpeed({ blockMs: 0 }) }
    }
    const quotas = limitedPids.map((pid, index) => ({ pid, share: Number(shares[index]) }))
    // The main server has no players. It gets as much as the others, so that it is no unlimited place to flee to.
    if (setup === 'cluster') quotas.push({ pid: pidOf(main), share: mean(shares) })
    return startLimiter(quotas, cores?.server)
  }

  return Object.assign(stack.move(), {
    url: main.url,
    regions,
    /** The processes that are to be overloaded. */
    limitedPids,
    overload,
    warnings: () => loggedWarnings(servers),
  })
}

/** Rules cannot read settings, so the size is written into a module. */
function writeLargeQueue(directory: string, stateKib: number) {
  const rules = join(directory, `rules-${stateKib}.js`)
  const source = JSON.stringify(join(import.meta.dirname, 'large-rules.ts'))
  writeFileSync(
    rules,
    `import { createRules } from ${source}\nexport const { reduce, view } = createRules(${stateKib})\n`,
  )
  return { ...QUEUE, rules, max_state_kib: Math.max(MAX_STATE_BYTES / 1024, stateKib + TURNS_KIB) }
}

function pidOf({ child }: ServerProcess): number {
  return Number(child.pid)
}

async function newAddress() {
  const PORT = String(await freePorts(1))
  return { PORT, PLAYER_URL: `http://127.0.0.1:${PORT}` }
}

async function startLimiter(quotas: readonly Quota[], core: number | undefined): Promise<AsyncDisposable> {
  const limiter = fork(join(import.meta.dirname, 'limiter.ts'), [JSON.stringify(quotas)], { execArgv: [] })
  const exited = once(limiter, 'exit')
  // The limit leaves the server's core mostly idle, while the generator's core can be full.
  if (core !== undefined) pin(Number(limiter.pid), core)
  await once(limiter, 'message')

  return {
    async [Symbol.asyncDispose]() {
      limiter.kill()
      await exited
    },
  }
}
