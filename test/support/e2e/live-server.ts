import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { WebSocket } from 'ws'
import { waitForRegions } from '../cluster.ts'
import { eventually } from '../eventually.ts'
import { freePorts } from '../ports.ts'
import { pidOf, runGamemesh } from './gamemesh-process.ts'

/** Main, eu and us, under the supervisor of `npm start`, which also provides the demo. */
export interface LocalCluster {
  /** The main server's port. `eu` and `us` use the following ports. */
  readonly port: number
  readonly url: string
  /** The working directory of its servers. */
  readonly folder: string
  /** Kills the region's server and keeps it down. */
  kill(region: string): void
  /** Freezes the server's process, and returns a function that resumes it. */
  freeze(region: string): () => void
  close(): Promise<void>
}

export async function startCluster(environment: Record<string, string> = {}): Promise<LocalCluster> {
  const folder = mkdtempSync(join(tmpdir(), 'gamemesh-live-'))
  const port = await freePorts(3)
  const servers = runGamemesh(['up', '--port', String(port)], { folder, environment })
  const url = `http://127.0.0.1:${port}`
  await eventually('the servers run', () => servers.written().stdout.includes('Ctrl-C'))
  await waitForRegions(url, ['eu', 'us'])
  const mark = (region: string) => join(folder, 'data', `${region}.down`)
  return {
    port,
    url,
    folder,
    kill: (region) => writeFileSync(mark(region), ''),
    freeze(region) {
      const pid = pidOf(servers.pid, region)
      process.kill(pid, 'SIGSTOP')
      return () => void process.kill(pid, 'SIGCONT')
    },
    async close() {
      servers.signal('SIGTERM')
      await servers.finished
      rmSync(folder, { recursive: true })
    },
  }
}

export async function startSession(url: string, userId: string, headers: Record<string, string> = {}) {
  const response = await fetch(`${url}/game/start`, {
    method: 'POST',
    headers: { 'content-type': 'application/json', ...headers },
    body: JSON.stringify({ user_id: userId }),
  })
  const { session_id: id } = (await response.json()) as { session_id: string }
  return id
}

/** A live feed client that records what it receives. */
export class FeedClient {
  readonly socket: WebSocket
  readonly messages: Record<string, unknown>[] = []
  /** Resolves with the close code and reason, or with the HTTP status of a rejected handshake. */
  readonly ended: Promise<string>

  constructor(
    url: string,
    sessionId: string,
    options: { query?: string; headers?: Record<string, string> } = {},
  ) {
    const target = `${url.replace('http', 'ws')}/game/sessions/${sessionId}/live${options.query ?? ''}`
    this.socket = new WebSocket(target, { headers: options.headers ?? {} })
    this.socket.on('message', (data: Buffer) => this.messages.push(JSON.parse(data.toString())))
    this.ended = new Promise((resolve) => {
      this.socket.on('close', (code, reason) => resolve(`${code} ${reason.toString()}`))
      this.socket.on('unexpected-response', (_request, response) => resolve(`HTTP ${response.statusCode}`))
      this.socket.on('error', () => {})
    })
  }

  sendJson(message: object): void {
    this.socket.send(JSON.stringify(message))
  }

  next(type: string, wanted: (message: Record<string, unknown>) => boolean = () => true) {
    return eventually(`a message "${type}"`, () =>
      this.messages.find((message) => message['type'] === type && wanted(message)),
    )
  }
}
