import { expect } from '@jest/globals'
import { tmpdir } from 'node:os'
import { setImmediate } from 'node:timers/promises'
import { errorMessage } from '#src/base/errors.ts'
import { readFinalState } from '#support/crash/final-state.ts'
import { checkHistory } from '#support/crash/checker.ts'
import { Client } from '#support/crash/client.ts'
import { type Running, runGamemesh } from '#support/e2e/gamemesh-process.ts'
import { eventually } from '#support/eventually.ts'

/** The first lines show what broke, and the last lines show the state in which the server remained. */
const OUTPUT_EXCERPT_LENGTH = 6_000

/** One server on a data folder, with clients that record every response. */
export class RecordedServer {
  readonly dataDir: string
  readonly client: Client
  readonly #port: number
  #running: Running | undefined
  #users = 0

  constructor(dataDir: string, port: number) {
    this.dataDir = dataDir
    this.#port = port
    this.client = new Client(() => this.url)
  }

  get url(): string {
    return `http://127.0.0.1:${this.#port}`
  }

  get pid(): number {
    return this.#running?.pid ?? 0
  }

  launch(): Running {
    const environment = { STORAGE: 'embedded', DATA_DIR: this.dataDir, HOST: '127.0.0.1', LOG_LEVEL: 'error' }
    this.#running = runGamemesh(['serve'], {
      folder: tmpdir(),
      environment: { ...environment, PORT: String(this.#port) },
    })
    return this.#running
  }

  async serve(): Promise<void> {
    this.launch()
    await eventually('the server is ready', async () => (await this.readiness()) === 200 || undefined)
  }

  async readiness(): Promise<number> {
    return (await fetch(`${this.url}/ready`)).status
  }

  async kill(): Promise<void> {
    this.#running?.signal('SIGKILL')
    await this.#running?.finished
    this.#running = undefined
  }

  /** Starts a session for a new user, and returns whether the start was acknowledged. */
  async start(): Promise<boolean> {
    const userId = `user-${this.#users++}`
    const outcome = await this.client.start('main', { userId, key: 'a-key' })
    expect(outcome.kind).not.toBe('wrong')
    return outcome.kind === 'answered'
  }

  async starts(count: number): Promise<void> {
    for (let index = 0; index < count; index++) expect(await this.start()).toBe(true)
  }

  /** Reads all data and checks that nothing acknowledged is missing or changed. */
  async expectConsistentHistory(): Promise<void> {
    const { calls } = this.client
    const users = [...new Set(calls.map(({ userId }) => userId))]
    expect(checkHistory(calls, await readFinalState(this.client, users, calls))).toEqual([])
  }

  /** Retries the requests that got no response, and then repeats all requests once more. */
  async retryAll(): Promise<void> {
    const users = new Set(this.client.calls.map(({ userId }) => userId))
    for (const userId of users) {
      const outcome = await this.client.start('main', { userId, key: 'a-key' })
      expect(outcome.kind).toBe('answered')
    }
  }

  async expectWritesResume(): Promise<void> {
    try {
      await eventually('writes go on', async () => (await this.start()) || undefined)
      await eventually('the server has renewed its lease', async () => (await this.readiness()) === 200)
    } catch (error) {
      throw new Error(`${errorMessage(error)}\n${await this.#describe()}`, { cause: error })
    }
    await this.starts(5)
    await this.retryAll()
    await this.expectConsistentHistory()
  }

  /** Checks that the history is still consistent after the server is killed and restarted. */
  async expectSurvivesRestart(): Promise<void> {
    await this.kill()
    await this.serve()
    await this.retryAll()
    await this.expectConsistentHistory()
  }

  async #describe(): Promise<string> {
    const finished = await Promise.race([this.#running?.finished, setImmediate(undefined)])
    const { stdout = '', stderr = '' } = this.#running?.written() ?? {}
    return [
      finished ? `The server exited with ${finished.signal ?? finished.status}.` : 'The server is running.',
      `Last outcome: ${JSON.stringify(this.client.calls.at(-1)?.outcome)}`,
      `stdout:\n${excerpt(stdout)}`,
      `stderr:\n${excerpt(stderr)}`,
    ].join('\n')
  }
}

function excerpt(output: string): string {
  if (output.length <= 2 * OUTPUT_EXCERPT_LENGTH) return output
  return `${output.slice(0, OUTPUT_EXCERPT_LENGTH)}\n...\n${output.slice(-OUTPUT_EXCERPT_LENGTH)}`
}
