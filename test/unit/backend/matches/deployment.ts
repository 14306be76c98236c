import type { Queue } from '#src/backend/matchmaking/queue.ts'
import { openMeshNode } from '#src/backend/startup/mesh-node.ts'
import { silentLogger } from '#src/base/logger-port.ts'
import { seededStream } from '#src/base/rng.ts'
import { GOOD_LINKS, Links } from '#src/lab/simulator/world/links.ts'
import { Scheduler } from '#src/lab/simulator/world/scheduler.ts'
import { DatabaseHealth } from '#support/simulation/fleet/database/faults.ts'
import { type RegistryTable, SimServerRegistry } from '#support/simulation/fleet/database/sim-registry.ts'
import { MeshLinks } from '#support/simulation/fleet/mesh-links.ts'
import { SimClock } from '#support/simulation/world/sim-clock.ts'
import { serveInMemory } from '#support/simulation/world/sim-http.ts'
import { SimProcess, simRuntime } from '#support/simulation/world/sim-process.ts'
import { failOnDiscard } from '#support/discards.ts'
import { memoryMatchPorts, memoryMatchStore, testQueues } from '#support/memory-matches.ts'
import { newMain } from '#support/backend/composed-main.ts'

const RESPONSE_STEP_MS = 10

export type DeployedServer = Awaited<ReturnType<Deployment['start']>>

/**
 * Servers that are composed as in production, and that start and crash independently.
 * They share a store, on virtual time.
 */
export class Deployment {
  readonly #scheduler = new Scheduler()
  readonly #store = memoryMatchStore()
  readonly #registry: RegistryTable = new Map()
  readonly #mesh = new MeshLinks(
    this.#scheduler,
    new Links(seededStream(1, 'links'), GOOD_LINKS),
    seededStream(1, 'mesh links'),
  )
  #runs = 0

  advance(ms: number): Promise<void> {
    return this.#scheduler.runUntil(this.#scheduler.nowMs + ms)
  }

  async start(name: string, queue: Partial<Queue>) {
    const { server, crash } = await this.#prepare(name, queue)
    server.start()
    const http = serveInMemory(server.app)

    /** Sends a request such as `GET /health`. */
    const send = async (line: string, body?: object) => {
      const [method = '', target = ''] = line.split(' ')
      const headers = { host: 'localhost', 'content-type': 'application/json' }
      const response = await this.#wait(
        http.handle({ method, target, headers, body: body && JSON.stringify(body) }),
      )
      return { status: response.status, body: JSON.parse(response.body) }
    }

    return {
      crash,
      /** Shuts the server down, as SIGTERM does. */
      stop: () => this.#wait(server.stop()).then(crash),
      send,
      /** Starts a match between ann and her opponents, and returns its path. */
      async startMatch(opponents = ['bob']): Promise<string> {
        const { body } = await send('PUT /game/players/ann/ticket', { queue: queue.name, lobby: 'new' })
        for (const userId of opponents)
          await send(`PUT /game/players/${userId}/ticket`, { lobby: body.match.code })
        const match = `/game/matches/${body.match.match_id}`
        if (!queue.isAsync) await send(`POST ${match}/start`, { user_id: 'ann' })
        return match
      },
      move: (match: string, userId: string) =>
        send(`POST ${match}/moves`, { user_id: userId, state_version: 0, move: {} }),
    }
  }

  /** Runs a server that exits where it would begin to listen, as it does if its port is in use. */
  async failToListen(name: string, queue: Partial<Queue>): Promise<void> {
    const { crash } = await this.#prepare(name, queue)
    crash()
  }

  async #prepare(name: string, queue: Partial<Queue>) {
    const scheduler = this.#scheduler
    const generation = this.#runs++
    const simProcess = new SimProcess(name, scheduler, generation)
    const runtime = simRuntime({ scheduler, seed: 1, simProcess, clock: new SimClock(scheduler) })
    const address = `${name}:7946`

    const server = newMain({ instance: name }, undefined, {
      runtime,
      generation,
      matchmaking: memoryMatchPorts({ queues: testQueues(queue), store: this.#store }),
      registry: new SimServerRegistry({
        table: this.#registry,
        health: new DatabaseHealth(),
        dc: 'dc1',
        scheduler,
        simProcess,
      }),
      openMesh: (events) =>
        openMeshNode({
          addresses: { listen: address, advertise: address },
          httpPort: 8080,
          events,
          reportDiscard: failOnDiscard,
          log: silentLogger,
          overrides: this.#mesh.overrides(address, simProcess, runtime),
        }),
    })
    await this.#wait(server.prepare())
    return { server, crash: () => simProcess.kill() }
  }

  /** Lets time pass until the work is done. */
  async #wait<T>(work: Promise<T>): Promise<T> {
    const pending = Symbol()
    do await this.advance(RESPONSE_STEP_MS)
    while ((await Promise.race([work, Promise.resolve(pending)])) === pending)
    return work
  }
}
