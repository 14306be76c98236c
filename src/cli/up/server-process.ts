import { spawn } from 'node:child_process'
import { setTimeout as sleep } from 'node:timers/promises'
import type { DemoCommand } from '../../backend/console/state.ts'
import type { SupervisorMessage } from '../../backend/startup/supervisor-link.ts'
import type { Environment } from '../../platform/config/env.ts'
import { SERVER_V8_FLAGS } from '../v8-flags.ts'
import { requestStop, untilEnded } from './child-process.ts'
import { LineSplitter } from './server-output.ts'

export interface ServerProcess {
  /** Resolves with the exit reason, after the process has exited and its output has been read. */
  readonly ended: Promise<string>
  /** Requests a graceful shutdown. */
  terminate(): void
  kill(): void
  send(message: SupervisorMessage): void
}

/**
 * Starts `node <args>` in its own process group. Ctrl-C therefore reaches only the supervisor, which stops the
 * servers in order. The server exits if its IPC channel closes (see `signals.ts`). The main server also uses the
 * channel to receive the demo's state and to send demo commands.
 */
export function launchServer(
  args: readonly string[],
  environment: Environment,
  onLine: (line: string) => void,
  onCommand: (command: DemoCommand) => void = () => {},
): ServerProcess {
  const child = spawn(process.execPath, [...SERVER_V8_FLAGS, ...args], {
    env: { ...environment },
    stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
    detached: true,
    windowsHide: true,
  })
  for (const stream of [child.stdout, child.stderr]) {
    const lines = new LineSplitter(onLine)
    stream?.on('data', (chunk: Buffer) => lines.push(chunk))
    stream?.on('end', () => lines.end())
  }
  child.on('message', onCommand)
  const ended = new Promise<string>((resolve) => {
    child.once('error', (error) => resolve(error.message))
    void untilEnded(child).then(() => {
      const { exitCode, signalCode } = child
      resolve(signalCode === null ? `exit status ${exitCode}` : `killed by ${signalCode}`)
    })
  })
  return {
    ended,
    terminate: () => requestStop(child),
    kill: () => void child.kill('SIGKILL'),
    // Without the callback, sending to a server that has just exited would crash this process.
    send: (message) => void (child.connected && child.send(message, () => {})),
  }
}

const START_TIMEOUT_MS = 60_000
const READY_POLL_MS = 50
const READY_REQUEST_TIMEOUT_MS = 2000
const INITIAL_RESTART_DELAY_MS = 250
const MAX_RESTART_DELAY_MS = 10_000
/** After a server has run for this long, it is assumed not to be in a crash loop, and its restart delay is reset. */
const STABLE_AFTER_MS = 30_000

export interface SupervisedServerDeps {
  readonly name: string
  readonly url: string
  /** How long a graceful shutdown can take before the process is killed. */
  readonly stopTimeoutMs: number
  readonly launch: () => ServerProcess
  readonly printNotice: (line: string) => void
}

/** Runs a server process, and restarts it if it exits unexpectedly. */
export class SupervisedServer {
  readonly #deps: SupervisedServerDeps
  readonly #stopping = new AbortController()
  /** Set while the server is suspended. Resolves when the server can restart. */
  #suspension: PromiseWithResolvers<void> | undefined
  #process: ServerProcess | undefined
  /** The process that `suspend` killed. Its exit does not count as a crash. */
  #killed: ServerProcess | undefined
  #restarting: Promise<void> | undefined
  #hasCrashed = false

  constructor(deps: SupervisedServerDeps) {
    this.#deps = deps
  }

  get name(): string {
    return this.#deps.name
  }

  /** True if the server has exited unexpectedly at any time since it was first ready. */
  get hasCrashed(): boolean {
    return this.#hasCrashed
  }

