import { INVALID_ARGUMENT } from './arguments.ts'
import { GamemeshError } from './errors.ts'
import { RetryBudget } from './retry-budget.ts'

export const ATTEMPT_TIMEOUT_MS = 5_000
export const RETRY_TIMEOUT_MS = 30_000
const BASE_BACKOFF_MS = 100
const MAX_BACKOFF_MS = 5_000

/** A cooldown can last minutes, so the game should show it instead of waiting. Failed rules would fail again. */
const PERMANENT_CODES = [INVALID_ARGUMENT, 'cooldown', 'rules_failed']

export const UNEXPECTED_RESPONSE = 'unexpected_response'

/** Uses exponential backoff with jitter, so that players do not all reconnect at once when a server fails. */
export function retryDelayMs(attempt: number, baseMs = BASE_BACKOFF_MS, maxMs = MAX_BACKOFF_MS): number {
  return Math.min(maxMs, baseMs * 2 ** attempt) * (0.5 + Math.random() / 2)
}

/** Avoids `crypto.randomUUID`, which is not available on pages served over plain HTTP. */
export function newIdempotencyKey(): string {
  return crypto.getRandomValues(new Uint32Array(4)).join('-')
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
export function sleep(ms: number, signal: AbortSignal | undefined): Promise<void> {
  return new Promise((resolve) => {
    const wake = () => {
      clearTimeout(timer)
      signal?.removeEventListener('abort', wake)
      resolve()
    }
    const timer = setTimeout(wake, ms)
    signal?.addEventListener('abort', wake)
    if (signal?.aborted) wake()
  })
}

export function isTemporary({ code, status = 503 }: GamemeshError): boolean {
  return !PERMANENT_CODES.includes(code) && (status >= 500 || status === 408 || status === 429)
}

/**
 * Retries `work` after transient failures, for `timeoutMs` or until the signal aborts. Each retry waits for its
 * backoff, for the time that the server requested, and for the budget.
 */
export async function retry<T>(
  work: () => Promise<T>,
  signal: AbortSignal | undefined,
  budget = new RetryBudget(),
  timeoutMs = () => RETRY_TIMEOUT_MS,
): Promise<T> {
  const startMs = Date.now()
  for (let attempt = 0; ;) {
    try {
      return await work()
    } catch (error) {
      signal?.throwIfAborted()
      // A failed request always throws a `GamemeshError`, so any other error must have come from the game's token
      // function.
      const failure =
        error instanceof GamemeshError
          ? error
          : new GamemeshError('unreachable', 'The token function failed.')
      const earliestMs = Date.now() + failure.retryAfterMs * (1 + Math.random() / 2)
      do {
        if (!isTemporary(failure) || Math.max(Date.now(), earliestMs) >= startMs + timeoutMs()) throw failure
        await sleep(Math.max(earliestMs - Date.now(), retryDelayMs(attempt++)), signal)
        signal?.throwIfAborted()
      } while (!budget.trySpend())
    }
  }
}

/** Sends one request. Every failure is a `GamemeshError`. */
export async function fetchJson<T>(
  url: string,
  init: RequestInit,
  timeoutMs = ATTEMPT_TIMEOUT_MS,
): Promise<T> {
  const timeout = AbortSignal.timeout(timeoutMs)
  const signal = init.signal ? AbortSignal.any([init.signal, timeout]) : timeout
  let response: Response
  let json
  try {
    response = await fetch(url, { ...init, signal })
    json = tryParseJson(await response.text())
  } catch {
    // This reference to `timeout` also keeps the signal from being garbage collected. Garbage collection would cancel
    // the signal's timer.
    throw new GamemeshError('unreachable', `${url} ${timeout.aborted ? 'timed out' : 'did not respond'}.`)
  }
  if (response.ok && json) return json
  const { code = UNEXPECTED_RESPONSE, detail = `${url} is not a Gamemesh server.` } = json ?? {}
  const retryAfterMs = 1_000 * Number(response.headers.get('retry-after')) || 0
  throw new GamemeshError(code, detail, response.status, json, retryAfterMs)
}

/** Returns undefined if the body is not JSON, such as an error page from a proxy. */
function tryParseJson(text: string) {
  try {
    return JSON.parse(text)
  } catch {
    return undefined
  }
}
