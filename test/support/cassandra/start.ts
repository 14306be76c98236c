import type { CassandraCluster, ProviderFailure, ClusterRequest } from './cluster.ts'
import { failureReason } from './cluster.ts'
import { checkDocker, startInDocker } from './docker.ts'
import { externalCluster } from './external.ts'
import { checkJava, startWithJava } from './java/cluster.ts'

export type StartOutcome =
  | { readonly ok: true; readonly cluster: CassandraCluster }
  | { readonly ok: false; readonly failures: readonly ProviderFailure[] }

interface Provider {
  readonly name: string
  /** Rejects if the provider is unavailable on this machine. It starts no node. */
  readonly check: (request: ClusterRequest) => Promise<unknown>
  readonly start: (request: ClusterRequest) => Promise<CassandraCluster>
}

const PROVIDERS: readonly Provider[] = [
  { name: 'Docker', check: checkDocker, start: startInDocker },
  { name: 'Java 17 + Maven', check: checkJava, start: startWithJava },
]

const EXTERNAL_HOSTS = 'CASSANDRA_TEST_HOSTS'

/**
 * Provides a real Cassandra: the one that `CASSANDRA_TEST_HOSTS` names, else one of our own. A given but unreachable
 * cluster is an answer, not a reason to start another one.
 */
export async function startCassandra(request: ClusterRequest = {}): Promise<StartOutcome> {
  const hosts = process.env[EXTERNAL_HOSTS]
  if (!hosts) return startOwnCassandra(request)
  try {
    return { ok: true, cluster: await externalCluster(hosts) }
  } catch (error) {
    return { ok: false, failures: [{ provider: `${EXTERNAL_HOSTS}=${hosts}`, reason: failureReason(error) }] }
  }
}

/** A cluster that is started for the caller alone: one in Docker, else one on Java 17 from Maven Central's jars. */
export async function startOwnCassandra(request: ClusterRequest): Promise<StartOutcome> {
  const { result, failures } = await tryProviders(request, (provider) => provider.start(request))
  return result ? { ok: true, cluster: result } : { ok: false, failures }
}

/** Why `startOwnCassandra` cannot do this here; nothing when it can. */
export async function checkOwnCassandra(request: ClusterRequest): Promise<readonly ProviderFailure[]> {
  const { result, failures } = await tryProviders(request, async (provider) => {
    await provider.check(request)
    return provider
  })
  return result ? [] : failures
}

interface ProviderResult<T> {
  readonly result?: T
  readonly failures: readonly ProviderFailure[]
}

async function tryProviders<T>(
  request: ClusterRequest,
  attempt: (provider: Provider) => Promise<T>,
): Promise<ProviderResult<T>> {
  const failures = [externalClusterFailure()]
  for (const provider of PROVIDERS) {
    try {
      return { result: await attempt(provider), failures }
    } catch (error) {
      request.signal?.throwIfAborted()
      failures.push({ provider: provider.name, reason: failureReason(error) })
    }
  }
  return { failures }
}

function externalClusterFailure(): ProviderFailure {
  const reason = process.env[EXTERNAL_HOSTS] ? 'is never reconfigured or stopped' : 'not set'
  return { provider: EXTERNAL_HOSTS, reason }
}
