import { ProcessCluster, waitForRegions } from '../cluster.ts'
import { freePorts } from '../ports.ts'
import type { Env, ServerProcess } from '../server-process.ts'
import { Proxy } from './proxy.ts'
import { REGIONAL_NAMES, SERVER_NAMES, type ServerName } from './server-names.ts'

const HEARTBEAT_SECONDS = '0.3'
const LAUNCHES = 5

/**
 * `kill` sends SIGKILL and restarts the process. `freeze` suspends it with its connections open. `cut` partitions it
 * from the others.
 */
export const HARMS = ['kill', 'freeze', 'cut'] as const
export type Harm = (typeof HARMS)[number]

export interface Victim {
  readonly name: string
  harm(): Promise<void> | void
  /** Resolves when the target is serving again. */
  recover(): Promise<void> | void
}

/** The servers of a crash campaign, and the faults that it can cause in them. */
export class Servers {
  readonly #cluster: ProcessCluster
  readonly #firstPort: number
  readonly #running = new Map<ServerName, ServerProcess>()
  /** The proxies that carry traffic between servers when partitions are enabled. */
  readonly #proxies = new Map<ServerName, Proxy>()

  private constructor(environment: Env, firstPort: number) {
    this.#cluster = new ProcessCluster({
      LOG_LEVEL: 'error',
      REQUEST_TIMEOUT_SECONDS: '4',
      REGISTER_INTERVAL_SECONDS: HEARTBEAT_SECONDS,
      ...environment,
    })
    this.#firstPort = firstPort
  }

  /** Uses an embedded store in a new folder, unless `environment` selects another store. */
  static async start(environment: Env = {}, canBeCut = false): Promise<Servers> {
    const firstPort = await freePorts(2 * SERVER_NAMES.length)
    const servers = new Servers(environment, firstPort)
    try {
      if (canBeCut) for (const name of SERVER_NAMES) await servers.#openProxy(name)
      await servers.recover(SERVER_NAMES)
      return servers
    } catch (error) {
      await servers.close()
      throw error
    }
  }

  readonly urlOf = (name: string): string => `http://127.0.0.1:${this.#portOf(name)}`

  #portOf(name: string): number {
    return this.#firstPort + SERVER_NAMES.findIndex((known) => known === name)
  }

  async #openProxy(name: ServerName): Promise<void> {
    const [host, port] = ['127.0.0.1', this.#portOf(name)]
    const at = { host, port: port + SERVER_NAMES.length }
    this.#proxies.set(name, await Proxy.open(at, { host, port }))
  }

  /** The URL that other servers use to reach this server. */
  #peerUrlOf(name: ServerName): string {
    const offset = this.#proxies.has(name) ? SERVER_NAMES.length : 0
    return `http://127.0.0.1:${this.#portOf(name) + offset}`
  }

  victim(name: ServerName, harm: Harm): Victim {
    const proxy = this.#proxies.get(name)
    const victims: Readonly<Record<Harm, Victim>> = {
      // A killed server is restarted later, together with any others that are down.
      kill: { name, harm: () => this.kill(name), recover: () => {} },
      freeze: {
        name: `${name} frozen`,
        harm: () => this.signal(name, 'SIGSTOP'),
        recover: () => this.signal(name, 'SIGCONT'),
      },
      cut: { name: `${name} cut off`, harm: () => proxy?.cut(), recover: () => proxy?.heal() },
    }
    return victims[harm]
  }

  signal(name: ServerName, signal: NodeJS.Signals): void {
    this.#running.get(name)?.child.kill(signal)
  }

  async kill(name: ServerName): Promise<void> {
    const server = this.#running.get(name)
    this.#running.delete(name)
    await server?.kill()
  }

  /**
   * Starts any of the named servers that are not running. Resolves when every server is ready and main knows all
   * regions.
   */
  async recover(names: readonly ServerName[]): Promise<void> {
    await Promise.all(names.filter((name) => !this.#running.has(name)).map((name) => this.#launch(name)))
    await Promise.all([...this.#running.values()].map((server) => server.waitUntilReady()))
    await waitForRegions(this.urlOf('main'), REGIONAL_NAMES)
  }

  /** Returns an operator token for this cluster. */
  operatorToken(): Promise<string> {
    return this.#cluster.operatorToken()
  }

  async close(): Promise<void> {
    await this.#cluster.close()
    for (const proxy of this.#proxies.values()) proxy.close()
  }

  /** Retries if the server exits, because a killed server's port may stay in use briefly. */
  async #launch(name: ServerName, attempts = LAUNCHES): Promise<void> {
    try {
      this.#running.set(name, await this.#cluster.addServer(this.#buildEnvironment(name)))
    } catch (error) {
      if (attempts === 1) throw error
      await this.#launch(name, attempts - 1)
    }
  }

  #buildEnvironment(name: ServerName): Env {
    return {
      PORT: String(this.#portOf(name)),
      REGION: name,
      ...(name !== 'main' && { MAIN_SERVER_URL: this.#peerUrlOf('main') }),
      ...(this.#proxies.has(name) && { PUBLIC_URL: this.#peerUrlOf(name) }),
    }
  }
}
