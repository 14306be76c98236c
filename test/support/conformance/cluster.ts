import { spawn } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { connect, type GameSession } from '../../../src/client/index.ts'
import { FaultyProxy } from '../e2e/faulty-proxy.ts'
import { ProcessCluster } from '../cluster.ts'
import type { ServerProcess } from '../server-process.ts'
import { WEBHOOK_ENV } from '../studio-server.ts'

const LOCK_HOLDER = join(import.meta.dirname, '../lock-holder.ts')

/** The offset of each server's port from the main server's port. */
export const SERVERS = { main: 0, eu: 1, us: 2 }

/** The latency limits are wide, because a busy machine distorts the measurements. */
export const DUEL = { teams: 2, team_size: 1, latency_ms: [60_000, 60_000] }

/** The main, eu and us servers, and the faults that a scenario can cause in them. */
export class Cluster extends ProcessCluster {
  #servers: Record<string, ServerProcess> = {}

  static async start(queues: object = { duel: DUEL }): Promise<Cluster> {
    const cluster = new Cluster({
      ...WEBHOOK_ENV,
      MATCH_QUEUES: queues,
      // With this policy, only the idempotency key keeps a retried start from creating a second session.
      ACTIVE_SESSION_POLICY: 'allow',
    })
    cluster.#servers = await cluster.addLocalServers()
    return cluster
  }

  static async startMainOnly(queues: object): Promise<Cluster> {
    const cluster = new Cluster({ MATCH_QUEUES: queues })
    cluster.#servers = { main: await cluster.addServer() }
    return cluster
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
    return cleanup.adopt(session, () => session.disconnect())
  }

  /** Sends SIGKILL to a region's server, and keeps the server down. */
  kill(region: string): void {
    void this.#server(region).kill()
  }

  /** Starts a killed server again, and resolves when it is ready. */
  async restart(name: string): Promise<void> {
    this.#servers[name] = await this.addServer(this.#server(name).env)
  }

  /** Backs up a cluster that has only a main server. Resolves to a function that restores the backup. */
  async backUp(): Promise<() => Promise<void>> {
    const backup = join(this.folder, 'backup')
    await this.run(['backup', backup])

    return async () => {
      await this.#server('main').kill()
      rmSync(this.dataDir, { recursive: true })
      renameSync(backup, this.dataDir)
      await this.run(['finish-restore'])
      await this.restart('main')
    }
  }

  /** Sends SIGSTOP to a region's server. */
  async freeze(region: string): Promise<void> {
    // A server that froze while it held the write lock would stall the store for all regions.
    const resumeStore = await this.stallStore()
    this.#server(region).freeze()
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

  #server(name: string): ServerProcess {
    const server = this.#servers[name]
    if (!server) throw new Error(`There is no server named ${name}.`)
    return server
  }
}

/** Returns the most retries and connection attempts that a client's retry budget allows in this time. */
export function retryBudget(elapsedMs: number): number {
  return 10 + Math.ceil(elapsedMs / 5_000)
}
