import { checkToken, INVALID_ARGUMENT } from './arguments.ts'
import { GamemeshError } from './errors.ts'

/** A region that takes sessions. */
export interface Region {
  readonly region: string
  /** Where players reach it. Absent: through the address given to `connect`. */
  readonly url?: string
  /** The round trip from here. Absent: not measured. */
  readonly latencyMs?: number
}

export type TokenSource = string | (() => string | Promise<string>)

interface RequestOptions {
  readonly body?: unknown
  readonly key?: string
  readonly signal?: AbortSignal | undefined
}

const ATTEMPT_MS = 5_000
export const GIVE_UP_MS = 30_000
const FIRST_PAUSE_MS = 100
const LONGEST_PAUSE_MS = 5_000
const PING_MS = 2_000

/** Exponential backoff with jitter, so that the players of a lost server do not come back in step. */
export function pauseMs(attempt: number): number {
  return Math.min(LONGEST_PAUSE_MS, FIRST_PAUSE_MS * 2 ** attempt) * (0.5 + Math.random() / 2)
}

/** Rejects if the promise takes longer. */
export function within<T>(ms: number, promise: Promise<T>): Promise<T> {
  let timer: ReturnType<typeof setTimeout>
  const late = new Promise<never>((_resolve, reject) => {
    timer = setTimeout(() => reject(new GamemeshError('unreachable', `no answer within ${ms} ms`)), ms)
  })
  return Promise.race([promise, late]).finally(() => clearTimeout(timer))
}

/** Ends early when the signal is aborted. */
function sleep(ms: number, signal: AbortSignal | undefined): Promise<void> {
  return new Promise((resolve) => {
    const end = () => {
      clearTimeout(timer)
      signal?.removeEventListener('abort', end)
      resolve()
    }
    const timer = setTimeout(end, ms)
    signal?.addEventListener('abort', end)
  })
}

/** The servers that this client knows. Any of them answers any request. */
export class Servers {
  readonly #base: string
  readonly #token: TokenSource | undefined
  regions: readonly Region[] = []

  constructor(base: string, token: TokenSource | undefined) {
    this.#base = base
    this.#token = token
  }

  /** The given address first. */
  get urls(): string[] {
    return [...new Set([this.#base, ...this.regions.flatMap(({ url }) => url ?? [])])]
  }

  async token(): Promise<string | undefined> {
    return typeof this.#token === 'function' ? checkToken(await this.#token()) : this.#token
  }

  /** Every request can be repeated, so one without an answer goes to the next server. */
  async request<T>(method: string, path: string, options: RequestOptions = {}): Promise<T> {
    const { signal } = options
    const endMs = Date.now() + GIVE_UP_MS
    for (let attempt = 0; ; attempt++) {
      const url = this.urls[attempt % this.urls.length] ?? this.#base
      let failure: GamemeshError
      try {
        return await this.#ask(url + path, method, options)
      } catch (error) {
        signal?.throwIfAborted()
        failure =
          error instanceof GamemeshError ? error : new GamemeshError('unreachable', `${url} does not answer`)
      }
      const { code, status = 503 } = failure
      const isRetryable = code !== INVALID_ARGUMENT && (status >= 500 || status === 429)
      if (!isRetryable || Date.now() > endMs) throw failure
      await sleep(pauseMs(attempt), signal)
    }
  }

  /** Learns which regions there are, and how far away each is. The nearest comes first. */
  async measure(signal?: AbortSignal): Promise<void> {
    const { regions } = await this.request<{ regions: Region[] }>('GET', '/game/regions', { signal })
    const measured = await Promise.all(
      regions.map(async (region) => {
        const latencyMs = region.url && (await roundTripMs(region.url))
        return latencyMs ? { ...region, latencyMs } : region
      }),
    )
    this.regions = measured.sort((a, b) => (a.latencyMs ?? Infinity) - (b.latencyMs ?? Infinity) || 0)
  }

  async #ask<T>(url: string, method: string, { body, key, signal }: RequestOptions): Promise<T> {
    const token = await within(ATTEMPT_MS, this.token())
    const timeout = AbortSignal.timeout(ATTEMPT_MS)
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
    const answer = readJson(await response.text())
    if (response.ok && answer) return answer
    const { code = 'unexpected_answer', detail = `${url} is no Gamemesh server`, request_id } = answer ?? {}
    throw new GamemeshError(code, detail, response.status, request_id)
  }
}

/** Undefined for a page of something that is no server of the game. */
function readJson(text: string) {
  try {
    return JSON.parse(text)
  } catch {
    return undefined
  }
}

/** The second of two requests: the first one opens the connection. */
async function roundTripMs(url: string): Promise<number | undefined> {
  try {
    const ask = () => fetch(`${url}/game/regions`, { signal: AbortSignal.timeout(PING_MS) })
    await (await ask()).text()
    const beganMs = performance.now()
    await (await ask()).text()
    // Browsers round their clocks.
    return Math.max(0.1, Math.round((performance.now() - beganMs) * 10) / 10)
  } catch {
    return undefined
  }
}
