import { retryDelayMs } from './http.ts'
import type { Link } from './link.ts'
import { markFailed, type Server } from './servers.ts'

/** If a connection attempt takes this long, the client also tries the next server. */
const NEXT_SERVER_AFTER_MS = 1_500

interface DialerDeps {
  /** Returns the servers to try, in order of preference. */
  candidates(): readonly Server[]
  open(server: Server): Link
}

/** Searches for a server by trying the candidates in turn. Attempts can overlap. */
export class Dialer {
  /** The links that have not yet succeeded or failed, oldest first. */
  readonly attempts = new Set<Link>()
  /** The number of failures since the search began. */
  failures = 0
  readonly #deps: DialerDeps
  /** The servers that have had their turn in this round. */
  readonly #tried = new Set<Server>()
  /** The timer that starts the next attempt. */
  #timer: ReturnType<typeof setTimeout> | undefined

  constructor(deps: DialerDeps) {
    this.#deps = deps
  }

  /** Begins a new search, with the best candidate and without backoff. */
  search(delayMs = 0): void {
    this.failures = 0
    this.#tried.clear()
    if (delayMs > 0) this.#tryNextAfter(delayMs)
    else this.#tryNext()
  }

  /** Continues the search after a failure, with backoff. */
  retry(extraDelayMs: number): void {
    this.#tryNextAfter(retryDelayMs(this.failures++) + extraDelayMs)
  }

  /** Takes a link that has succeeded out of the search, and marks the servers that it overtook as failed. */
  accept(winner: Link): void {
    for (const link of this.attempts) {
      if (link === winner) break
      markFailed(link.server)
    }
    this.attempts.delete(winner)
  }

  /** Ends the search and closes its attempts. */
  stop(): void {
    clearTimeout(this.#timer)
    for (const link of this.attempts) link.close()
    this.attempts.clear()
  }

  #tryNext(): void {
    const inUse = [...this.attempts].map(({ server }) => server)
    const servers = this.#deps.candidates().filter((server) => !inUse.includes(server))
    if (servers.every((server) => this.#tried.has(server))) this.#tried.clear()
    const server = servers.find((candidate) => !this.#tried.has(candidate))
    if (!server) return
    this.#tried.add(server)
    this.attempts.add(this.#deps.open(server))
    this.#tryNextAfter(NEXT_SERVER_AFTER_MS + 2 * (server.latencyMs ?? 0))
  }

  #tryNextAfter(ms: number): void {
    clearTimeout(this.#timer)
    this.#timer = setTimeout(() => this.#tryNext(), ms)
  }
}
