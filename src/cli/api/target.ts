import { errorMessage } from '../../base/errors.ts'
import { silentLogger } from '../../base/logger-port.ts'
import { ClusterCredentials } from '../../backend/auth/cluster-credentials.ts'
import { generateSecret } from '../../backend/startup/open-access.ts'
import { ClusterSecret, type ClusterValues } from '../../backend/regions/cluster-secret.ts'
import type { ServerLease } from '../../backend/regions/discovery/server-registry.ts'
import { type Environment, isSet, getOrDefault, readEnvironment } from '../../platform/config/env.ts'
import { type Parser, serverUrl } from '../../platform/config/parsers.ts'
import { systemRuntime } from '../../platform/system-runtime.ts'
import { findCluster, useClusterValues } from '../find-cluster.ts'
import type { Flags } from '../flags.ts'
import { CommandError, describeProblems, EXIT_USAGE, printable } from '../terminal.ts'
import { hasStore } from '../../backend/storage/embedded/data-file.ts'
import { ApiError, listServers, type Target } from './http.ts'

const bearerToken: Parser<string> = (value) => {
  if (/^[\x21-\x7e]+$/.test(value)) return value
  throw new Error('a token must consist of printable ASCII characters without spaces')
}

export const TARGET_FLAGS = {
  url: {
    placeholder: 'URL',
    parse: serverUrl,
    defaultDescription: 'GAMEMESH_URL, or a server from the configured store or the local cluster',
    description: 'server to connect to',
  },
  token: {
    placeholder: 'TOKEN',
    parse: bearerToken,
    defaultDescription: 'GAMEMESH_TOKEN',
    description: 'token from "gamemesh token NAME"; needed only with a URL',
  },
} satisfies Flags

/** The name of the CLI's temporary tokens, as shown in server logs. */
const OPERATOR_NAME = 'gamemesh-cli'
const PROBE_TIMEOUT_MS = 5_000
const MAX_PROBED_SERVERS = 5

/**
 * Chooses the server and the token for a command. If the user passes a URL, the CLI never creates a token, and sends
 * one only if the user provided it. Without a URL, the CLI gets both the server and the token from the cluster's store.
 */
export async function findTarget(flags: {
  readonly url: string | undefined
  readonly token: string | undefined
}): Promise<Target> {
  const { environment, invalidLines } = readEnvironment()
  if (invalidLines.length > 0)
    throw new CommandError(describeProblems([], invalidLines).join('\n'), EXIT_USAGE)
  const url = flags.url ?? readVariable(environment, 'GAMEMESH_URL', serverUrl)
  const token = flags.token ?? readVariable(environment, 'GAMEMESH_TOKEN', bearerToken)
  const target = url === undefined ? await discoverTarget() : { url }
  return token === undefined ? target : { ...target, token: () => token }
}

function readVariable(environment: Environment, name: string, parse: Parser<string>): string | undefined {
  try {
    return isSet(environment, name) ? parse(getOrDefault(environment, name, '')) : undefined
  } catch (error) {
    throw new CommandError(`${name}: ${errorMessage(error)}`, EXIT_USAGE)
  }
}

async function discoverTarget(): Promise<Target> {
  const config = findCluster('pass --url, or set GAMEMESH_URL, to use a server directly')
  const { storage } = config
  const store = storage.kind === 'embedded' ? storage.dataDir : `the keyspace ${storage.keyspace}`
  const noServer = new CommandError(`no server is running on ${store}; start one, or pass --url`)
  // Check that the embedded store exists first, because opening it would create an empty store.
  if (storage.kind === 'embedded' && !hasStore(storage.dataDir)) throw noServer
  return useClusterValues(config, async (values, registry) => {
    const { servers } = await registry.read()
    if (servers.length === 0) throw noServer
    return chooseTarget(values, servers)
  })
}

export async function chooseTarget(values: ClusterValues, leases: readonly ServerLease[]): Promise<Target> {
  const credentials = new ClusterCredentials(
    await ClusterSecret.open(values, generateSecret(), systemRuntime(), silentLogger),
  )
  return {
    url: await chooseServer(leases),
    token: () => credentials.issueTemporary('operator', OPERATOR_NAME, Date.now()),
  }
}

/** Returns the URL of a running server. Prefers healthy main servers, because only main servers can drain a region. */
async function chooseServer(leases: readonly ServerLease[]): Promise<string> {
  const rank = ({ descriptor }: ServerLease) => (descriptor.problem ? 2 : descriptor.role === 'main' ? 0 : 1)
  const candidates = leases.toSorted((a, b) => rank(a) - rank(b)).slice(0, MAX_PROBED_SERVERS)
  for (const lease of candidates) if (await isServing(lease)) return lease.descriptor.baseUrl
  const urls = candidates.map(({ descriptor }) => descriptor.baseUrl).join(', ')
  throw new CommandError(
    `no server of this cluster responded (tried ${printable(urls)}); start one, or pass --url with an address that this machine can reach`,
  )
}

/**
 * Checks that the server at the lease's URL is still the lease holder. The check sends no token. A lease outlives a
 * crashed server, so a URL such as `localhost:8080` may now belong to a different cluster.
 */
async function isServing({ descriptor, meshAddress }: ServerLease): Promise<boolean> {
  try {
    const servers = await listServers({ url: descriptor.baseUrl }, PROBE_TIMEOUT_MS)
    return servers.every((server) => !server.is_self || server.mesh_address === meshAddress)
  } catch (error) {
    // A server that requires authentication does not reveal its identity, so assume that it is the lease holder. If it
    // belongs to another cluster, it will reject the token.
    return error instanceof ApiError && error.code === 'unauthorized'
  }
}