  /** Resolves when the server is ready or has been stopped. Rejects if the first start fails. */
  async start(): Promise<void> {
    if (this.#stopping.signal.aborted) return
    const { name, launch } = this.#deps
    const first = launch()
    this.#process = first
    const failure = await this.#untilReady(first)
    if (failure !== undefined && !this.#stopping.signal.aborted) {
      throw new Error(`${name} did not start: ${failure}`)
    }
    this.#restarting = this.#restartWhenEnded(first)
  }

  /**
   * Kills the server and blocks restarts until `release` is called. Returns false if the server is already suspended.
   */
  suspend(): boolean {
    if (this.#suspension) return false
    this.#suspension = Promise.withResolvers()
    this.#killed = this.#process
    this.#killed?.kill()
    return true
  }

  /** Lets a suspended server restart. Returns false if the server was not suspended. */
  release(): boolean {
    const wasSuspended = this.#suspension !== undefined
    this.#suspension?.resolve()
    this.#suspension = undefined
    return wasSuspended
  }

  send(message: SupervisorMessage): void {
    this.#process?.send(message)
  }

  async stop(): Promise<void> {
    this.#stopping.abort()
    this.release()
    const last = this.#process
    if (!last) return
    last.terminate()
    const timer = setTimeout(() => {
      this.#deps.printNotice(`${this.#deps.name} did not stop in time; killing it`)
      last.kill()
    }, this.#deps.stopTimeoutMs)
    await last.ended
    clearTimeout(timer)
    await this.#restarting
  }

  /** Kills the process immediately. This is safe, because acknowledged writes are already durable. */
  kill(): void {
    this.#stopping.abort()
    this.release()
    this.#process?.kill()
  }

  async #restartWhenEnded(first: ServerProcess): Promise<void> {
    let running = first
    let delayMs = INITIAL_RESTART_DELAY_MS
    while (!this.#stopping.signal.aborted) {
      const startedAtMs = performance.now()
      const reason = await running.ended
      if (this.#stopping.signal.aborted) return
      if (performance.now() - startedAtMs > STABLE_AFTER_MS) delayMs = INITIAL_RESTART_DELAY_MS
      if (running !== this.#killed) {
        this.#hasCrashed = true
        this.#deps.printNotice(`${this.#deps.name} exited (${reason}); restarting in ${delayMs / 1000} s`)
        await sleep(delayMs, undefined, { signal: this.#stopping.signal }).catch(() => {})
        delayMs = Math.min(delayMs * 2, MAX_RESTART_DELAY_MS)
      }
      await this.#suspension?.promise
      if (this.#stopping.signal.aborted) return
      running = this.#deps.launch()
      this.#process = running
      void this.#reportRestart(running)
    }
  }

  async #reportRestart(running: ServerProcess): Promise<void> {
    const failure = await this.#untilReady(running)
    if (failure === undefined)
      this.#deps.printNotice(`${this.#deps.name} is running again on ${this.#deps.url}`)
  }

  /** Waits until the process is ready. Returns an error message if it fails to become ready. */
  async #untilReady(running: ServerProcess): Promise<string | undefined> {
    let failure = `it was not ready within ${START_TIMEOUT_MS / 1000} s`
    const giveUp = new AbortController()
    void running.ended.then((reason) => {
      failure = reason
      giveUp.abort()
    })
    const timer = setTimeout(() => giveUp.abort(), START_TIMEOUT_MS)
    const isReady = await pollReady(
      `${this.#deps.url}/ready`,
      AbortSignal.any([giveUp.signal, this.#stopping.signal]),
    )
    clearTimeout(timer)
    return isReady ? undefined : failure
  }
}

async function pollReady(url: string, signal: AbortSignal): Promise<boolean> {
  while (!signal.aborted) {
    if (await isReadyNow(url, signal)) return true
    await sleep(READY_POLL_MS, undefined, { signal }).catch(() => {})
  }
  return false
}

async function isReadyNow(url: string, signal: AbortSignal): Promise<boolean> {
  try {
    const response = await fetch(url, {
      signal: AbortSignal.any([signal, AbortSignal.timeout(READY_REQUEST_TIMEOUT_MS)]),
    })
    await response.body?.cancel()
    return response.ok
  } catch {
    return false
  }
}
