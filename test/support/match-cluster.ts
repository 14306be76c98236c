import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { eventually, type Finished, runGamemesh, type Running } from '../e2e/gamemesh-process.ts'
import { freePorts } from './ports.ts'

type Env = Readonly<Record<string, string>>

export const DUEL_QUEUES = { duel: { teams: 2, team_size: 1, timeout_seconds: 3_600 } }

export const SECRET_RULES = join(import.meta.dirname, 'secret-rules.ts')

export interface ServerProcess {
  readonly url: string
  /** Sends SIGKILL and waits for the process to exit. */
  kill(): Promise<void>
}

/** Writes a queue file to the folder, and returns the value for MATCH_QUEUES. */
export function writeQueueFile(folder: string, queues: object = DUEL_QUEUES, name = 'queues'): string {
  const path = join(folder, `${name}.json`)
  writeFileSync(path, JSON.stringify(queues))
  return path
}

/** Server processes that share one store. The store is embedded unless `env` selects another. */
export class MatchCluster implements AsyncDisposable {
  readonly #folder = mkdtempSync(join(tmpdir(), 'gamemesh-matches-'))
  readonly #env: Env
  readonly #processes: Running[] = []

  constructor(env: Env = {}) {
    this.#env = { STORAGE: 'embedded', HOST: '127.0.0.1', LOG_LEVEL: 'warn', ...env }
  }

  /** Starts a main server, or a regional server if `env` has REGION and MAIN_SERVER_URL. Resolves when it is ready. */
  async addServer(env: Env = {}, queues: object = DUEL_QUEUES): Promise<ServerProcess> {
    const port = String(await freePorts(1))
    const url = `http://127.0.0.1:${port}`
    const server = runGamemesh(['serve'], {
      folder: this.#folder,
      environment: {
        ...this.#env,
        PORT: port,
        MATCH_QUEUES: writeQueueFile(this.#folder, queues, port),
        ...(env['REGION'] !== undefined && { IS_MAIN: 'false' }),
        ...env,
      },
    })
    this.#processes.push(server)
    let hasExited = false
    void server.finished.then(() => (hasExited = true))
    await eventually(
      `${url} is ready`,
      async () => hasExited || (await fetch(`${url}/ready`)).ok || undefined,
    )
    if (hasExited) throw new Error(`the server exited during startup: ${JSON.stringify(server.written())}`)
    return { url, kill: () => kill(server) }
  }

  /** Runs a command with the servers' store. */
  run(args: readonly string[]): Promise<Finished> {
    return runGamemesh(args, { folder: this.#folder, environment: this.#env }).finished
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#processes.map(kill))
    rmSync(this.#folder, { recursive: true })
  }
}

async function kill(server: Running): Promise<void> {
  server.signal('SIGKILL')
  await server.finished
}
