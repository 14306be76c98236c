import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, openSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { requestStop } from '#src/cli/up/child-process.ts'
import { eventually } from './eventually.ts'

/** The built CLI, which starts with a third of the CPU time that the sources need. */
export const ENTRY = join(import.meta.dirname, '../../dist/cli/main.js')

const LOG_TAIL_LENGTH = 3_000
const PROBE_TIMEOUT_MS = 10_000

export type Env = Readonly<Record<string, string>>

export interface ProcessOptions {
  /** Names the log file. */
  readonly name: string
  /** The working directory, which also gets the log file. It keeps a server from loading the repository's `.env`. */
  readonly folder: string
  /** Node's arguments. */
  readonly args: readonly string[]
  /** The complete environment, apart from PATH and the compile cache folder. */
  readonly env?: Env
  /** A wrapper command that runs Node without changing its process ID. */
  readonly under?: readonly string[]
}

/** A Node process that writes to a log file, so that a busy test cannot block it. */
export class BackgroundProcess {
  readonly child: ChildProcess
  /** Resolves to the exit status, or to `null` if a signal ended the process. */
  readonly exited: Promise<number | null>
  readonly #logFile: string

  constructor({ name, folder, args, env, under = [] }: ProcessOptions) {
    const [program = '', ...rest] = [...under, process.execPath, ...args]
    const { PATH, NODE_COMPILE_CACHE } = process.env
    this.#logFile = join(folder, `${name}.log`)

    const log = openSync(this.#logFile, 'a')
    // A server exits when its IPC channel closes, so it cannot outlive the test.
    this.child = spawn(program, rest, {
      cwd: folder,
      env: { PATH, NODE_COMPILE_CACHE, ...env },
      stdio: ['ignore', log, log, 'ipc'],
    })
    closeSync(log)
    this.exited = once(this.child, 'exit').then(([status]) => status)
  }

  get isRunning(): boolean {
    return this.child.exitCode === null && this.child.signalCode === null
  }

  log(): string {
    return readFileSync(this.#logFile, 'utf8')
  }

  logTail(): string {
    return this.log().slice(-LOG_TAIL_LENGTH)
  }

  /** Suspends the process. Its connections stay open, as they do when a machine loses power. */
  freeze(): void {
    this.child.kill('SIGSTOP')
  }

  resume(): void {
    this.child.kill('SIGCONT')
  }

  /** Requests a graceful shutdown, and returns the exit status. */
  stop(): Promise<number | null> {
    if (process.platform === 'win32') requestStop(this.child)
    else this.child.kill('SIGTERM')
    return this.exited
  }

  async kill(): Promise<void> {
    this.child.kill('SIGKILL')
    await this.exited
  }
}

/** A process that serves HTTP at the HOST and PORT of its environment. */
export class ServerProcess extends BackgroundProcess {
  readonly env: Env
  readonly port: number
  readonly url: string

  constructor(options: ProcessOptions & { readonly env: Env }) {
    super(options)
    this.env = options.env
    this.port = Number(this.env['PORT'])
    this.url = `http://${this.env['HOST']}:${this.port}`
  }

  async waitUntilReady(): Promise<void> {
    await eventually(`${this.url} is ready`, async () => {
      const signal = AbortSignal.timeout(PROBE_TIMEOUT_MS)
      return !this.isRunning || (await fetch(`${this.url}/ready`, { signal })).ok
    })
    if (!this.isRunning) throw new Error(`the server at ${this.url} exited:\n${this.logTail()}`)
  }
}
