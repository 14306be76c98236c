import { existsSync } from 'node:fs'
import { errorMessage } from '../base/errors.ts'
import { silentLogger } from '../base/logger-port.ts'
import { withDeadline } from '../base/runtime-port.ts'
import { checkRollout } from '../backend/matches/rollout-check.ts'
import { hasLease } from '../backend/regions/failover/region-health.ts'
import type { RegistryContent, ServerLease } from '../backend/regions/discovery/server-registry.ts'
import { HEALTH_PROBLEMS } from '../backend/regions/health/health-problems.ts'
import { readQueueFile } from '../backend/config/queue-file.ts'
import { cassandraOptions, type ServerConfig } from '../backend/config/server-config.ts'
import { openStore } from '../backend/startup/open-store.ts'
import { hasStore } from '../backend/storage/embedded/data-file.ts'
import type { OpenedStore } from '../backend/storage/opened-store.ts'
import { rejectUnfinishedImport, UNUSED_IMPORT } from '../backend/storage/transfer.ts'
import { canRunSideBySide } from '../backend/storage/writer-version.ts'
import { systemRuntime } from '../platform/system-runtime.ts'
import { version } from '../platform/version.ts'
import type { Finding } from '../backend/storage/cassandra/checks/findings.ts'
import { checkClocks, findUnhealthyServers } from './doctor-health.ts'
import { describeRolloutCheck } from './doctor-matches.ts'
import { findCluster } from './find-cluster.ts'
import { type Command, count, runCommand } from './flags.ts'
import { checkRecords } from './records.ts'
import { EXIT_FAILED, EXIT_OK, printable, SHELL_COMMAND } from './terminal.ts'

const DOCTOR = {
  name: 'doctor',
  description:
    "Checks the configuration, the store, Cassandra's replication and settings, and every region and server.\n" +
    'Looks for unreadable records, and tries the queues and rules of MATCH_QUEUES, or else of ./queues.json, on the stored matches without saving anything.\n' +
    'Prints a fix for each error and warning. Exits with status 1 if it finds an error.',
  flags: {
    scanSeconds: { ...count('the time limit for each scan of the store', 1, 3_600), default: '20' },
  },
  notes:
    'Before you deploy new queues or rules, run it with MATCH_QUEUES set to the new file. See docs/operate/deploying-rules.md.',
} satisfies Command

/** A server builds its OpenAPI document on the first request, which can take seconds on a busy machine. */
const RESPONSE_TIMEOUT_MS = 10_000
const STORE_TIMEOUT_MS = 10_000
const LABEL_WIDTH = 7
/** A generated project names this file only in `server.ts`, which a command does not read. */
const PROJECT_QUEUES = 'queues.json'

const ok = (message: string): Finding => ({ severity: 'ok', message })
const failure = (message: string, remedy: string): Finding => ({ severity: 'error', message, remedy })

const NO_SERVER = failure('no server is running with this store', 'start one with the same configuration')
const NO_SERVER_YET: Finding = {
  ...NO_SERVER,
  severity: 'note',
  message: 'no server has started since the import',
}
/** Only a note, because the servers can get their queue file from `server.ts`, which a command does not read. */
const NO_QUEUE_FILE: Finding = {
  severity: 'note',
  message: 'the open matches were not checked, because this command has no MATCH_QUEUES',
  remedy: 'set MATCH_QUEUES to the queue file that you want to deploy',
}

export function doctor(argv: readonly string[]): Promise<number> {
  return runCommand(DOCTOR, argv, async ({ flags }) => {
    let status = EXIT_OK
    for await (const { severity, message, remedy } of diagnose(findCluster(), flags.scanSeconds * 1_000)) {
      if (severity === 'error') status = EXIT_FAILED
      process.stdout.write(`${severity.padEnd(LABEL_WIDTH)}${printable(message)}\n`)
      if (remedy !== undefined) process.stdout.write(`${' '.repeat(LABEL_WIDTH)}${remedy}\n`)
    }
    return status
  })
}

async function* diagnose(config: ServerConfig, scanMs: number): AsyncGenerator<Finding> {
  const { storage } = config
  yield ok('the configuration is valid')
  // Check that the store exists first. Opening a missing store would create it and save this environment's session
  // settings in it.
  if (storage.kind === 'embedded' && !hasStore(storage.dataDir)) {
    yield NO_SERVER
    return
  }
  let store: OpenedStore | undefined
  try {
    // Run the Cassandra checks first, because they can explain why the store does not open.
    if (storage.kind === 'cassandra') {
      const { checkCluster } = await import('../backend/storage/cassandra/checks/cluster-check.ts')
      yield* await checkCluster(cassandraOptions(storage, config), systemRuntime())
    }
    store = await openStore(config, systemRuntime(), { sessionExpired() {} }, silentLogger, {
      skipSchemaUpgrade: true,
    })
    // Leave the store's background work to the servers.
    store.setPolicy({ expiryNowMs: () => 0, shouldRepair: () => false })
    await rejectUnfinishedImport(store.clusterValues)
    yield* checkDeployment(store, config, scanMs)
  } catch (error) {
    // The error message already says how to fix the problem.
    yield failure('the store is unavailable', errorMessage(error))
  } finally {
    await store?.close()
  }
}

