import { retryDelayMs } from './http.ts'
import type { Link } from './link.ts'
import { RestartWatch } from './restart-watch.ts'
import type { RetryBudget } from './retry-budget.ts'
import { markFailed, type Server } from './servers.ts'

/** If a connection attempt takes this long, the client also tries the next server. */
const NEXT_SERVER_AFTER_MS = 1_500
/** The bounds of the backoff between two rounds of trials. */
const FIRST_TRIAL_PAUSE_MS = 8_000
const MAX_TRIAL_PAUSE_MS = 30_000

interface DialerDeps {
  readonly budget: RetryBudget
  /** Returns true if the attempts are trials, which means that the player is still connected. */
  isTrial(): boolean
  /** Returns the servers to try, in order of preference. */
  candidates(): readonly Server[]
  open(server: Server): Link
}

/** Searches for a server by trying the candidates in turn. Attempts can overlap. */
export class Dialer {
  /** The links that have not yet succeeded or failed, oldest first. */
  readonly attempts = new Set<Link>()
  /** The number of failures since the search began. */
  #failures = 0
  readonly #deps: DialerDeps
  /** The servers that have had their turn in this round. */
  readonly #tried = new Set<Server>()
  #trialRounds = 0
  /** The timer that starts the next attempt. */
  #timer: ReturnType<typeof setTimeout> | undefined
  #restartWatch: RestartWatch | undefined

  constructor(deps: DialerDeps) {
    this.#deps = deps
  }

  /** Begins a new search, with the best candidate and without backoff. */
  search(delayMs = 0): void {
    this.#failures = this.#trialRounds = 0
    this.#tried.clear()
    if (delayMs > 0) this.#tryNextAfter(delayMs)
    else this.#tryNext()
  }

  /** Continues the search after a failure, with backoff. */
  retry(extraDelayMs: number): void {
    this.#tryNextAfter(retryDelayMs(this.#failures++) + extraDelayMs)
  }

  /** If the server is down, connects to it as soon as it is back. The watch ends with the search. */
  watchForRestart(server: Server): void {
    this.#restartWatch ??= new RestartWatch((restarted) => this.#tryRestarted(restarted))
    this.#restartWatch.add(server)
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
    this.#restartWatch?.stop()
    this.#restartWatch = undefined
    for (const link of this.attempts) link.close()
    this.attempts.clear()
  }

  #tryNext(): void {
    const attempts = [...this.attempts]
    const servers = this.#deps
      .candidates()
      .filter((server) => attempts.every((link) => link.server !== server))
    if (servers.every((server) => this.#tried.has(server))) {
      if (this.#deps.isTrial()) return this.#pauseTrials()
      this.#tried.clear()
    }
    const server = servers.find((candidate) => !this.#tried.has(candidate))
    if (!server) return
    // While an attempt waits for the store, another attempt would only repeat its reads.
    if (attempts.some((link) => link.isQueued) || !this.#deps.budget.trySpend())
      return this.#tryNextAfter(retryDelayMs(0, NEXT_SERVER_AFTER_MS))
    this.#open(server)
  }

  /** This attempt is free, because the budget was spent on attempts that reached no server. */
  #tryRestarted(server: Server): void {
    const attempts = [...this.attempts]
    if (attempts.some((link) => link.isQueued)) return

    // An attempt that began while the server was down can hang until it times out.
    const stale = attempts.find((link) => link.server === server)
    if (stale) {
      stale.close()
      this.attempts.delete(stale)
    }
    this.#open(server)
  }

  #open(server: Server): void {
    this.#tried.add(server)
    this.attempts.add(this.#deps.open(server))
    this.#tryNextAfter(NEXT_SERVER_AFTER_MS + 2 * (server.latencyMs ?? 0))
  }

  /** Backs off after a trial on every server has failed, because the store has probably stalled for all of them. */
  #pauseTrials(): void {
    if (this.attempts.size > 0) return
    this.#tried.clear()
    this.#tryNextAfter(retryDelayMs(this.#trialRounds++, FIRST_TRIAL_PAUSE_MS, MAX_TRIAL_PAUSE_MS))
  }

  #tryNextAfter(ms: number): void {
    clearTimeout(this.#timer)
    this.#timer = setTimeout(() => this.#tryNext(), ms)
  }
}
