import { z } from 'zod'
import { boundedArray } from '../../platform/http/bounded.ts'
import { fieldError, MAX_LISTED_ERRORS, problemDocument } from './problem.ts'
import { startResponse } from './session.ts'

/** Serializing a much deeper value would overflow the stack. */
const MAX_FIELD_DEPTH = 32

/** A regional server can be newer than the main server, which therefore relays its unknown fields to the client. */
const unknownField = z.unknown().refine((value) => isShallowerThan(MAX_FIELD_DEPTH, value))

export const relayedSession = startResponse.catchall(unknownField)
export const relayedProblem = problemDocument
  .extend({ errors: boundedArray(fieldError.catchall(unknownField), MAX_LISTED_ERRORS).optional() })
  .catchall(unknownField)

function isShallowerThan(depth: number, value: unknown): boolean {
  if (typeof value !== 'object' || value === null) return true
  return depth > 1 && Object.values(value).every((child) => isShallowerThan(depth - 1, child))
}
