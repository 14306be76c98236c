import { randomBytes, randomUUID } from 'node:crypto'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect } from '@jest/globals'
import { waitForRegions } from '#support/cluster.ts'
import { eventually } from '#support/eventually.ts'
import { writeQueueFile } from '#support/queues.ts'
import { type Env, ServerProcess } from '#support/server-process.ts'
import { type Build, run } from './builds.ts'

export const REGIONS = ['eu', 'us'] as const
/** The order of docs/operate/upgrading.md. */
export const ORDER = [...REGIONS, 'main'] as const

type Name = (typeof ORDER)[number]

interface Process {
  readonly name: Name
  readonly build: Build
  readonly server: ServerProcess
}

/** The latency limits are wide, because a busy machine distorts the measurements. */
const QUEUE = {
  teams: 2,
  team_size: 1,
  latency_ms: [60_000, 60_000],
  timeout_seconds: 60,
  rules: join(import.meta.dirname, 'rules.ts'),
}

const QUEUES = {
  // The third seat stays free, so that the servers also exchange backfill offers.
  live: { ...QUEUE, teams: 3, min_players: 2, widen_seconds: 0, backfill: true },
  async: { ...QUEUE, async: true },
}

/** Sends a GET request, or a POST request if there is a body. */
export async function request(url: string, token: string, body?: object) {
  const response = await fetch(url, {
    headers: { authorization: `Bearer ${token}`, 'content-type': 'application/json' },
    ...(body && { method: 'POST', body: JSON.stringify(body) }),
  })
  return { status: response.status, body: await response.json() }
}

/** A protected cluster of main, eu and us, in which each server can run another build. */
export class Servers implements AsyncDisposable {
  readonly #folder = mkdtempSync(join(tmpdir(), 'gamemesh-upgrade-'))
  readonly #env: Env
  readonly #firstPort: number
  /** Every process that has run, oldest first. */
  readonly #processes: Process[] = []
  #operatorToken = ''

  /** The servers use three consecutive ports. */
  constructor(store: Env, firstPort: number) {
    this.#firstPort = firstPort
    this.#env = {
      ...store,
      HOST: '127.0.0.1',
      PLAYER_KEY: randomBytes(32).toString('hex'),
      GUESTS: 'true',
      MATCH_QUEUES: writeQueueFile(this.#folder, QUEUES),
      // With this policy, a client that names no region starts its session through the main server.
      PLACEMENT_POLICY: 'round-robin',
      REGISTER_INTERVAL_SECONDS: '5',
      REQUEST_TIMEOUT_SECONDS: '20',
    }
  }

  get urls(): string[] {
    return ORDER.map((name) => this.#urlOf(name))
  }

  async start(build: Build): Promise<void> {
    await this.#start('main', build)
    await Promise.all(REGIONS.map((name) => this.#start(name, build)))

    const options = { cwd: this.#folder, env: this.#env }
    const { stdout } = await run(process.execPath, [build.command, 'token', 'tests'], options)
    this.#operatorToken = stdout.trim()
  }

  /** Stops a server with SIGTERM, and starts this build at the same address. */
  async replace(name: Name, build: Build): Promise<void> {
    await this.#expectNoDiscards(name)
    expect(await this.#current(name)?.server.stop()).toBe(0)
    await this.#start(name, build)
  }

  /** Waits for what an operator checks before replacing the next server. */
  async waitUntilHealthy(): Promise<void> {
    const expected = ORDER.map((name) => `${name} ${this.#current(name)?.build.version}`).sort()
    for (const url of this.urls) {
      await eventually(`${url} lists every server with its version`, async () => {
        const { body } = await request(`${url}/api/servers`, this.#operatorToken)
        const { servers } = body as { servers: { status: string; region: string; version: string }[] }
        const alive = servers.filter(({ status }) => status === 'alive')
        expect(alive.map(({ region, version }) => `${region} ${version}`).sort()).toEqual(expected)
        return true
      })
      await waitForRegions(url, REGIONS)
    }

    // A client would hide this failure, because it also accepts another region or an existing session.
    for (const region of REGIONS)
      await eventually(`main forwards a start to ${region}`, async () => {
        const body = { user_id: randomUUID(), region }
        const response = await request(`${this.#urlOf('main')}/game/start`, this.#operatorToken, body)
        expect(response).toMatchObject({ status: 201, body })
        return true
      })
  }

  async expectNoDiscards(): Promise<void> {
    for (const name of ORDER) await this.#expectNoDiscards(name)
  }

  /** Returns the lines at these levels from the logs of all processes so far. */
  logged(...levels: string[]): string[] {
    return this.#processes.flatMap(({ name, build, server }) =>
      server
        .log()
        .split('\n')
        .filter((line) => levels.some((level) => line.includes(`"level":"${level}"`)))
        .map((line) => `${name} on ${build.name}: ${line}`),
    )
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#processes.map(({ server }) => server.kill()))
    rmSync(this.#folder, { recursive: true })
  }

  async #expectNoDiscards(name: Name): Promise<void> {
    const metrics = await (await fetch(`${this.#urlOf(name)}/metrics`)).text()
    expect(metrics).toContain('# TYPE gamemesh_discarded_total counter')

    const discards = metrics.match(/^gamemesh_discarded_total\S* [1-9].*/gm) ?? []
    expect(discards.map((line) => `${name}: ${line}`)).toEqual([])
  }

  async #start(name: Name, build: Build): Promise<void> {
    const url = this.#urlOf(name)
    const regional = { MAIN_SERVER_URL: this.#urlOf('main'), PUBLIC_URL: url, PLAYER_URL: url }
    const server = new ServerProcess({
      name: `${name}-${this.#processes.length}`,
      folder: this.#folder,
      args: [build.command, 'serve'],
      env: { ...this.#env, REGION: name, PORT: new URL(url).port, ...(name !== 'main' && regional) },
    })
    this.#processes.push({ name, build, server })
    await server.waitUntilReady()
  }

  #current(name: Name): Process | undefined {
    return this.#processes.findLast((process) => process.name === name)
  }

  #urlOf(name: Name): string {
    return `http://127.0.0.1:${this.#firstPort + ORDER.indexOf(name)}`
  }
}
