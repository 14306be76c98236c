import { once } from 'node:events'
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs'
import { createServer, type IncomingHttpHeaders } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { ProcessCluster } from '#support/cluster.ts'
import { BackgroundProcess, ENTRY, type Env, type ServerProcess } from '#support/server-process.ts'
import { SHIFTED_CLOCK_FLAGS } from '#support/shifted-clock.ts'

/** Stands for the studio's server in a fixture's queue file. */
const STUDIO_URL = 'http://studio.test'

export interface StudioRequest {
  readonly headers: IncomingHttpHeaders
  readonly body: string
}

/**
 * Real servers and commands that run a fixture's game at a time in the past, and the studio's server that they call.
 */
export class Deployment implements AsyncDisposable {
  readonly allocations: StudioRequest[] = []
  readonly webhooks: StudioRequest[] = []
  acceptsWebhooks = true
  readonly #cluster: ProcessCluster
  readonly #studio = createServer((request, response) => {
    const respond = (body: string) => {
      const isAllocation = request.url === '/allocate'
      const requests = isAllocation ? this.allocations : this.webhooks
      requests.push({ headers: request.headers, body })
      if (isAllocation) response.end('{"server":{"address":"arena.test:7777"}}')
      else response.writeHead(this.acceptsWebhooks ? 204 : 503).end()
    }
    text(request).then(respond, () => response.destroy())
  })
  #offsetMs = 0
  #commandCount = 0

  private constructor(settings: Env) {
    this.#cluster = new ProcessCluster(
      { ...settings, MATCH_QUEUES: 'queues.json' },
      { nodeFlags: SHIFTED_CLOCK_FLAGS },
    )
  }

  /** `gameFolder` has the files `queues.json` and `rules.js`. */
  static async create(gameFolder: string, settings: Env): Promise<Deployment> {
    const deployment = new Deployment(settings)
    await once(deployment.#studio.listen(0, '127.0.0.1'), 'listening')

    const { folder } = deployment.#cluster
    const url = `http://127.0.0.1:${(deployment.#studio.address() as AddressInfo).port}`
    const queues = readFileSync(join(gameFolder, 'queues.json'), 'utf8')
    writeFileSync(join(folder, 'queues.json'), queues.replaceAll(STUDIO_URL, url))
    copyFileSync(join(gameFolder, 'rules.js'), join(folder, 'rules.js'))
    return deployment
  }

  get dataDir(): string {
    return this.#cluster.dataDir
  }

  nowMs(): number {
    return Date.now() + this.#offsetMs
  }

  /** Affects only the processes that start afterward. */
  setClock(nowMs: number): void {
    this.#offsetMs = nowMs - Date.now()
  }

  addServer(): Promise<ServerProcess> {
    return this.#cluster.addServer(this.#clock())
  }

  addRegion(main: ServerProcess, region: string): Promise<ServerProcess> {
    return this.#cluster.addRegion(main, region, this.#clock())
  }

  /** Runs a `gamemesh` command, and returns its output. */
  async run(...args: string[]): Promise<string> {
    const command = new BackgroundProcess({
      name: `command-${this.#commandCount++}`,
      folder: this.#cluster.folder,
      args: [...SHIFTED_CLOCK_FLAGS, ENTRY, ...args],
      env: this.#cluster.environment(this.#clock()),
    })
    if ((await command.exited) === 0) return command.log()
    throw new Error(`"gamemesh ${args[0]}" failed: ${command.logTail().trim()}`)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#cluster.close()
    this.#studio.close().closeAllConnections()
  }

  #clock(): Env {
    return { CLOCK_OFFSET_MS: String(this.#offsetMs) }
  }
}
