import { checkToken, INVALID_ARGUMENT } from './arguments.ts'
import { GamemeshError } from './errors.ts'

/** A region that accepts sessions. */
export interface Region {
  /** The region's name, such as `eu`. */
  readonly region: string
  /** The region's public URL. If it is undefined, the client uses the URL that you passed to `connect()`. */
  readonly url?: string
  /** The round-trip time from this client, in milliseconds. Omitted if it could not be measured. */
  readonly latencyMs?: number
}

/**
 * A player's token, or a function that returns a valid token. The client calls the function whenever it needs a token.
 */
export type TokenSource = string | (() => string | Promise<string>)

interface RequestOptions {
  readonly body?: unknown
  readonly key?: string
  readonly signal?: AbortSignal | undefined
}

const ATTEMPT_TIMEOUT_MS = 5_000
export const RETRY_BUDGET_MS = 30_000
const BASE_BACKOFF_MS = 100
const MAX_BACKOFF_MS = 5_000
const PING_TIMEOUT_MS = 2_000

/** Uses exponential backoff with jitter, so that players do not all reconnect at once when a server fails. */
export function retryDelayMs(attempt: number): number {
  return Math.min(MAX_BACKOFF_MS, BASE_BACKOFF_MS * 2 ** attempt) * (0.5 + Math.random() / 2)
}

/** Rejects if the promise does not settle within `ms`. */
export function withTimeout<T>(ms: number, promise: Promise<T>): Promise<T> {
  let timer: ReturnType<typeof setTimeout>
  const timeout = new Promise<never>((_resolve, reject) => {
    timer = setTimeout(() => reject(new GamemeshError('unreachable', `No response within ${ms} ms.`)), ms)
  })
  return Promise.race([promise, timeout]).finally(() => clearTimeout(timer))
}

/** Resolves early if the signal aborts. */
function sleep(ms: number, signal: AbortSignal | undefined): Promise<void> {
  return new Promise((resolve) => {
    const wake = () => {
      clearTimeout(timer)
      signal?.removeEventListener('abort', wake)
      resolve()
    }
    const timer = setTimeout(wake, ms)
    signal?.addEventListener('abort', wake)
  })
}

/** The servers that this client knows about. Any of them can handle any request. */
export class Servers {
  readonly #baseUrl: string
  readonly #token: TokenSource | undefined
  regions: readonly Region[] = []

  constructor(baseUrl: string, token: TokenSource | undefined) {
    this.#baseUrl = baseUrl
    this.#token = token
  }

  /** All server URLs, starting with the one passed to `connect()`. */
  get urls(): string[] {
    return [...new Set([this.#baseUrl, ...this.regions.flatMap(({ url }) => url ?? [])])]
  }

  async token(): Promise<string | undefined> {
    return typeof this.#token === 'function' ? checkToken(await this.#token()) : this.#token
  }

  /**
   * Sends a request, and retries on the next server after a temporary failure. Retries are safe because all requests
   * are idempotent.
   */
  async request<T>(method: string, path: string, options: RequestOptions = {}): Promise<T> {
    const { signal } = options
    const deadlineMs = Date.now() + RETRY_BUDGET_MS
    for (let attempt = 0; ; attempt++) {
      const url = this.urls[attempt % this.urls.length] ?? this.#baseUrl
      let failure: GamemeshError
      try {
        return await this.#send(url + path, method, options)
      } catch (error) {
        signal?.throwIfAborted()
        failure =
          error instanceof GamemeshError ? error : new GamemeshError('unreachable', `${url} did not respond.`)
      }
      const { code, status = 503 } = failure
      const isRetryable = code !== INVALID_ARGUMENT && (status >= 500 || status === 429)
      if (!isRetryable || Date.now() > deadlineMs) throw failure
      await sleep(retryDelayMs(attempt), signal)
    }
  }

  /** Fetches the list of regions, measures the latency to each, and sorts them by latency. */
  async measure(signal?: AbortSignal): Promise<void> {
    const { regions } = await this.request<{ regions: Region[] }>('GET', '/game/regions', { signal })
    const measuredRegions = await Promise.all(
      regions.map(async (region) => {
        const latencyMs = region.url && (await roundTripMs(region.url))
        return latencyMs ? { ...region, latencyMs } : region
      }),
    )
    this.regions = measuredRegions.sort((a, b) => (a.latencyMs ?? Infinity) - (b.latencyMs ?? Infinity) || 0)
  }

  async #send<T>(url: string, method: string, { body, key, signal }: RequestOptions): Promise<T> {
    const token = await withTimeout(ATTEMPT_TIMEOUT_MS, this.token())
    const timeout = AbortSignal.timeout(ATTEMPT_TIMEOUT_MS)
    const response = await fetch(url, {
      method,
      headers: {
        ...(body !== undefined && { 'content-type': 'application/json' }),
        ...(key !== undefined && { 'idempotency-key': key }),
        ...(token !== undefined && { authorization: `Bearer ${token}` }),
      },
      ...(body !== undefined && { body: JSON.stringify(body) }),
      signal: signal ? AbortSignal.any([signal, timeout]) : timeout,
    })
    const json = tryParseJson(await response.text())
    if (response.ok && json) return json
    const { code = 'unexpected_answer', detail = `${url} is not a Gamemesh server.`, request_id } = json ?? {}
    throw new GamemeshError(code, detail, response.status, request_id)
  }
}

/** Returns undefined if the body is not JSON, such as an error page from a proxy. */
function tryParseJson(text: string) {
  try {
    return JSON.parse(text)
  } catch {
    return undefined
  }
}

/** Sends two requests and times the second, because the first includes connection setup. */
async function roundTripMs(url: string): Promise<number | undefined> {
  try {
    const send = () => fetch(`${url}/game/regions`, { signal: AbortSignal.timeout(PING_TIMEOUT_MS) })
    await (await send()).text()
    const startMs = performance.now()
    await (await send()).text()
    // Browsers reduce timer precision, so the measured time can be 0.
    return Math.max(0.1, Math.round((performance.now() - startMs) * 10) / 10)
  } catch {
    return undefined
  }
}
