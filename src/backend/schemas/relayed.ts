import { z } from 'zod'
import { isDeeperThan } from '../../base/exact-json.ts'
import { boundedArray } from '../../platform/http/bounded.ts'
import { fieldError, MAX_LISTED_ERRORS, problemDocument } from './problem.ts'
import { startResponse } from './session.ts'

/** Serializing a much deeper value would overflow the stack. */
const MAX_FIELD_DEPTH = 31

/** A regional server can be newer than the main server, which therefore relays its unknown fields to the client. */
const unknownField = z.unknown().refine((value) => !isDeeperThan(value, MAX_FIELD_DEPTH))

export const relayedSession = startResponse.catchall(unknownField)
export const relayedProblem = problemDocument
  .extend({ errors: boundedArray(fieldError.catchall(unknownField), MAX_LISTED_ERRORS).optional() })
  .catchall(unknownField)
