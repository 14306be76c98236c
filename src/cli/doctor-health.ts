import type { ServerLease } from '../backend/regions/discovery/server-registry.ts'
import { isSkewed, readNodeClocks, readStoreClock, skewMs } from '../backend/regions/health/clock-check.ts'
import { explainProblem } from '../backend/regions/health/health-problems.ts'
import type { Finding } from '../backend/storage/cassandra/checks/findings.ts'
import type { OpenedStore } from '../backend/storage/opened-store.ts'
import { systemRuntime } from '../platform/system-runtime.ts'
import { listServers } from './api/http.ts'
import { chooseTarget } from './api/target.ts'

/** A clock that NTP keeps in sync is never this far off. */
const WARN_FROM_SKEW_MS = 500
const JUMP_REMEDIES = {
  ahead: 'if the clocks are right, restart the server',
  back: "wait that long, and end anything that blocks a player with 'gamemesh sessions end' or 'gamemesh matches end'",
}

export async function findUnhealthyServers(
  store: OpenedStore,
  leases: readonly ServerLease[],
): Promise<Finding[]> {
  if (leases.length === 0) return []

  // A server that cannot use the store reports that only through the mesh. Another check reports unreachable servers.
  const members = await chooseTarget(store.clusterValues, leases)
    .then(listServers)
    .catch(() => [])
  const problems = new Map<string, string>()
  for (const { region, baseUrl, problem } of leases.map(({ descriptor }) => descriptor))
    if (problem) problems.set(`${region} at ${baseUrl}`, problem)
  for (const { region, base_url: baseUrl, status, problem } of members)
    if (problem && status === 'alive') problems.set(`${region} at ${baseUrl}`, problem)

  return [...problems].map(([server, problem]) => {
    const { description, remedy } = explainProblem(problem)
    return { severity: 'error', message: `${server} is unhealthy: ${description}`, remedy }
  })
}

export async function* checkClocks(
  { serverRegistry }: OpenedStore,
  leases: readonly ServerLease[],
): AsyncGenerator<Finding> {
  for (const { descriptor, clockSkewMs = 0, clockUncertaintyMs = 0 } of leases) {
    const server = `${descriptor.region} at ${descriptor.baseUrl}`
    yield* describeSkew(server, clockSkewMs)

    const minutes = Math.floor(Math.abs(clockUncertaintyMs) / 60_000)
    const direction = clockUncertaintyMs > 0 ? 'ahead' : 'back'
    const message = `${server} expires some data ${minutes} min late, because all clocks have jumped ${direction}`
    if (minutes > 0) yield { severity: 'error', message, remedy: JUMP_REMEDIES[direction] }
  }

  const runtime = systemRuntime()
  const store = await readStoreClock(serverRegistry, runtime)
  if (!store) return
  yield* describeSkew('this machine', skewMs(0, store))

  for (const { node, reading } of await readNodeClocks(serverRegistry, runtime, Infinity)) {
    if (!reading) continue
    const errorMs = store.errorMs + reading.errorMs
    yield* describeSkew(`Cassandra node ${node}`, skewMs(reading.leadMs, { ...store, errorMs }))
  }
}

function* describeSkew(machine: string, skew: number): Generator<Finding> {
  const sizeMs = Math.abs(skew)
  if (sizeMs < WARN_FROM_SKEW_MS) return
  yield {
    severity: isSkewed(skew) ? 'error' : 'warn',
    message: `the clock of ${machine} is ${(sizeMs / 1_000).toFixed(1)} s ${skew > 0 ? 'ahead of' : 'behind'} the store's clock`,
    remedy: "synchronize the clocks with NTP; if every server is off by the same time, fix Cassandra's clock",
  }
}