async function* checkDeployment(
  store: OpenedStore,
  config: ServerConfig,
  scanMs: number,
): AsyncGenerator<Finding> {
  const { storage } = config
  const name = storage.kind === 'embedded' ? storage.dataDir : `Cassandra, keyspace ${storage.keyspace}`
  const { pendingSchemaSteps = [] } = store
  const isUpToDate = pendingSchemaSteps.length === 0
  const regionsWithSessions = await withDeadline(systemRuntime(), STORE_TIMEOUT_MS, async (deadline) => {
    // The check may need a table or column that a pending step adds.
    if (isUpToDate) await store.check(deadline)
    return store.activeRegions(deadline)
  })
  yield ok(`the store is available${isUpToDate ? ' and its schema is up to date' : ''} (${name})`)
  for (const step of pendingSchemaSteps)
    yield {
      severity: 'note',
      message: `schema step ${step} is pending, and the first server of this version will apply it`,
      remedy: 'make sure that every Cassandra node is up before you start that server',
    }
  yield await checkRecords(config, scanMs)
  yield* checkSessionLimits(config)
  const registry = withoutRemovedRegions(await store.serverRegistry.read())
  if (config.role === 'regional') yield await checkMain(config.mainServerUrl)
  if (registry.servers.length === 0)
    yield (await store.clusterValues.read(UNUSED_IMPORT)) ? NO_SERVER_YET : NO_SERVER
  else yield* findUnavailableRegions(registry, regionsWithSessions)
  for (const region of registry.drainedRegions)
    if (!registry.removedRegions.includes(region))
      yield { severity: 'note', message: `region ${region} is drained and accepts no sessions` }
  yield* checkPlayerUrls(registry)
  yield* checkQueueFiles(registry)
  for (const findings of await Promise.all(registry.servers.map(checkServer))) yield* findings
  yield* await findUnhealthyServers(store, registry.servers)
  yield* checkClocks(store, registry.servers)

  const configured = config.getSecrets().queues
  const { queues = configured, errors = [] } =
    !configured && existsSync(PROJECT_QUEUES) ? readQueueFile(PROJECT_QUEUES) : {}
  const served = servedQueues(registry)
  if (errors.length > 0)
    yield failure(`${PROJECT_QUEUES}: ${errors.join('; ')}`, 'fix it, or set MATCH_QUEUES')
  else if (queues) {
    const check = await checkRollout({ store: store.matches, queues, runtime: systemRuntime() }, scanMs)
    yield* describeRolloutCheck(check, queues, served)
  } else if (served.size > 0) yield NO_QUEUE_FILE
}

function servedQueues({ servers }: RegistryContent): Set<string> {
  return new Set(servers.flatMap(({ descriptor }) => Object.keys(descriptor.queueDigests ?? {})))
}

/** A region can be removed before the leases of its dead servers expire. */
function withoutRemovedRegions(registry: RegistryContent): RegistryContent {
  const isKept = (region: string) => !registry.removedRegions.includes(region)
  return {
    ...registry,
    servers: registry.servers.filter(({ descriptor }) => isKept(descriptor.region)),
    leasedRegions: registry.leasedRegions.filter(isKept),
  }
}

/**
 * Reports when the session TTL or retention period is not set. These findings are informational, because the defaults
 * are fine for development.
 */
function* checkSessionLimits({ sessionSettings, retentionMs }: ServerConfig): Generator<Finding> {
  if (sessionSettings.ttlMs === 0)
    yield {
      severity: 'note',
      message: 'sessions never expire, so abandoned sessions stay active and fill their region',
      remedy:
        'set SESSION_TTL_SECONDS and make sure that clients send heartbeats; see "Expire idle sessions with a TTL" in docs/build/sessions.md',
    }
  if (retentionMs === 0)
    yield {
      severity: 'note',
      message: 'ended sessions are kept forever, so the store keeps growing',
      remedy: 'set SESSION_RETENTION_DAYS on the servers',
    }
}

/**
 * Finds regions that have no running server. Leases expire within seconds of a crash, so they cannot reveal such
 * regions. This check instead uses the registry, which lists every region that has ever had a lease.
 * Drained regions are skipped.
 */
