import { once } from 'node:events'
import { connect } from 'node:net'
import { errorMessage } from '../base/errors.ts'
import { silentLogger } from '../base/logger-port.ts'
import { withDeadline } from '../base/runtime-port.ts'
import { parseAddress } from '../mesh/transport/addresses.ts'
import type { ServerLease } from '../backend/regions/server-registry.ts'
import { readEnvironment } from '../platform/config/env.ts'
import { cassandraOptions, tryLoadConfig, type ServerConfig } from '../backend/config/server-config.ts'
import { openStore, type OpenedStore } from '../backend/open-store.ts'
import { systemRuntime } from '../platform/system-runtime.ts'
import { version } from '../platform/version.ts'
import type { Durability } from '../backend/storage/cassandra/durability.ts'
import { type Command, runCommand } from './flags.ts'
import { EXIT_FAILED, EXIT_OK, EXIT_USAGE, reportProblems } from './terminal.ts'
import { hasSessions } from './up/checks.ts'
import { describedEnvironment } from './up/local-servers.ts'

const DOCTOR = {
  name: 'doctor',
  description:
    'Checks the configuration, the store and all running servers: whether they can be reached, their clocks and versions.\n' +
    'Each fault and warning comes with its remedy. The exit status is 1 if there is a fault.',
  flags: {},
} satisfies Command

const RESPONSE_TIMEOUT_MS = 3_000
const STORE_TIMEOUT_MS = 10_000
/** The header has whole seconds. */
const CLOCK_TOLERANCE_MS = 2_000

interface Finding {
  readonly what: string
  /** What to do. Absent if all is well. */
  readonly fix?: string
  /** A risk that does not keep the servers from working, so it does not change the exit status. */
  readonly isWarning?: boolean
}

const NO_SERVER: Finding = {
  what: 'no server of this store runs',
  fix: 'start one, with the same store as here',
}

export function doctor(argv: readonly string[]): Promise<number> {
  return runCommand(DOCTOR, argv, async () => {
    const { environment, invalidLines } = readEnvironment()
    const loaded = tryLoadConfig(describedEnvironment(environment))
    if (!loaded.ok || invalidLines.length > 0) {
      reportProblems(loaded.ok ? [] : loaded.problems, invalidLines)
      return EXIT_USAGE
    }
    let isHealthy = true
    const show = ({ what, fix, isWarning }: Finding) => {
      if (fix !== undefined && !isWarning) isHealthy = false
      const label = isWarning ? 'warn ' : 'fault'
      process.stdout.write(fix === undefined ? `ok     ${what}\n` : `${label}  ${what}\n       ${fix}\n`)
    }
    show({ what: 'the configuration is valid' })
    const { storage } = loaded.config
    // To open the store would make it, and keep the session rules of this environment.
    if (storage.kind === 'embedded' && !hasSessions(storage.dataDir)) {
      show(NO_SERVER)
      return EXIT_FAILED
    }
    const store = await tryStore(() =>
      openStore(loaded.config, systemRuntime(), { sessionExpired() {} }, silentLogger),
    )
    if (typeof store === 'string') show({ what: 'the store cannot be used', fix: store })
    else {
      try {
        for await (const finding of diagnose(store, loaded.config)) show(finding)
      } finally {
        await store.close()
      }
    }
    return isHealthy ? EXIT_OK : EXIT_FAILED
  })
}

/** The messages of the stores say what to do. */
async function tryStore(open: () => Promise<OpenedStore>): Promise<OpenedStore | string> {
  try {
    return await open()
  } catch (error) {
    return errorMessage(error)
  }
}

async function* diagnose(store: OpenedStore, config: ServerConfig): AsyncGenerator<Finding> {
  const { storage } = config
  const name = storage.kind === 'embedded' ? storage.dataDir : `Cassandra, keyspace ${storage.keyspace}`
  await withDeadline(systemRuntime(), STORE_TIMEOUT_MS, (deadline) => store.check(deadline))
  yield { what: `the store answers, and its schema is current (${name})` }
  if (storage.kind === 'cassandra') {
    const { readDurability } = await import('../backend/storage/cassandra/durability.ts')
    const durability = await readDurability(cassandraOptions(storage, config), systemRuntime())
    yield* checkDurability(durability, storage.username)
  }
  const { servers, drainedRegions } = await store.serverRegistry.read()
  if (config.role === 'regional') yield await checkMain(config.mainServerUrl)
  if (servers.length === 0) yield NO_SERVER
  for (const region of drainedRegions)
    yield { what: `the region ${region} is drained: it takes no sessions until it is released` }
  for (const findings of await Promise.all(servers.map(checkServer))) yield* findings
}

