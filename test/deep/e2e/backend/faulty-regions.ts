import { expect } from '@jest/globals'
import type { MainConfig } from '#src/backend/config/server-config.ts'
import { UndiciRegionClient } from '#src/backend/forwarding/undici-region-client.ts'
import { silentLogger } from '#src/base/logger-port.ts'
import { listen } from '#src/platform/http/listen.ts'
import { bearer, JSON_HEADERS } from '#support/backend/api-fixture.ts'
import { CONFIG, type MainServer, newMain } from '#support/backend/composed-main.ts'
import { clusterCredentials } from '#support/cluster-credentials.ts'
import { REGIONAL_NAMES } from '#support/crash/server-names.ts'
import { eventually } from '#support/eventually.ts'
import { type Behavior, StubRegion } from './stub-region.ts'

/** Long enough that a region, which registers only once, stays available for a whole test. */
const INTERVAL_SECONDS = 3600

export interface TestResponse {
  readonly status: number
  readonly headers: Headers
  readonly body: Readonly<Record<string, unknown>>
}

/**
 * A main server and the regions eu and us, plus any stub regions that a test adds. They talk over real sockets, but
 * share one virtual clock, so a request times out only if the test advances that clock.
 */
export class FaultyRegions {
  readonly main: MainServer
  readonly #cleanup = new AsyncDisposableStack()
  readonly #urls = new Map<string, string>()
  #stubCount = 0

  private constructor(config: Partial<MainConfig>) {
    const client = this.#cleanup.adopt(new UndiciRegionClient(), (opened) => opened.close())
    this.main = newMain(config, undefined, { client })
  }

  /** Main knows only the `registered` regions, but a stub can forward to the others. */
  static async start(
    config: Partial<MainConfig> = {},
    registered: readonly string[] = REGIONAL_NAMES,
  ): Promise<FaultyRegions> {
    const fleet = new FaultyRegions(config)
    const { store, appDeps } = fleet.main
    await fleet.#listen('main', fleet.main)
    // Every server runs a forwarded start itself, so a main server can stand in for a regional one.
    for (const region of REGIONAL_NAMES)
      await fleet.#listen(region, newMain({ region }, undefined, { store, runtime: appDeps.runtime }))
    for (const region of registered) await fleet.register({ region, url: fleet.urlOf(region) })
    return fleet
  }

  readonly urlOf = (server: string): string => this.#urls.get(server) ?? ''

  /**
   * Registers a stub under a unique name that ranks after eu, so it receives only starts that prefer it or
   * that eu fails.
   */
  async stub(
    behavior: Behavior,
    region = `faulty-${++this.#stubCount}`,
    instance = 'i0',
  ): Promise<StubRegion> {
    const stub = this.#cleanup.adopt(new StubRegion(region, behavior), (opened) => opened.close())
    await stub.listen()
    await this.register(stub, instance)
    return stub
  }

  /** Registers as an operator, because metrics omit the names of unauthenticated regions. */
  async register({ region, url }: Pick<StubRegion, 'region' | 'url'>, instance = 'i0'): Promise<void> {
    const body = { region, base_url: url, instance, interval_seconds: INTERVAL_SECONDS }
    const headers = bearer(clusterCredentials().issue('operator', 'tests'))
    expect(await this.post('main', '/api/regions/register', body, headers)).toMatchObject({ status: 200 })
  }

  start(body: object, headers: Record<string, string> = {}): Promise<TestResponse> {
    return this.post('main', '/game/start', body, headers)
  }

  /** Sends a start that prefers the stub, and lets main's attempt time out once the stub has done its part. */
  async startAndTimeOut(stub: StubRegion, userId: string, headers?: Record<string, string>) {
    const received = stub.requests.length
    const response = this.start({ user_id: userId, region: stub.region }, headers)
    await eventually('the stub has the start', () => stub.requests.length > received)
    await stub.idle()
    await this.main.advance(CONFIG.requestTimeoutMs / 2)
    return response
  }

  post(server: string, path: string, body: object, headers: Record<string, string> = {}) {
    const init = { method: 'POST', headers: { ...JSON_HEADERS, ...headers }, body: JSON.stringify(body) }
    return this.#fetch(server, path, init)
  }

  async sessionsOf(userId: string): Promise<Readonly<Record<string, unknown>>[]> {
    const { body } = await this.#fetch('main', `/game/sessions?user_id=${userId}&limit=200`, {})
    return body['sessions'] as Record<string, unknown>[]
  }

  metric(name: string, labels: Readonly<Record<string, string>>): Promise<number> {
    return readMetric(this.urlOf('main'), name, labels)
  }

  close(): Promise<void> {
    return this.#cleanup.disposeAsync()
  }

  async #listen(name: string, { app }: MainServer): Promise<void> {
    const server = await listen(app, { host: '127.0.0.1', port: 0, log: silentLogger })
    this.#cleanup.defer(() => server.close(0))
    this.#urls.set(name, `http://127.0.0.1:${server.port}`)
  }

  async #fetch(server: string, path: string, init: RequestInit): Promise<TestResponse> {
    const response = await fetch(this.urlOf(server) + path, init)
    const body = (await response.json()) as Record<string, unknown>
    return { status: response.status, headers: response.headers, body }
  }
}

/** Returns the value of the metric with this name and these labels. */
export async function readMetric(url: string, name: string, labels: Readonly<Record<string, string>>) {
  const text = await (await fetch(`${url}/metrics`)).text()
  const lines = text.split('\n').filter((line) => line.startsWith(`${name}{`))
  const found = lines.find((line) =>
    Object.entries(labels).every(([label, value]) => line.includes(`${label}="${value}"`)),
  )
  return found === undefined ? 0 : Number(found.slice(found.lastIndexOf(' ')))
}