function findUnavailableRegions(
  registry: RegistryContent,
  regionsWithSessions: readonly string[],
): Finding[] {
  return [...new Set([...registry.leasedRegions, ...regionsWithSessions])]
    .filter((region) => !registry.drainedRegions.includes(region))
    .filter((region) => !hasLease(registry, region))
    .map((region) =>
      failure(
        `region ${region} is unavailable: none of its servers is running, or none can use the store`,
        regionsWithSessions.includes(region)
          ? `start a server for ${region}, or relocate its sessions to other regions: ${SHELL_COMMAND} regions drain ${region}`
          : `start a server for ${region}, or, if the region is retired, remove it: ${SHELL_COMMAND} regions remove ${region}`,
      ),
    )
}

/** A shared URL is only a warning, because it can belong to a load balancer in front of several regions. */
function* checkPlayerUrls({ servers }: RegistryContent): Generator<Finding> {
  for (const [url, group] of Map.groupBy(servers, ({ descriptor }) => descriptor.playerUrl)) {
    const regions = [...new Set(group.map(({ descriptor }) => descriptor.region))].sort()
    if (url === undefined || regions.length === 1) continue
    yield {
      severity: 'warn',
      message: `regions ${regions.join(', ')} share the PLAYER_URL ${url}, so clients cannot choose between them`,
      remedy: 'give each region its own PLAYER_URL, unless this one is a load balancer for all of them',
    }
  }
}

/** If two servers define a queue differently, their players cannot meet in it. */
function* checkQueueFiles(registry: RegistryContent): Generator<Finding> {
  const descriptors = registry.servers.map(({ descriptor }) => descriptor)
  const queues = servedQueues(registry)
  const failures = [...queues].flatMap((queue) => {
    const byDigest = Map.groupBy(descriptors, ({ queueDigests = {} }) =>
      Object.hasOwn(queueDigests, queue) ? `digest ${queueDigests[queue]}` : 'missing',
    )
    if (byDigest.size === 1) return []

    const groups = [...byDigest].map(
      ([digest, group]) =>
        `${digest} on ${group.map(({ region, baseUrl }) => `${region} at ${baseUrl}`).join(', ')}`,
    )
    return failure(
      `queue ${queue} differs between the servers, so some of its players cannot be matched: ${groups.join('; ')}`,
      'deploy the same MATCH_QUEUES file, rules modules, and onMatchEvent and onTask hooks to every server, and restart the servers that you changed',
    )
  })
  yield* failures
  if (queues.size > 0 && failures.length === 0) yield ok('all servers have the same queue file and rules')
}

async function checkMain(url: string): Promise<Finding> {
  const serverInfo = await fetchServerInfo(url)
  return typeof serverInfo === 'string'
    ? failure(`the main server at ${url} is unreachable: ${serverInfo}`, 'start it, or fix MAIN_SERVER_URL')
    : ok(`the main server at ${url} is reachable`)
}

async function checkServer({ descriptor, meshAddress, blockedPeers }: ServerLease): Promise<Finding[]> {
  const { region, baseUrl } = descriptor
  const server = `${region} at ${baseUrl}`
  const serverInfo = await fetchServerInfo(baseUrl)
  if (typeof serverInfo === 'string')
    return [
      failure(
        `${server} is unreachable: ${serverInfo}`,
        'check that the server is running and that this machine can reach its port',
      ),
    ]
  const findings = [ok(`${server} is reachable`)]
  if (serverInfo.version !== version()) findings.push(describeOtherVersion(server, serverInfo.version))
  if (blockedPeers) {
    const message = `the mesh is blocked: ${region} at ${meshAddress} cannot reach ${blockedPeers.join(', ')}`
    findings.push(failure(message, HEALTH_PROBLEMS.mesh.remedy))
  }
  return findings
}

/** Another version is expected before and during an upgrade. */
function describeOtherVersion(server: string, other: string): Finding {
  const message = `${server} runs version ${other}`
  if (canRunSideBySide(version(), other))
    return {
      severity: 'note',
      message: `${message}, which can run beside this command's version ${version()}`,
    }
  return {
    severity: 'warn',
    message: `${message}, but this command is version ${version()}`,
    remedy: 'only consecutive minor versions can run side by side; see docs/operate/upgrading.md',
  }
}

interface ServerInfo {
  readonly version: string
}

/** The server's OpenAPI document, or a problem document. */
interface ServerDocument {
  readonly info?: { readonly version?: string }
  readonly detail?: string
}

/** Returns the server's version, or an error message. */
async function fetchServerInfo(url: string): Promise<ServerInfo | string> {
  try {
    const response = await fetch(`${url}/openapi.json`, { signal: AbortSignal.timeout(RESPONSE_TIMEOUT_MS) })
    const document: ServerDocument | null = await response.json().catch(() => null)
    const serverVersion = document?.info?.version
    if (serverVersion !== undefined) return { version: serverVersion }
    return document?.detail ?? `another program is using the port (status ${response.status})`
  } catch (error) {
    const cause = error instanceof Error && error.cause !== undefined ? error.cause : error
    return errorMessage(cause)
  }
}
