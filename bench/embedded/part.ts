import { join } from 'node:path'
import { freePorts } from '../../test/support/ports.ts'
import { ServerProcess } from '../../test/support/server-process.ts'
import type { Part } from '../part.ts'
import { Cluster } from '../../test/support/load/server-cluster.ts'
import { cpuMicros, USAGE_FLAGS } from '../../test/support/load/server-usage.ts'
import { createReport, LOAD_NAMES, type LoadName, type Sample } from './report.ts'
import { assertWrkInstalled, runWrk } from './wrk.ts'

/** V8 needs about this many requests to finish optimizing a server. */
const WARM_UP_REQUESTS = 20_000
const WARM_UP_STEP_SECONDS = 2

/** The servers that handle a load. The first one receives the requests. */
type Servers = readonly [ServerProcess, ...ServerProcess[]]

/**
 * Compares the CPU time of a durable start on the embedded store with that of bare Express, with and without a proxy.
 */
export const embedded: Part = async ({ directory, rounds, seconds }) => {
  assertWrkInstalled()
  await using cluster = new Cluster(directory, { MATCH_QUEUES: '' })
  const main = await cluster.addServer()
  const eu = await cluster.addRegion(main, 'eu')
  await using stack = new AsyncDisposableStack()

  async function startBaseline(name: string, env: Record<string, string> = {}): Promise<ServerProcess> {
    const server = new ServerProcess({
      name,
      folder: directory,
      args: [...USAGE_FLAGS, join(import.meta.dirname, `${name}.ts`)],
      env: { NODE_ENV: 'production', HOST: '127.0.0.1', PORT: String(await freePorts(1)), ...env },
    })
    stack.defer(async () => void (await server.kill()))
    await server.waitUntilReady()
    return server
  }

  const bare = await startBaseline('bare-express')
  const proxy = await startBaseline('bare-proxy', { UPSTREAM_URL: bare.url })
  const servers: Record<LoadName, Servers> = {
    bare: [bare],
    direct: [eu],
    bare_proxy: [proxy, bare],
    through_main: [main, eu],
  }

  for (const load of LOAD_NAMES) await warmUp(load, servers[load])
  const samples: Sample[] = []
  for (let round = 1; round <= rounds; round++) {
    // Alternating the order cancels out gradual changes in the machine's speed.
    for (const load of round % 2 === 1 ? LOAD_NAMES : LOAD_NAMES.toReversed()) {
      const sample = await measure(load, servers[load], seconds)
      console.error(`round ${round}, ${load}: ${(sample.cpuMicros / sample.requests).toFixed(0)} µs`)
      samples.push(sample)
    }
  }
  return createReport(samples)
}

async function warmUp(load: LoadName, [{ url }]: Servers): Promise<void> {
  console.error(`warming up: ${load}`)
  let requests = 0
  while (requests < WARM_UP_REQUESTS) {
    const result = await runWrk(url, WARM_UP_STEP_SECONDS)
    if (result.requests === 0) throw new Error(`${load}: the server did not respond during the warm-up`)
    requests += result.requests
  }
}

async function measure(load: LoadName, servers: Servers, seconds: number): Promise<Sample> {
  const before = await totalCpuMicros(servers)
  const result = await runWrk(servers[0].url, seconds)
  return { ...result, load, cpuMicros: (await totalCpuMicros(servers)) - before }
}

async function totalCpuMicros(servers: Servers): Promise<number> {
  const values = await Promise.all(servers.map(cpuMicros))
  return values.reduce((sum, value) => sum + value, 0)
}