function checkDurability({ replicas, nodes }: Durability, username = 'anonymous'): Finding[] {
  if (replicas > 1) return [{ what: `the keyspace has ${replicas} replicas` }]
  return nodes.map((mode) => {
    const subject = `the keyspace has a single replica, and Cassandra at ${mode.node}`
    if ('error' in mode)
      return {
        what: `${subject} did not report its commit log mode: ${mode.error}`,
        fix: `check that commitlog_sync is group or batch, or let doctor read it: GRANT SELECT ON system_views.settings TO '${username}'`,
        isWarning: true,
      }
    if (mode.sync === 'group' || mode.sync === 'batch')
      return { what: `${subject} syncs each write to disk before it acknowledges it` }
    return {
      what: `${subject} has commitlog_sync: ${mode.sync}, so a power cut loses acknowledged sessions`,
      fix: 'in cassandra.yaml, set commitlog_sync: group and commitlog_sync_group_window: 2ms, remove commitlog_sync_period, and restart the node',
      isWarning: true,
    }
  })
}

async function checkMain(url: string): Promise<Finding> {
  const serverInfo = await fetchServerInfo(url)
  return typeof serverInfo === 'string'
    ? {
        what: `the main server does not answer at ${url}: ${serverInfo}`,
        fix: 'start it, or correct MAIN_SERVER_URL',
      }
    : { what: `the main server answers at ${url}` }
}

async function checkServer({ metadata, meshAddress }: ServerLease): Promise<Finding[]> {
  const { region, baseUrl } = metadata
  const server = `${region} at ${baseUrl}`
  const serverInfo = await fetchServerInfo(baseUrl)
  if (typeof serverInfo === 'string')
    return [
      {
        what: `${server} does not answer: ${serverInfo}`,
        fix: 'see whether it runs, and whether this machine may reach its port',
      },
    ]
  const findings: Finding[] = [{ what: `${server} answers` }]
  const aheadMs = Date.parse(serverInfo.date) - Date.now()
  if (Math.abs(aheadMs) > CLOCK_TOLERANCE_MS)
    findings.push({
      what: `the clocks of ${server} and of this machine differ by ${Math.round(Math.abs(aheadMs) / 1000)} s`,
      fix: 'let both follow a time server (NTP)',
    })
  if (serverInfo.version !== version())
    findings.push({
      what: `${server} runs version ${serverInfo.version}, and this is ${version()}`,
      fix: 'update one server after the other; both versions work together meanwhile',
    })
  if (meshAddress !== undefined && !(await canConnect(meshAddress)))
    findings.push({
      what: `${server} cannot be reached in the mesh, at ${meshAddress}`,
      fix: 'open that port between the servers, or set MESH_ADDRESS to an address that they reach',
    })
  return findings
}

interface ServerInfo {
  readonly date: string
  readonly version: string
}

/** The description of its API, or a problem. */
interface ServerDocument {
  readonly info?: { readonly version?: string }
  readonly detail?: string
}

/** What a server says about itself, or why it does not. */
async function fetchServerInfo(url: string): Promise<ServerInfo | string> {
  try {
    const response = await fetch(`${url}/openapi.json`, { signal: AbortSignal.timeout(RESPONSE_TIMEOUT_MS) })
    const document: ServerDocument | null = await response.json().catch(() => null)
    const found = document?.info?.version
    if (found !== undefined) return { date: response.headers.get('date') ?? '', version: found }
    return document?.detail ?? `another program is there (status ${response.status})`
  } catch (error) {
    const cause = error instanceof Error && error.cause !== undefined ? error.cause : error
    return errorMessage(cause)
  }
}

async function canConnect(address: string): Promise<boolean> {
  const socket = connect(parseAddress(address))
  try {
    await once(socket, 'connect', { signal: AbortSignal.timeout(RESPONSE_TIMEOUT_MS) })
    return true
  } catch {
    return false
  } finally {
    socket.destroy()
  }
}
