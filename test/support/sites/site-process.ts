import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, openSync, readFileSync } from 'node:fs'
import { setprivPrefix } from '../cassandra/java/node-process.ts'

const PRELOAD = import.meta.resolve('./preload.ts')
const LOG_TAIL_LENGTH = 3_000

export interface SiteProcessOptions {
  /** The source address, which tells the proxy where the process runs. */
  readonly address: string
  readonly args: readonly string[]
  readonly env?: Readonly<Record<string, string>>
  /** The working directory. It keeps a server from loading the repository's `.env`. */
  readonly folder: string
  readonly logFile: string
}

/** A Node process at one of the sites. It does not outlive the rig, even while it is frozen. */
export class SiteProcess {
  readonly child: ChildProcess
  readonly exited: Promise<unknown>
  readonly #logFile: string

  static async spawn({ address, args, env, folder, logFile }: SiteProcessOptions): Promise<SiteProcess> {
    const [program = '', ...rest] = [
      ...(await setprivPrefix()),
      process.execPath,
      '--import',
      PRELOAD,
      ...args,
    ]
    const { PATH, NODE_COMPILE_CACHE } = process.env
    const log = openSync(logFile, 'a')
    const child = spawn(program, rest, {
      cwd: folder,
      env: { PATH, NODE_COMPILE_CACHE, RIG_SOURCE_ADDRESS: address, ...env },
      stdio: ['ignore', log, log, 'ipc'],
    })
    closeSync(log)
    return new SiteProcess(child, logFile)
  }

  private constructor(child: ChildProcess, logFile: string) {
    this.child = child
    this.exited = once(child, 'exit')
    this.#logFile = logFile
  }

  get isRunning(): boolean {
    return this.child.exitCode === null && this.child.signalCode === null
  }

  logTail(): string {
    return readFileSync(this.#logFile, 'utf8').slice(-LOG_TAIL_LENGTH)
  }

  async kill(): Promise<void> {
    this.child.kill('SIGKILL')
    await this.exited
  }
}
