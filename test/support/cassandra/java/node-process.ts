import { type ChildProcess, type StdioOptions, execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { open, readFile } from 'node:fs/promises'
import { connect } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import { type ClusterNode, ProviderUnavailableError } from '../cluster.ts'
import { settingsAsJvmFlags } from '../settings.ts'

const POLL_MS = 100
const READY_TIMEOUT_MS = 600_000
const LOG_TAIL_LINES = 25

export interface NodeLaunch {
  readonly command: readonly string[]
  /** The file that receives the node's output. */
  readonly output: string
  /** The address at which the node accepts driver connections once it is ready. */
  readonly native: { readonly host: string; readonly port: number }
  /** Puts the node in a separate process group, so that Ctrl-C reaches only its owner, which then stops it. */
  readonly detached: boolean
  readonly env?: NodeJS.ProcessEnv
}

/** One Cassandra process. It is stopped through its process handle, so no other process is affected. */
export class NodeProcess implements ClusterNode {
  readonly #launch: NodeLaunch
  #child: ChildProcess | undefined

  constructor(launch: NodeLaunch) {
    this.#launch = launch
  }

  get host(): string {
    const { host, port } = this.#launch.native
    return `${host}:${port}`
  }

  get pid(): number | undefined {
    return this.#child?.pid
  }

  async start(settings?: Readonly<Record<string, string>>): Promise<void> {
    await this.spawn(settings && settingsAsJvmFlags(settings))
    await this.ready()
  }

  async spawn(jvmFlags: readonly string[] = []): Promise<void> {
    const command = this.#launch.command.toSpliced(1, 0, ...jvmFlags)
    const [program = '', ...args] = [...(await setprivPrefix()), ...command]
    const output = await open(this.#launch.output, 'a')
    try {
      const stdio: StdioOptions = ['ignore', output.fd, output.fd]
      const child = spawn(program, args, { stdio, detached: this.#launch.detached, env: this.#launch.env })
      this.#child = child
      await once(child, 'spawn')
    } finally {
      await output.close()
    }
  }

  async ready(signal?: AbortSignal): Promise<void> {
    const deadlineMs = Date.now() + READY_TIMEOUT_MS
    while (!(await acceptsConnections(this.#launch.native))) {
      if (this.#hasExited)
        throw new ProviderUnavailableError(`Cassandra ended while starting:\n${await this.#logTail()}`)
      if (Date.now() > deadlineMs) {
        throw new ProviderUnavailableError(`Cassandra was not ready in time:\n${await this.#logTail()}`)
      }
      await sleep(POLL_MS, undefined, signal && { signal })
    }
  }

  get #hasExited(): boolean {
    return this.#child?.exitCode !== null || this.#child.signalCode !== null
  }

  async kill(): Promise<void> {
    const child = this.#child
    if (!child || this.#hasExited) return
    const exited = once(child, 'exit')
    child.kill('SIGKILL')
    await exited
  }

  pause(): void {
    this.#child?.kill('SIGSTOP')
  }

  resume(): void {
    this.#child?.kill('SIGCONT')
  }

  async #logTail(): Promise<string> {
    const log = await readFile(this.#launch.output, 'utf8').catch(() => '')
    return log.trimEnd().split('\n').slice(-LOG_TAIL_LINES).join('\n')
  }
}

/**
 * On Linux, `setpriv` makes the node exit with this process, even if this process is killed. It also drops root's
 * permission to lock memory, which Cassandra would use to pin its whole heap.
 */
export async function setprivPrefix(): Promise<string[]> {
  if (process.platform !== 'linux') return []
  const args = ['setpriv', '--pdeathsig', 'KILL']
  if (process.getuid?.() === 0) args.push('--bounding-set=-ipc_lock', '--inh-caps=-ipc_lock')
  try {
    await promisify(execFile)('setpriv', [...args.slice(1), 'true'])
    return args
  } catch {
    return []
  }
}

async function acceptsConnections(address: NodeLaunch['native']): Promise<boolean> {
  const socket = connect(address)
  try {
    await once(socket, 'connect')
    return true
  } catch {
    return false
  } finally {
    socket.destroy()
  }
}
