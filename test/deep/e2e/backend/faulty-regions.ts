import { expect } from '@jest/globals'
import type { Servers } from '../../../support/crash/servers.ts'
import { InProcessCluster } from '../../../support/cluster.ts'
import { type Behavior, StubRegion } from './stub-region.ts'

/** Long enough that a stub region, which registers only once, stays available for a whole test. */
const INTERVAL_SECONDS = 3600
/** Much longer than the request timeout, so reaching it means that main missed its deadline. */
const CALLER_TIMEOUT_MS = 20_000

export interface TestResponse {
  readonly status: number
  readonly headers: Headers
  readonly body: Readonly<Record<string, unknown>>
}

type RealServers = Pick<Servers, 'urlOf' | 'operatorToken' | 'close'>

/** A main server with two real regions, plus any stub regions that a test adds. */
export class FaultyRegions {
  readonly servers: RealServers
  readonly #token: string
  readonly #stubs: StubRegion[] = []
  #count = 0

  private constructor(servers: RealServers, token: string) {
    this.servers = servers
    this.#token = token
  }

  /** Runs the real servers in this process. */
  static async start(environment: Readonly<Record<string, string>> = {}): Promise<FaultyRegions> {
    const cluster = new InProcessCluster({
      REQUEST_TIMEOUT_SECONDS: '3',
      PLACEMENT_POLICY: 'first',
      ...environment,
    })
    const servers = await cluster.addLocalServers()
    return FaultyRegions.on({
      urlOf: (name) => servers[name as keyof typeof servers].url,
      operatorToken: () => cluster.operatorToken(),
      close: () => cluster.close(),
    })
  }

  static async on(servers: RealServers): Promise<FaultyRegions> {
    return new FaultyRegions(servers, await servers.operatorToken())
  }

  /**
   * Registers a stub under a unique name that ranks after the real regions, so it receives only starts that prefer it.
   */
  async stub(behavior: Behavior, instances = 1): Promise<StubRegion> {
    this.#count += 1
    const region = `faulty-${this.#count}`
    let first: StubRegion | undefined
    for (let instance = 0; instance < instances; instance++) {
      const stub = new StubRegion(region, behavior)
      await stub.listen()
      this.#stubs.push(stub)
      await this.register(stub, `i${instance}`)
      first ??= stub
    }
    if (!first) throw new Error('a region has at least one server')
    return first
  }

  /** Registers as an operator, because metrics omit the names of unauthenticated regions. */
  async register(stub: Pick<StubRegion, 'region' | 'url'>, instance = 'i0'): Promise<void> {
    const { region, url } = stub
    const body = { region, base_url: url, instance, interval_seconds: INTERVAL_SECONDS }
    const headers = { authorization: `Bearer ${this.#token}` }
    expect(await this.post('main', '/api/regions/register', body, headers)).toMatchObject({ status: 200 })
  }

  start(body: object, headers: Record<string, string> = {}): Promise<TestResponse> {
    return this.post('main', '/game/start', body, headers)
  }

  async post(
    server: string,
    path: string,
    body: object,
    headers: Record<string, string> = {},
  ): Promise<TestResponse> {
    return this.#fetch(server, path, {
      method: 'POST',
      headers: { 'content-type': 'application/json', ...headers },
      body: JSON.stringify(body),
    })
  }

  async sessionsOf(userId: string): Promise<Readonly<Record<string, unknown>>[]> {
    const { body } = await this.#fetch('main', `/game/sessions?user_id=${userId}&limit=200`, {})
    return body['sessions'] as Record<string, unknown>[]
  }

  /** Returns the value of the metric with this name and these labels. */
  async metric(name: string, labels: Readonly<Record<string, string>>, server = 'main'): Promise<number> {
    const text = await (await fetch(`${this.servers.urlOf(server)}/metrics`)).text()
    const lines = text.split('\n').filter((line) => line.startsWith(`${name}{`))
    const found = lines.find((line) =>
      Object.entries(labels).every(([label, value]) => line.includes(`${label}="${value}"`)),
    )
    return found === undefined ? 0 : Number(found.slice(found.lastIndexOf(' ')))
  }

  async close(): Promise<void> {
    await Promise.all(this.#stubs.map((stub) => stub.close()))
    await this.servers.close()
  }

  async #fetch(server: string, path: string, init: RequestInit): Promise<TestResponse> {
    const signal = AbortSignal.timeout(CALLER_TIMEOUT_MS)
    const response = await fetch(`${this.servers.urlOf(server)}${path}`, { ...init, signal })
    const body = (await response.json()) as Record<string, unknown>
    return { status: response.status, headers: response.headers, body }
  }
}
