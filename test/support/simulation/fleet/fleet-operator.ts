import { between, type RandomStream } from '#src/base/rng.ts'
import { FleetClient } from './fleet-client.ts'
import { pick } from './fleet-plan.ts'
import type { FleetServer } from './fleet-server.ts'
import type { FleetWorld } from './fleet-world.ts'

const PAUSE_MS = 500
const TWICE_SHARE = 0.3
const DRAIN_PAUSE_MS = 3_000
const RELEASE_SHARE = 0.6
const LAST_TRIES = 20
const LATEST_EFFECT_MS = 10_000

/**
 * Simulates an operator who periodically drains regions and relocates all of a region's sessions. Some relocation
 * requests are sent twice to create a race.
 */
export class FleetOperator {
  readonly #world: FleetWorld
  readonly #servers: readonly FleetServer[]
  readonly #client: FleetClient
  readonly #random: RandomStream
  #isFinished = false
  /** The region that remains drained at the end of the run. */
  drained: string | undefined

  constructor(world: FleetWorld, servers: readonly FleetServer[]) {
    this.#world = world
    this.#servers = servers
    this.#client = new FleetClient(world, 'operator', 'operator', servers, 'operator')
    this.#random = world.random('operator')
  }

  begin(): void {
    this.#repeat(PAUSE_MS, () => this.#empty(this.#anyServer().region))
    this.#repeat(DRAIN_PAUSE_MS, () =>
      this.#drain(this.#anyServer().region, this.#random.next() >= RELEASE_SHARE),
    )
  }

  /**
   * Leaves one region drained and returns all other regions to service. The requests are delayed until earlier drain
   * requests can no longer take effect.
   */
  finish(): void {
    this.#isFinished = true
    this.drained = this.#anyServer().region
    this.#world.scheduler.after(LATEST_EFFECT_MS, () => void this.#drainLast())
  }

  async #drainLast(): Promise<void> {
    for (const region of new Set(this.#servers.map((server) => server.region)))
      for (let tries = 0; tries < LAST_TRIES; tries++)
        if (await this.#drain(region, region === this.drained)) break
  }

  #repeat(pauseMs: number, work: () => Promise<unknown>): void {
    this.#world.scheduler.after(between(this.#random, 0, 2 * pauseMs), () => {
      if (this.#isFinished) return
      void work()
      this.#repeat(pauseMs, work)
    })
  }

  /** Starts or ends the drain of a region. Only main servers handle these requests. */
  async #drain(region: string, isDrained: boolean): Promise<boolean> {
    const main = pick(
      this.#random,
      this.#servers.filter((server) => server.isMain && !server.isLost),
    )
    const { output } = await this.#client.request({ kind: 'drain', region, isDrained }, main)
    return output.kind === 'done'
  }

  async #empty(region: string): Promise<void> {
    const { output } = await this.#client.request({ kind: 'active list', region }, this.#anyServer())
    if (output.kind !== 'sessions') return
    for (const { sessionId } of output.sessions) {
      const requests = this.#random.next() < TWICE_SHARE ? 2 : 1
      for (let request = 0; request < requests; request++) {
        const relocation = { kind: 'relocate', sessionId, to: this.#anyServer().region } as const
        void this.#client.request(relocation, this.#anyServer())
      }
    }
  }

  #anyServer(): FleetServer {
    return pick(this.#random, this.#servers)
  }
}
