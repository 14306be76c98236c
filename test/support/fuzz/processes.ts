import assert from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Agent } from 'undici'
import { type Running, runGamemesh } from '../e2e/gamemesh-process.ts'
import { eventually } from '../eventually.ts'
import type { Servers } from './harness.ts'
import { ENGINE_ERROR, type Response } from './properties.ts'

/** Sends a request such as `GET /health`. */
export type Send = (
  request: string,
  body?: string | Uint8Array,
  headers?: Readonly<Record<string, string>>,
) => Promise<Response>

/** A contained exception is logged as an error: in JSON by servers, and as plain text by `node` and `sim serve`. */
const LOGGED_BUG = new RegExp(`"level":"(error|fatal)"|^(?!\\{).*(failed|error)|${ENGINE_ERROR.source}`, 'im')

/** Real server processes on loopback ports. */
export class Processes implements Servers {
  readonly folder = mkdtempSync(join(tmpdir(), 'gamemesh-fuzz-'))
  readonly #agent = new Agent()
  readonly #running: { process: Running; checked: { stdout: number; stderr: number } }[] = []
  readonly #checkFolder: (folder: string) => Promise<void>
  #exited = false

  /** `checkFolder` runs after the servers have stopped. */
  constructor(checkFolder = async (_folder: string) => {}) {
    this.#checkFolder = checkFolder
  }

  /** Resolves when the server responds on `port`. Every request carries `headers`. */
  async start(port: number, args: readonly string[], environment = {}, headers = {}): Promise<Send> {
    const process = runGamemesh(args, { folder: this.folder, environment })
    this.#running.push({ process, checked: { stdout: 0, stderr: 0 } })
    void process.finished.then(() => (this.#exited = true))
    const send: Send = async (request, body, more) => {
      const [method = '', path = ''] = request.split(' ')
      const response = await this.#agent.request({
        origin: `http://127.0.0.1:${port}`,
        method,
        path,
        body: body ?? null,
        headers: Object.entries({ 'content-type': 'application/json', ...headers, ...more }).flat(),
      })
      return { status: response.statusCode, headers: response.headers, body: await response.body.text() }
    }
    await eventually(`${args.join(' ')} listens`, () => send('GET /'))
    return send
  }

  check(): void {
    const output = this.#checkOutput()
    assert(!this.#exited, `a server exited:\n${output}`)
  }

  async stop(): Promise<void> {
    await this.#agent.destroy()
    for (const { process } of this.#running) process.signal('SIGTERM')
    const finished = await Promise.all(this.#running.map(({ process }) => process.finished))
    await this.#checkFolder(this.folder).finally(() => rmSync(this.folder, { recursive: true }))
    const output = this.#checkOutput()
    for (const { status } of finished) assert.equal(status, 0, `a server exited with ${status}:\n${output}`)
  }

  /** Logs are buffered, so the input that caused a line may be one of the previous few. */
  #checkOutput(): string {
    let output = ''
    for (const { process, checked } of this.#running) {
      for (const stream of ['stdout', 'stderr'] as const) {
        const text = process.written()[stream]
        const end = text.lastIndexOf('\n') + 1
        output += text.slice(checked[stream], end)
        checked[stream] = end
      }
    }
    assert(!LOGGED_BUG.test(output), `a server logged a bug:\n${output}`)
    return output
  }
}
