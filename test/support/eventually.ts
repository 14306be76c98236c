import { setTimeout as sleep } from 'node:timers/promises'
import { errorMessage } from '#src/base/errors.ts'

const FIRST_POLL_MS = 5
const MAX_POLL_MS = 100
/** The timeout is generous because only a failing test reaches it. */
const TIMEOUT_MS = 120_000

type Result<T> = T | undefined | null | false

/**
 * Polls until `check` returns something other than `undefined`, `null` or `false`, and returns that value.
 * A check that throws is retried too, so it can use `expect`. The last error becomes the cause of the timeout.
 */
export async function eventually<T>(what: string, check: () => Result<T> | Promise<Result<T>>): Promise<T> {
  const deadlineMs = performance.now() + TIMEOUT_MS
  let pollMs = FIRST_POLL_MS
  let cause: unknown

  while (performance.now() < deadlineMs) {
    try {
      const result = await check()
      if (result !== undefined && result !== null && result !== false) return result
    } catch (error) {
      cause = error
    }
    await sleep(pollMs)
    pollMs = Math.min(pollMs * 1.5, MAX_POLL_MS)
  }

  // The test runner does not print an error's cause, so the message repeats it.
  const lastError = cause === undefined ? '' : `. The last error was: ${errorMessage(cause)}`
  throw new Error(`${what}: not within ${TIMEOUT_MS} ms${lastError}`, { cause })
}
