// A stand-in for Agones.
// It follows pkg/allocation/go/allocation.swagger.json and the SDK's REST reference in the Agones repository.
import { once } from 'node:events'
import { copyFileSync, readFileSync } from 'node:fs'
import type { Server } from 'node:http'
import { createServer } from 'node:https'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import express from 'express'
import { z } from 'zod'
import { ROOT } from '#support/project-files.ts'

const SERVER_CERT = join(ROOT, 'test/deep/cassandra/tls/cert.pem')
const SERVER_KEY = join(ROOT, 'test/deep/cassandra/tls/key.pem')
const CLIENT_CERTIFICATES = join(ROOT, 'test/support/certificates')

const metadataKey = z.string().regex(/^([a-z\d.-]{1,253}\/)?[a-z\d]([\w.-]{0,61}[a-z\d])?$/i)
const labels = z.record(metadataKey, z.string().regex(/^([a-z\d]([\w.-]{0,61}[a-z\d])?)?$/i))
const allocationRequest = z.strictObject({
  namespace: z.string(),
  gameServerSelectors: z.array(z.strictObject({ matchLabels: labels })),
  metadata: z.strictObject({ labels, annotations: z.record(metadataKey, z.string()) }),
})

export interface GameServer {
  readonly name: string
  readonly port: number
  readonly sidecarPort: number
  readonly labels: Record<string, string>
  readonly annotations: Record<string, string>
  state: 'Scheduled' | 'Ready' | 'Allocated' | 'Shutdown'
  /** While true, the sidecar has not yet learned of the allocation. */
  isSidecarStale: boolean
}

export class AgonesStandIn implements Disposable {
  /** If set, every allocation fails with this status. */
  failure: number | undefined
  readonly #gameServers: GameServer[] = []
  readonly #listeners: Server[] = []

  /** Starts the allocation service, writes a client's certificates to the folder, and returns the service's URL. */
  async start(tlsFolder: string): Promise<string> {
    copyFileSync(join(CLIENT_CERTIFICATES, 'one.pem'), join(tlsFolder, 'tls.crt'))
    copyFileSync(join(CLIENT_CERTIFICATES, 'one-key.pem'), join(tlsFolder, 'tls.key'))
    copyFileSync(SERVER_CERT, join(tlsFolder, 'ca.crt'))
    const app = express().post('/gameserverallocation', express.json(), (req, res) => {
      const [status, body] = this.#allocate(req.body)
      res.status(status).json(body)
    })
    const ca = readFileSync(join(CLIENT_CERTIFICATES, 'authority.pem'))
    const tls = { cert: readFileSync(SERVER_CERT), key: readFileSync(SERVER_KEY), ca, requestCert: true }
    return `https://127.0.0.1:${await this.#listen(createServer(tls, app).listen(0, '127.0.0.1'))}`
  }

  /** Adds a GameServer to a Fleet in the default namespace, and starts its sidecar. */
  async addGameServer(fleet: string, port: number): Promise<GameServer> {
    const app = express()
    const sidecarPort = await this.#listen(app.listen(0, '127.0.0.1'))
    const server: GameServer = {
      name: `${fleet}-${port}`,
      port,
      sidecarPort,
      labels: { 'agones.dev/fleet': fleet },
      annotations: {},
      state: 'Scheduled',
      isSidecarStale: false,
    }
    this.#gameServers.push(server)
    app.post('/health', (_req, res) => void res.json({}))
    for (const state of ['Ready', 'Shutdown'] as const)
      app.post(`/${state.toLowerCase()}`, (_req, res) => {
        server.state = state
        res.json({})
      })
    app.get('/gameserver', (_req, res) => {
      const { name, state, annotations, isSidecarStale } = server
      res.json({
        object_meta: { name, annotations: isSidecarStale ? {} : annotations },
        status: { state: isSidecarStale ? 'Ready' : state, ...addressOf(server) },
      })
    })
    return server
  }

  [Symbol.dispose](): void {
    for (const listener of this.#listeners) listener.close().closeAllConnections()
  }

  /** Errors have a gRPC status code and a message. */
  #allocate(body: unknown): [status: number, body: object] {
    const { data, error } = allocationRequest.safeParse(body)
    if (error) return [400, { code: 3, message: error.message }]
    if (this.failure) return [this.failure, { code: 2, message: 'unknown issue' }]
    const ready = this.#gameServers.filter(({ state }) => state === 'Ready' && data.namespace === 'default')
    const [server] = data.gameServerSelectors.flatMap(({ matchLabels }) =>
      ready.filter((one) => Object.entries(matchLabels).every(([key, value]) => one.labels[key] === value)),
    )
    if (!server) return [429, { code: 8, message: 'there is no available GameServer to allocate' }]
    server.state = 'Allocated'
    Object.assign(server.labels, data.metadata.labels)
    Object.assign(server.annotations, data.metadata.annotations)
    return [200, { gameServerName: server.name, nodeName: 'node-1', ...addressOf(server) }]
  }

  async #listen(listener: Server): Promise<number> {
    this.#listeners.push(listener)
    await once(listener, 'listening')
    return (listener.address() as AddressInfo).port
  }
}

function addressOf({ port }: GameServer) {
  return { address: '127.0.0.1', ports: [{ name: 'default', port }] }
}
