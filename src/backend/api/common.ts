import { z } from 'zod'
import type { ZodOpenApiResponseObject } from 'zod-openapi'
import { RequestRejectedError } from '../../platform/http/problems.ts'
import { JSON_TYPE, PROBLEM_TYPE } from '../../platform/http/headers.ts'
import { type FieldError, MAX_FIELD_PATH_LENGTH, problemDocument } from '../../platform/http/problem.ts'
import { sessionIdInput } from './schemas/session.ts'

/** A body can be wrong in thousands of places; the first few are enough to mend it. */
const MAX_FIELD_ERRORS = 8

/** The input as the schema returns it, without fields that the schema does not name. Invalid input is refused. */
export function validated<Schema extends z.ZodType>(schema: Schema, input: unknown): z.output<Schema> {
  const result = schema.safeParse(input)
  if (result.success) return result.data
  const errors = result.error.issues.slice(0, MAX_FIELD_ERRORS).map(fieldError)
  const detail = errors.map(({ path, message }) => `${path} ${message}`).join('; ')
  throw new RequestRejectedError('invalid_request', detail, { errors })
}

function fieldError(issue: z.core.$ZodIssue): FieldError {
  return { path: issue.path.join('.').slice(0, MAX_FIELD_PATH_LENGTH), message: issue.message }
}

/** Of routes for one session. */
export const sessionPath = z.object({ session_id: sessionIdInput })

/** RFC 3339, UTC. */
export function rfc3339(ms: number): string {
  return new Date(ms).toISOString()
}

/** Pieces of the OpenAPI operations. */

export function jsonAnswer(description: string, schema: z.ZodType): ZodOpenApiResponseObject {
  return { description, content: { [JSON_TYPE]: { schema } } }
}

export function problemAnswer(description: string): ZodOpenApiResponseObject {
  return { description, content: { [PROBLEM_TYPE]: { schema: problemDocument } } }
}

export function jsonBody(schema: z.ZodType) {
  return { required: true, content: { [JSON_TYPE]: { schema } } }
}

export const REJECTED_BODY = {
  400: problemAnswer('The request is not valid.'),
  413: problemAnswer('The body is too large.'),
  415: problemAnswer('The body is not JSON in UTF-8, or it is compressed.'),
}

export const UNAVAILABLE = problemAnswer('Try again after the seconds that Retry-After names.')
