import { resolve } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { ViteDevServer } from 'vite'
import { logRecord, readableLine } from '../cli/up/server-output.ts'
import type { DevQueue, ServerMessage } from './messages.ts'
import { Reporter } from './reporter.ts'
import { type ServerProcess, spawnServer } from './server-process.ts'
import { findSourceLocation } from './source-location.ts'

/** Longer than the 50 ms in which Vite's watcher drops a file's repeated changes. */
const DEBOUNCE_MS = 75
const START_TIMEOUT_MS = 60_000
const START_POLL_MS = 25
const STACK_FRAME = /^ +at .+/gm
const SOURCE_FILE = /\.(?:[cm]?[jt]s|json)$/

/** Keeps a project's server in step with its files: reloads the rules, and restarts the server for other changes. */
export class DevServer {
  /** Set while the server is listening. */
  url: string | undefined
  queues: readonly DevQueue[] = []

  readonly #vite: ViteDevServer
  readonly #host: string
  readonly #reporter: Reporter
  readonly #serverFiles = new Set<string>()
  readonly #rulesFiles = new Set<string>()
  readonly #changedFiles = new Set<string>()
  #process: ServerProcess
  #status: 'starting' | 'running' | 'stopping' | 'exited' | 'closed' = 'starting'
  #hasRestarted = false
  #areRulesInvalid = false
  #debounce: NodeJS.Timeout | undefined

  constructor(vite: ViteDevServer, host: string) {
    this.#vite = vite
    this.#host = host
    this.#reporter = new Reporter(vite)
    this.#process = this.#spawn()

    vite.watcher.on('all', (_event, file) => this.#fileChanged(resolve(file)))
  }

  /** Waits for a start or restart to succeed or fail. */
  async settled(): Promise<void> {
    const timeout = AbortSignal.timeout(START_TIMEOUT_MS)
    while (['starting', 'stopping'].includes(this.#status) && !timeout.aborted) await sleep(START_POLL_MS)
  }

  async close(): Promise<void> {
    this.#status = 'closed'
    clearTimeout(this.#debounce)
    await this.#process.stop()
  }

  #spawn(): ServerProcess {
    return spawnServer({
      root: this.#vite.config.root,
      host: this.#host,
      onMessage: (message) => this.#receive(message),
      onLine: (line) => this.#printLine(line),
      onExit: (stderr) => this.#exited(stderr),
    })
  }

  async #restart(): Promise<void> {
    this.#status = 'stopping'
    this.url = undefined
    await this.#process.stop()
    if (this.#status !== 'stopping') return

    this.#status = 'starting'
    this.#hasRestarted = true
    this.#areRulesInvalid = false
    this.#process = this.#spawn()
  }

  #exited(stderr: string): void {
    const isExplained = this.#status === 'starting' && this.#areRulesInvalid
    if (!isExplained) this.#reporter.showExit(stderr)

    this.#status = 'exited'
    this.url = undefined
  }

  #fileChanged(file: string): void {
    if (!SOURCE_FILE.test(file) && !this.#rulesFiles.has(file)) return

    this.#changedFiles.add(file)
    clearTimeout(this.#debounce)
    this.#debounce = setTimeout(() => this.#applyChanges(), DEBOUNCE_MS)
  }

  /** After an error, any file can be the fix, because it may be an import that was missing. */
  #applyChanges(): void {
    const affectsServer = this.#status === 'exited' || !this.#changedFiles.isDisjointFrom(this.#serverFiles)
    const affectsRules = this.#areRulesInvalid || !this.#changedFiles.isDisjointFrom(this.#rulesFiles)
    this.#changedFiles.clear()

    if (this.#status === 'stopping' || this.#status === 'closed') return
    if (affectsServer || (affectsRules && this.#status === 'starting')) void this.#restart()
    else if (affectsRules) this.#process.reloadRules()
  }

  #receive(message: ServerMessage): void {
    switch (message.type) {
      case 'listening':
        this.#status = 'running'
        this.url = `http://127.0.0.1:${message.port}`
        if (this.#hasRestarted) this.#reporter.reloadPages('restarted the server')
        break
      case 'queues':
        this.queues = message.queues
        break
      case 'serverFile':
        this.#watch(this.#serverFiles, message.file)
        break
      case 'rulesFiles':
        for (const file of message.files) this.#watch(this.#rulesFiles, resolve(file))
        break
      case 'rulesInvalid':
        this.#areRulesInvalid = true
        this.#showLoadError(message.rulesPath, message.error)
        break
      case 'rulesReloaded':
        this.#areRulesInvalid = false
        this.#reporter.reloadPages('reloaded the rules')
    }
  }

  #watch(files: Set<string>, file: string): void {
    // Vite watches only the project's folder.
    if (!files.has(file)) this.#vite.watcher.add(file)
    files.add(file)
  }

  #showLoadError(rulesPath: string, error: string): void {
    const outcome = this.url ? 'The last working rules stay in use.' : 'The server starts when you fix them.'
    this.#reporter.showRulesError(
      `The rules cannot be loaded: ${error}\n${outcome}`,
      findSourceLocation(error, rulesPath, this.#rulesFiles),
    )
  }

  #printLine(line: string): void {
    const record = logRecord(line)
    if (!record?.['level']) return this.#reporter.print('info', line)
    if (record['message'] === 'the rules printed')
      return this.#reporter.print('info', String(record['output']))
    if (record['message'] === 'the rules failed') return this.#showFailure(record)
    if (record['message'] === 'a task failed and will run again') return this.#showTaskFailure(record)

    const readable = readableLine(line)
    if (readable) this.#reporter.print(readable.level, readable.text)
  }

  #showTaskFailure({ attempt, outcome, error, stack }: Readonly<Record<string, unknown>>): void {
    const summary = `A task failed on attempt ${String(attempt)}, and will run again: ${String(error)}`
    // The overlay already shows where the rules failed on the answer.
    if (outcome === 'rejected') return this.#reporter.print('error', summary)

    const trace = String(stack).match(STACK_FRAME)?.join('\n') ?? ''
    this.#reporter.showRulesError(summary, findSourceLocation(trace, '', this.#serverFiles), trace)
  }

  #showFailure({ queue, step, error, stack }: Readonly<Record<string, unknown>>): void {
    const trace = typeof stack === 'string' ? stack : ''
    const rulesPath = this.queues.find(({ name }) => name === queue)?.rulesPath ?? ''
    this.#reporter.showRulesError(
      `The rules failed on "${String(step)}": ${String(error)}`,
      findSourceLocation(trace, rulesPath, this.#rulesFiles),
      trace,
    )
  }
}
