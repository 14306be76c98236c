import { spawn } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { connect, type GameSession } from '#src/client/index.ts'
import { FaultyProxy } from '../e2e/faulty-proxy.ts'
import {
  type Address,
  Cluster as BaseCluster,
  InProcessCluster,
  ProcessCluster,
  type Settings,
} from '../cluster.ts'
import { ServerProcess } from '../server-process.ts'
import { WEBHOOK_ENV } from '../studio-server.ts'

const LOCK_HOLDER = join(import.meta.dirname, '../lock-holder.ts')

/** The offset of each server's port from the main server's port. */
export const SERVERS = { main: 0, eu: 1, us: 2 }

/** The latency limits are wide, because a busy machine distorts the measurements. */
export const DUEL = { teams: 2, team_size: 1, latency_ms: [60_000, 60_000] }

/** Pass this as `processes` if the test neither kills nor freezes a server. */
export const NO_PROCESSES = []

/**
 * Servers that are named after their regions, and the faults that a scenario can cause in them. Only the servers in
 * `processes` run in processes of their own. The others run in the test's process, which is far cheaper.
 */
export class Cluster extends BaseCluster<Address> {
  readonly #processNames: readonly string[]
  readonly #servers = new Map<string, Address>()
  // Clients must meet the default timeout, which is shorter than that of other tests.
  readonly #inProcess = this.cleanup.use(
    new InProcessCluster({ REQUEST_TIMEOUT_SECONDS: '' }, { expectsErrors: true }),
  )
  readonly #processes = this.cleanup.use(new ProcessCluster())

  constructor(settings: Settings, processes: readonly string[]) {
    super(settings)
    this.#processNames = processes
  }

  /** Starts main, eu and us. */
  static async start(queues: object = { duel: DUEL }, processes = ['eu']): Promise<Cluster> {
    // With this policy, only the idempotency key keeps a retried start from creating a second session.
    const settings = { ...WEBHOOK_ENV, MATCH_QUEUES: queues, ACTIVE_SESSION_POLICY: 'allow' }
    const cluster = new Cluster(settings, processes)
    await cluster.addLocalServers()
    return cluster
  }

  static async startMainOnly(queues: object, processes = ['main']): Promise<Cluster> {
    const cluster = new Cluster({ MATCH_QUEUES: queues }, processes)
    await cluster.addServer()
    return cluster
  }

  async addServer(settings?: Settings): Promise<Address> {
    const env = this.environment(settings)
    const name = env['REGION'] ?? 'main'
    const server = await (this.#processNames.includes(name) ? this.#processes : this.#inProcess).addServer(
      env,
    )
    this.#servers.set(name, server)
    return server
  }

  get url(): string {
    return this.urlOf('main')
  }

  urlOf(name: string): string {
    return this.#server(name).url
  }

  /** Reads a path under `/game` from the main server. */
  async get(path: string) {
    return (await fetch(`${this.url}/game/${path}`)).json()
  }

  /** Opens a separate network path to all servers, for one player. */
  async openNetwork(cleanup: AsyncDisposableStack): Promise<FaultyProxy> {
    return cleanup.adopt(await FaultyProxy.open(this.#server('main').port, 3), (proxy) => proxy.close())
  }

  /** Starts the session of a player who is not under test. It runs in this process, which is cheaper than a driver. */
  async startOpponent(cleanup: AsyncDisposableStack): Promise<GameSession> {
    const session = await (await connect(this.url)).start(randomUUID(), { region: 'us' })
    cleanup.defer(() => session.disconnect())
    // Without a socket, the player could count as away.
    await new Promise((resolve) => session.on('connection', resolve))
    return session
  }

  /** Sends SIGKILL to a region's server, and keeps the server down. */
  kill(region: string): void {
    void this.#process(region).kill()
  }

  /** Starts a killed server again, and resolves when it is ready. */
  async restart(name: string): Promise<void> {
    await this.addServer(this.#process(name).env)
  }

  /** Backs up a cluster that has only a main server. Resolves to a function that restores the backup. */
  async backUp(): Promise<() => Promise<void>> {
    const backup = join(this.folder, 'backup')
    await this.run(['backup', backup])

    return async () => {
      await this.#process('main').kill()
      rmSync(this.dataDir, { recursive: true })
      renameSync(backup, this.dataDir)
      await this.run(['finish-restore'])
      await this.restart('main')
    }
  }

  /** Sends SIGSTOP to the servers of these regions. */
  async freeze(...regions: string[]): Promise<void> {
    // A server that froze while it held the write lock would stall the store for all regions.
    const resumeStore = await this.stallStore()
    for (const region of regions) this.#process(region).freeze()
    await resumeStore()
  }

  /** Holds the store's write lock in another process. Resolves to a function that releases the lock. */
  async stallStore(): Promise<() => Promise<void>> {
    const holder = spawn(process.execPath, [LOCK_HOLDER, this.dataDir], {
      stdio: ['pipe', 'pipe', 'inherit'],
    })
    const closed = once(holder, 'close')
    const resume = async () => {
      holder.stdin.end()
      await closed
    }
    this.cleanup.defer(resume)
    await Promise.race([once(holder.stdout, 'data'), closed])
    if (holder.exitCode !== null) throw new Error('The process that holds the write lock has exited.')
    return resume
  }

  #process(name: string): ServerProcess {
    const server = this.#server(name)
    if (!(server instanceof ServerProcess)) throw new Error(`The server ${name} has no process of its own.`)
    return server
  }

  #server(name: string): Address {
    const server = this.#servers.get(name)
    if (!server) throw new Error(`There is no server named ${name}.`)
    return server
  }
}

/** Returns the most retries and connection attempts that a client's retry budget allows in this time. */
export function retryBudget(elapsedMs: number): number {
  return 10 + Math.ceil(elapsedMs / 5_000)
}
