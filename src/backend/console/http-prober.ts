import { OperatingError } from '../../base/errors.ts'
import { runGuarded, type Runtime, withDeadline } from '../../base/runtime-port.ts'
import type { RegionClient } from '../regions/ports.ts'

const TIMEOUT_MS = 2_000
const MIN_PAUSE_MS = 1_000
/**
 * After a probe, wait this many times as long as it took. A DNS lookup outlives a probe that times out, and Node runs
 * only two lookups at once, so a backlog of them would stop the forwarding of session starts.
 */
const BACKOFF_FACTOR = 15

/**
 * Checks whether HTTP servers respond, one server at a time.
 * Any status counts, because a third-party server only has to implement `POST /game/start`.
 */
export class HttpProber {
  readonly #client: Pick<RegionClient, 'send'>
  readonly #runtime: Runtime
  #unreachable = new Set<string>()
  /** The URLs that the current round has probed. */
  #probed = new Set<string>()
  #nextAtMs = 0

  constructor(client: Pick<RegionClient, 'send'>, runtime: Runtime) {
    this.#client = client
    this.#runtime = runtime
  }

  isUnreachable(baseUrl: string): boolean {
    return this.#unreachable.has(baseUrl)
  }

  /** Sends the next probe if it is due. A round goes through the listed URLs in order. */
  poll(listUrls: () => string[]): void {
    const nowMs = this.#runtime.monotonicNowMs()
    if (nowMs < this.#nextAtMs) return

    const urls = listUrls()
    this.#unreachable = new Set(urls.filter((url) => this.#unreachable.has(url)))
    this.#probed = new Set(urls.filter((url) => this.#probed.has(url)))
    if (urls.every((url) => this.#probed.has(url))) this.#probed.clear()

    const baseUrl = urls.find((url) => !this.#probed.has(url))
    if (baseUrl === undefined) this.#nextAtMs = nowMs + MIN_PAUSE_MS
    else runGuarded(this.#runtime, () => this.#probe(baseUrl))
  }

  async #probe(baseUrl: string): Promise<void> {
    const url = `${baseUrl}/health`
    const startedAtMs = this.#runtime.monotonicNowMs()
    this.#nextAtMs = Infinity
    this.#probed.add(baseUrl)

    try {
      await withDeadline(this.#runtime, TIMEOUT_MS, ({ signal }) =>
        this.#client.send({ method: 'HEAD', url, headers: {}, signal, maxResponseBytes: 0 }),
      )
      this.#unreachable.delete(baseUrl)
    } catch (error) {
      if (!(error instanceof OperatingError)) throw error
      this.#unreachable.add(baseUrl)
    } finally {
      const nowMs = this.#runtime.monotonicNowMs()
      const tookMs = Math.min(nowMs - startedAtMs, TIMEOUT_MS)
      this.#nextAtMs = nowMs + Math.max(MIN_PAUSE_MS, BACKOFF_FACTOR * tookMs)
    }
  }
}
