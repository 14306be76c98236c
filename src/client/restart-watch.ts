import { ATTEMPT_TIMEOUT_MS, retryDelayMs, sleep } from './http.ts'
import { respondsToPing, type Server } from './servers.ts'

const PROBE_INTERVAL_MS = 1_200
/** The probes rotate through the servers, so each additional server delays the probes of the others. */
const MAX_SERVERS = 3
/** The watch ends after about five minutes. */
const MAX_PROBES = 330

/**
 * Detects that a server is back, sooner than connection attempts can with an empty retry budget. A probe does not use
 * the store, and a server that responds is not probed again until another socket to it fails.
 */
export class RestartWatch {
  readonly #onRestart: (server: Server) => void
  readonly #stop = new AbortController()
  readonly #watched = new Set<Server>()
  /** The watched servers that have no probe in flight. */
  readonly #queue: { readonly server: Server; readonly wasDown: boolean }[] = []

  constructor(onRestart: (server: Server) => void) {
    this.#onRestart = onRestart
    void this.#run()
  }

  add(server: Server): void {
    if (this.#watched.has(server) || this.#watched.size >= MAX_SERVERS) return
    this.#watched.add(server)
    this.#queue.push({ server, wasDown: false })
  }

  stop(): void {
    this.#stop.abort()
  }

  async #run(): Promise<void> {
    const { signal } = this.#stop
    for (let count = 0; count < MAX_PROBES; count++) {
      await sleep(retryDelayMs(0, PROBE_INTERVAL_MS), signal)
      if (signal.aborted) return

      const next = this.#queue.shift()
      if (next) void this.#probe(next.server, next.wasDown)
    }
  }

  async #probe(server: Server, wasDown: boolean): Promise<void> {
    const { signal } = this.#stop
    // With the usual short timeout, an overloaded server would count as down and receive more probes.
    const isUp = await respondsToPing(server, signal, ATTEMPT_TIMEOUT_MS)
    if (signal.aborted) return

    if (isUp) {
      this.#watched.delete(server)
      if (wasDown) this.#onRestart(server)
    } else {
      this.#queue.push({ server, wasDown: true })
    }
  }
}
