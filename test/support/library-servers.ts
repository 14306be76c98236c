import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createServer, loadConfig, type Server, type ServerOptions } from '../../src/backend/index.ts'
import { freePorts } from './ports.ts'

type Variables = Readonly<Record<string, string>>

/** Servers that run in the test's own process through the public API, and share one store. */
export class LibraryServers {
  /** The default data folder. It is removed on `close`. */
  readonly dataDir = mkdtempSync(join(tmpdir(), 'gamemesh-library-'))
  readonly #servers: Server[] = []

  async create(options: ServerOptions, variables: Variables = {}): Promise<Server> {
    const config = loadConfig({
      HOST: '127.0.0.1',
      PORT: String(await freePorts(1)),
      ...(variables['STORAGE'] === undefined && { STORAGE: 'embedded', DATA_DIR: this.dataDir }),
      LOG_LEVEL: 'error',
      REQUEST_TIMEOUT_SECONDS: '60',
      ...variables,
    })
    const server = await createServer(config, options)
    this.#servers.push(server)
    return server
  }

  /** Returns the server's URL. */
  async listen(options: ServerOptions, variables?: Variables): Promise<string> {
    const { port } = await (await this.create(options, variables)).listen()
    return `http://127.0.0.1:${port}`
  }

  async close(): Promise<void> {
    for (const server of this.#servers.toReversed()) await server.close()
    rmSync(this.dataDir, { recursive: true })
  }
}

/** An error as `http-errors` creates it. */
export function httpError(status: number, message: string, headers?: Variables): Error {
  return Object.assign(new Error(message), { status, headers, expose: true })
}
