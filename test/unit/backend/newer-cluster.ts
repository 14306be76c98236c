import assert from 'node:assert/strict'
import { isObject, tryParseJson } from '#src/base/exact-json.ts'
import { seededStream } from '#src/base/rng.ts'
import type { ServerConfig } from '#src/backend/config/server-config.ts'
import type { MatchStore } from '#src/backend/matches/ports.ts'
import type { Mesh } from '#src/backend/regions/discovery/mesh-port.ts'
import {
  parseRegistryRows,
  type RegistryRow,
  type ServerRegistry,
  toLastRenewalRow,
  toLeaseRow,
} from '#src/backend/regions/discovery/server-registry.ts'
import type { RegionClient } from '#src/backend/regions/ports.ts'
import { openMeshNode } from '#src/backend/startup/mesh-node.ts'
import { GOOD_LINKS, Links } from '#src/lab/simulator/world/links.ts'
import { Scheduler } from '#src/lab/simulator/world/scheduler.ts'
import { createNode, type NodeEnvironment } from '#src/mesh/sdk/create-node.ts'
import { decodeFrame, encodeFrame } from '#src/mesh/wire/frame.ts'
import type { Entry, Message } from '#src/mesh/wire/messages.ts'
import type { SocketListener } from '#src/platform/http/sockets.ts'
import { MeshLinks } from '#support/simulation/fleet/mesh-links.ts'
import { SimClock } from '#support/simulation/world/sim-clock.ts'
import { serveInMemory, type SimHttpServer } from '#support/simulation/world/sim-http.ts'
import { SimProcess, simRuntime } from '#support/simulation/world/sim-process.ts'
import { clusterCredentials } from '#support/cluster-credentials.ts'
import { directRules } from '#support/direct-rules.ts'
import { memoryMatchPorts, memoryMatchStore, testQueues } from '#support/memory-matches.ts'
import { memoryPlayers } from '#support/memory-players.ts'
import { memorySessionStore } from '#support/memory-session-store.ts'
import * as secretRules from '#support/secret-rules.ts'
import { JSON_HEADERS, type LogLine, recordingLog, upgrade } from '#support/backend/api-fixture.ts'
import { CONFIG, newMain } from '#support/backend/composed-main.ts'
import { withValidHeader } from '#support/mesh-wire/frame-builders.ts'

export const UNKNOWN_FIELD = 'added_later'
/** The keys of these objects are data, so a later version cannot add a field to them. */
const MAPS = new Set(['latenciesMs', 'failoverPausedMs', 'queueDigests', 'views response'])

const QUEUES = testQueues(
  { rules: directRules(secretRules), backfill: true, hasChat: true },
  { name: 'letters', rules: directRules(secretRules), isAsync: true },
)
const OPERATOR = { authorization: `Bearer ${clusterCredentials().issue('operator', 'olga')}` }

/** Adds a field to every object, and an item to every tuple. In these messages, an array in an array is a tuple. */
function extend(value: unknown, name: string, isInArray = false): unknown {
  if (Array.isArray(value)) {
    const items = value.map((item) => extend(item, name, true))
    return isInArray ? [...items, UNKNOWN_FIELD] : items
  }
  if (!isObject(value) || MAPS.has(name)) return value

  const fields = Object.entries(value).map(([key, field]) => [
    key,
    // A node's metadata holds the descriptor as a string.
    name === 'metadata' && typeof field === 'string' ? extendJson(field, key) : extend(field, key),
  ])
  return { ...Object.fromEntries(fields), [UNKNOWN_FIELD]: 'yes' }
}

function extendJson(json: string, name: string): string {
  const value = tryParseJson(json)
  return value === undefined ? json : JSON.stringify(extend(value, name))
}

/**
 * The servers main, eu and us, in virtual time. Every mesh frame, HTTP message and lease is extended on its way, so
 * each server sees the others as if they ran a later version.
 */
