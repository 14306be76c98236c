import assert from 'node:assert/strict'
import { PROBLEM_TYPE } from '#src/platform/http/headers.ts'
import { parseWithEscapedKeys } from '#src/base/exact-json.ts'
import { stateProblem, ticketProblem } from '#src/backend/schemas/match.ts'

export interface Response {
  readonly status: number
  readonly headers: Readonly<Record<string, unknown>>
  readonly body: string
}

/**
 * Matches error messages from the JavaScript engine. In a problem document or a log line, they reveal a bug that a
 * `catch` has hidden.
 */
export const ENGINE_ERROR =
  /TypeError|RangeError|Cannot (read|convert|destructure|mix)|is not (a function|iterable)|call stack|Invalid URL/

const anyProblem = ticketProblem.or(stateProblem)

/** Throws unless the response is a success, or a 4xx with a valid problem document. */
export function isAccepted({ status, headers, body }: Response): boolean {
  if (status < 300) return true
  assert(status >= 400 && status < 500, `the server failed with ${status}: ${body}`)
  assert(status !== 429, `a limit kept the input from the parser: ${body}`)
  assert.equal(String(headers['content-type']).split(';')[0], PROBLEM_TYPE)
  const problem = anyProblem.parse(JSON.parse(body))
  assert.equal(problem.status, status)
  assert.doesNotMatch(problem.detail, ENGINE_ERROR)
  return false
}

/** The body of a response that must succeed. */
export function bodyOf(response: Response): Exact {
  assert(isAccepted(response), response.body)
  return parseExactly(response.body)
}

/** Parsed JSON whose shape the assertions check. */
// oxlint-disable-next-line typescript/no-explicit-any
export type Exact = any

/** Parses JSON so that equal results mean equal data: an integer keeps all its digits, and `-0` equals `0`. */
export function parseExactly(json: string): Exact {
  return parseWithEscapedKeys(json, (_key, value, { source = '' }) => {
    if (typeof value !== 'number') return value
    return /^-?\d{16,}$/.test(source) && String(value) !== source ? BigInt(source) : value + 0
  })
}

/** Asserts that a stored player has the score and metadata that were sent. Empty metadata is not stored. */
export function assertSamePlayer(stored: Exact, sent: Exact): void {
  assert.deepEqual([stored.score, stored.metadata ?? {}], [sent.score, sent.metadata ?? {}])
}
