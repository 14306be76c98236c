import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Server, ServerOptions } from '#src/backend/index.ts'
import { localServers } from '#src/cli/up/local-servers.ts'
import { SERVER_V8_FLAGS } from '#src/cli/v8-flags.ts'
import { SUPERVISED } from '#src/platform/config/env.ts'
import { type CliResult, callCli } from './cli.ts'
import { eventually } from './eventually.ts'
import { freePorts } from './ports.ts'
import { writeQueueFile } from './queues.ts'
import { ENTRY, type Env, ServerProcess } from './server-process.ts'

/** Environment variables. MATCH_QUEUES may hold the queues themselves instead of a path. */
export type Settings = Readonly<Record<string, string | object>>

export interface Address {
  readonly url: string
  readonly port: number
}

/** Servers that share one store. The store is embedded unless the settings select another. */
export abstract class Cluster<Member extends Address> implements AsyncDisposable {
  /** The working directory of servers and commands. It is removed on `close`. */
  readonly folder: string
  readonly dataDir: string
  protected readonly cleanup = new AsyncDisposableStack()
  readonly #settings: Settings
  #queueFiles = 0

  constructor(settings: Settings, parentFolder = tmpdir()) {
    this.folder = mkdtempSync(join(parentFolder, 'gamemesh-cluster-'))
    this.dataDir = join(this.folder, 'data')
    this.#settings = settings
    this.cleanup.defer(() => rmSync(this.folder, { recursive: true }))
  }

  /** Starts a main server, or a regional one if REGION and MAIN_SERVER_URL are set. Resolves when it is ready. */
  abstract addServer(settings?: Settings): Promise<Member>

  /** Starts a regional server, and waits until the main server lists its region. */
  async addRegion(main: Address, region: string, settings: Settings = {}): Promise<Member> {
    const server = await this.addServer({ REGION: region, MAIN_SERVER_URL: main.url, ...settings })
    await waitForRegions(main.url, [region])
    return server
  }

  /** Starts main, eu and us on consecutive ports, with the settings of `npm start` but without its supervisor. */
  async addLocalServers(): Promise<Record<'main' | 'eu' | 'us', Member>> {
    const environment = this.environment()
    const { servers } = localServers(environment, { port: await freePorts(3) })
    // `npm start` always uses the embedded store, but these servers must use the cluster's.
    const store = environment['STORAGE'] === 'cassandra' && { STORAGE: 'cassandra', DATA_DIR: '' }
    const add = (index: number) =>
      this.addServer({ ...(servers[index]?.environment as Env), ...store, [SUPERVISED]: '' })

    const main = await add(0)
    const [eu, us] = await Promise.all([add(1), add(2)])
    for (const { url } of servers) await waitForRegions(url, ['eu', 'us'])
    return { main, eu, us }
  }

  /** Runs a CLI command on the cluster's store. */
  run(args: readonly string[], settings?: Settings): Promise<CliResult> {
    return callCli(args, { folder: this.folder, environment: this.environment(settings) })
  }

  async operatorToken(): Promise<string> {
    const { status, stdout, stderr } = await this.run(['token', 'tests'])
    if (status !== 0) throw new Error(`no token was issued: ${stderr}`)
    return stdout.trim()
  }

  /** Returns the cluster's variables, with these settings applied. */
  environment(settings: Settings = {}): Env {
    const merged: Settings = { STORAGE: 'embedded', HOST: '127.0.0.1', ...this.#settings, ...settings }
    const env: Record<string, string> = merged['STORAGE'] === 'embedded' ? { DATA_DIR: this.dataDir } : {}

    for (const [name, value] of Object.entries(merged))
      env[name] = typeof value === 'string' ? value : this.#writeQueues(value)
    return env
  }

  close(): Promise<void> {
    return this.cleanup.disposeAsync()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  #writeQueues(queues: object): string {
    return writeQueueFile(this.folder, queues, `queues-${this.#queueFiles++}`)
  }
}

interface ProcessClusterOptions {
  readonly nodeFlags?: readonly string[]
  readonly parentFolder?: string
  /** A game's own `server.ts`, to run instead of `gamemesh serve`. */
  readonly script?: string
  /** Another checkout's built CLI. */
  readonly entry?: string
}

/** Runs each server as `gamemesh serve`. Use it to kill or freeze a server, or to read its log. */
export class ProcessCluster extends Cluster<ServerProcess> {
  readonly #args: readonly string[]

  constructor(
    settings: Settings = {},
    { nodeFlags = [], parentFolder, script, entry = ENTRY }: ProcessClusterOptions = {},
  ) {
    super(settings, parentFolder)
    // A server that sets these flags itself cannot share the compile cache with other processes, and
    // starts much slower.
    this.#args = [...SERVER_V8_FLAGS, ...nodeFlags, ...(script ? [script] : [entry, 'serve'])]
  }

  /** To restart a server, pass its `env`. */
  async addServer(settings: Settings = {}): Promise<ServerProcess> {
    const server = await this.spawnServer(settings)
    await server.waitUntilReady()
    return server
  }

  /** Does not wait until the server is ready. */
  async spawnServer(settings: Settings = {}): Promise<ServerProcess> {
    const env = { PORT: String(await freePorts(1)), ...this.environment(settings) }
    const server = new ServerProcess({ name: env.PORT, folder: this.folder, args: this.#args, env })
    this.cleanup.defer(() => server.kill())
    return server
  }
}

export type InProcessServer = Server & Address

/** Runs the servers in the test's own process through the public API, which is far cheaper than starting processes. */
export class InProcessCluster extends Cluster<InProcessServer> {
  readonly #expectsErrors: boolean

  /** The servers log their errors to the test's output, unless the test expects errors. */
  constructor(settings: Settings = {}, { expectsErrors = false } = {}) {
    super({ LOG_LEVEL: 'error', REQUEST_TIMEOUT_SECONDS: '60', ...settings })
    this.#expectsErrors = expectsErrors
  }

  /** Creates a server that does not listen yet. */
  async createServer(settings: Settings = {}, options: ServerOptions = {}): Promise<Server> {
    // Imported lazily, so that a test that only starts processes does not load the backend.
    const { createServer, loadConfig } = await import('../../src/backend/index.ts')
    const config = loadConfig({ PORT: String(await freePorts(1)), ...this.environment(settings) })
    // The logger has this level, although LOG_LEVEL does not offer it.
    if (this.#expectsErrors) Object.assign(config, { logLevel: 'silent' })
    const server = await createServer(config, options)
    this.cleanup.defer(() => server.close())
    return server
  }

  async addServer(settings?: Settings, options?: ServerOptions): Promise<InProcessServer> {
    const server = await this.createServer(settings, options)
    const { port } = await server.listen()
    const url = `http://127.0.0.1:${port}`
    await eventually(`${url} is ready`, async () => (await fetch(`${url}/ready`)).ok)
    return { ...server, port, url }
  }
}

/** Waits until the server offers these regions to players. */
export async function waitForRegions(url: string, names: readonly string[]): Promise<void> {
  await eventually(`${url} lists ${names.join(' and ')}`, async () => {
    const response = await fetch(`${url}/game/regions`)
    const { regions } = (await response.json()) as { regions: { region: string }[] }
    return names.every((name) => regions.some(({ region }) => region === name))
  })
}