export class NewerCluster {
  /** The original JSON of every message, by kind. */
  readonly sent = new Map<string, string[]>()
  readonly discards: string[] = []
  readonly lines: LogLine[] = []
  readonly meshes = new Map<string, Mesh>()
  readonly registryRows = new Map<string, RegistryRow>()
  readonly matches = memoryMatchStore()
  matchReads = 0
  matchWriteMs = 0
  readonly #scheduler = new Scheduler()
  readonly #links = new MeshLinks(
    this.#scheduler,
    new Links(seededStream(1, 'links'), GOOD_LINKS),
    seededStream(1, 'mesh'),
  )
  readonly #runtime = this.#newProcess('store').runtime
  readonly #sessions = memorySessionStore(this.#runtime)
  readonly #players = memoryPlayers(this.#runtime)
  readonly #apps = new Map<string, ReturnType<typeof newMain>['app']>()
  readonly #queryNames = new Map<string, string>()

  static async start(): Promise<NewerCluster> {
    const cluster = new NewerCluster()
    const common = { ...CONFIG, location: { latitude: 52, longitude: 13 }, registerIntervalMs: 2_000 }
    cluster.#startServer(common)
    for (const region of ['eu', 'us'])
      cluster.#startServer({ ...common, role: 'regional', region, mainServerUrl: 'http://main:8080' })
    await cluster.advance(12_000)
    return cluster
  }

  advance(ms: number): Promise<void> {
    return this.#scheduler.runUntil(this.#scheduler.nowMs + ms)
  }

  /** Sends an operator's request, such as `GET /health`, and advances time until it succeeds. */
  async request(server: string, line: string, body?: object) {
    const [method = '', target = ''] = line.split(' ')
    const headers = { ...JSON_HEADERS, ...OPERATOR }
    const response = await this.settle(
      this.#http(server).handle({ method, target, headers, body: JSON.stringify(body) }),
    )
    assert(response.status < 300, `${line}: ${response.body}`)
    return { status: response.status, body: JSON.parse(response.body || 'null') }
  }

  /** Opens a socket. `received` returns the messages since its last call. */
  async connect(server: string, path: string) {
    const { accept } = await this.settle(upgrade(this.#apps.get(server) ?? assert.fail(), path, OPERATOR))
    assert(accept, `the handshake for ${path} was rejected`)

    const messages: string[] = []
    const listener: SocketListener = accept({
      isOpen: true,
      unsentBytes: 0,
      send: (text) => void messages.push(text),
      close: () => {},
      terminate: () => {},
      ping: () => listener.pong(),
    })
    return {
      say: (message: object) => this.settle(Promise.resolve(listener.message(JSON.stringify(message)))),
      received: () => messages.splice(0).map((text) => JSON.parse(text)),
    }
  }

  /** Adds a bare mesh node, which can send what no server of this version would. */
  async joinPeer() {
    const { simProcess, runtime } = this.#newProcess('peer')
    const options = { name: 'peer', cluster: 'gamemesh-servers', preset: 'lan' } as const
    const peer = await createNode(options, this.#links.overrides('peer:7946', simProcess, runtime))
    await this.settle(peer.join(['main:7946']))
    await this.advance(1_000)
    return peer
  }

  async settle<T>(work: Promise<T>): Promise<T> {
    const state = { isPending: true }
    const settled = work.finally(() => (state.isPending = false))
    await this.advance(0)
    for (let ms = 0; state.isPending; ms += 5) {
      assert(ms < 10_000, 'the call has not finished')
      await this.advance(5)
    }
    return settled
  }

  #startServer(config: ServerConfig): void {
    const name = config.region
    const { simProcess, runtime } = this.#newProcess(name)
    const address = `${name}:7946`
    const log = recordingLog(this.lines)
    const reportDiscard = (kind: string) => void this.discards.push(`${name}: ${kind}`)

    const server = newMain({}, undefined, {
      config: { ...config, allowedHosts: [name], publicUrl: `http://${name}:8080` },
      runtime,
      log,
      reportDiscard,
      store: this.#sessions,
      storeInfo: { kind: 'memory', nodes: () => ({ up: 1, total: 1 }) },
      players: this.#players,
      matchmaking: memoryMatchPorts({ queues: QUEUES, store: this.#matchStore(), onTask: () => 'done' }),
      client: this.#client(),
      registry: this.#registry(),
      openMesh: async (events) => {
        const addresses = { listen: address, advertise: address }
        const overrides = this.#extendFrames(this.#links.overrides(address, simProcess, runtime))
        const mesh = await openMeshNode({ addresses, httpPort: 8080, events, reportDiscard, log, overrides })
        this.meshes.set(name, mesh)
        return mesh
      },
    })
    this.#apps.set(name, server.app)
    server.start()
  }

  #newProcess(name: string) {
    const scheduler = this.#scheduler
    const simProcess = new SimProcess(name, scheduler)
    return {
      simProcess,
      runtime: simRuntime({ scheduler, seed: 1, simProcess, clock: new SimClock(scheduler) }),
    }
  }

  #http(server: string): SimHttpServer {
    return serveInMemory(this.#apps.get(server) ?? assert.fail(`${server} has not started`))
  }

  #extendLines(kind: string, text: string): string {
    this.sent.set(kind, [...(this.sent.get(kind) ?? []), text])
    const lines = text.split('\n').map((line) => extendJson(line, kind))
    return lines.join('\n')
  }

  #matchStore(): MatchStore {
    return {
      ...this.matches,
      read: (...args) => {
        if (args[0] === 'matches') this.matchReads += 1
        return this.matches.read(...args)
      },
      compareAndSet: async (...args) => {
        if (this.matchWriteMs > 0) await this.#runtime.sleep(this.matchWriteMs)
        return this.matches.compareAndSet(...args)
      },
    }
  }

  #client(): RegionClient {
    return {
      send: async ({ method, url, headers, body = '' }) => {
        const { hostname, pathname } = new URL(url)
        const response = await this.#http(hostname).handle({
          method,
          target: pathname,
          headers: { ...headers, host: hostname, 'gamemesh-added-later': 'yes' },
          body: this.#extendLines(pathname, body),
        })
        return { ...response, body: this.#extendLines(`${pathname} response`, response.body) }
      },
      close: async () => {},
    }
  }

  #registry(): ServerRegistry {
    const rows = this.registryRows
    return {
      renewLease: async (lease) => {
        for (const row of [toLeaseRow(lease), toLastRenewalRow(lease)])
          if (row) rows.set(row.name, { ...row, entry: this.#extendLines('lease', row.entry) })
      },
      read: async () => parseRegistryRows([...rows.values()]),
      put: async (row) => void rows.set(row.name, row),
    }
  }

  #extendFrames(environment: NodeEnvironment): NodeEnvironment {
    const transport = environment.transport ?? assert.fail()
    const send: typeof transport.send = (to, frame, priority) => {
      const decoded = decodeFrame(frame)
      assert(decoded.ok)
      const extended = encodeFrame(this.#extendMessage(decoded.message), decoded.version)
      return transport.send(
        to,
        withValidHeader(Uint8Array.from(Buffer.concat([extended, Buffer.of(7)]))),
        priority,
      )
    }
    return { ...environment, transport: { ...transport, send } }
  }

  #extendMessage(message: Message): Message {
    const extendBytes = <T extends { bytes: Uint8Array }>(kind: string, payload: T): T => ({
      ...payload,
      bytes: Buffer.from(this.#extendLines(kind, Buffer.from(payload.bytes).toString())),
    })
    const extendEntry = (entry: Entry) => extendBytes(entry.kind === 'event' ? entry.key : 'metadata', entry)

    switch (message.type) {
      case 'request':
        this.#queryNames.set(message.id, message.name)
        return extendBytes(message.name, message)
      case 'reply':
        return extendBytes(`${this.#queryNames.get(message.id)} response`, message)
      case 'limited-event':
        return extendBytes(message.name, message)
      case 'delta':
      case 'rumor':
        return {
          ...message,
          pieces: message.pieces.map((piece) => ({ ...piece, entries: piece.entries.map(extendEntry) })),
        }
      default:
        return message
    }
  }
}
