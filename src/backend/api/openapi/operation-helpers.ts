import type { z } from 'zod'
import type { ZodOpenApiOperationObject, ZodOpenApiResponseObject } from 'zod-openapi'
import type { Role } from '../../../platform/http/callers.ts'
import { JSON_TYPE, PROBLEM_TYPE } from '../../../platform/http/headers.ts'
import { problemDocument, retryHeaders } from '../../schemas/problem.ts'

/** Describes one route. A test checks that the operations match the app's routes. */
export interface Operation extends ZodOpenApiOperationObject {
  readonly method: 'get' | 'put' | 'post' | 'delete'
  readonly path: string
  /** The roles that the route passes to `allow`. Absent if the route is public. */
  readonly roles?: readonly Role[]
  /** True if the route also accepts the `server_token` of the match's game server. */
  readonly acceptsServerToken?: boolean
}

export function jsonResponse(description: string, schema: z.ZodType): ZodOpenApiResponseObject {
  return { description, content: { [JSON_TYPE]: { schema } } }
}

export function problemResponse(
  description: string,
  schema: z.ZodType = problemDocument,
): ZodOpenApiResponseObject {
  return { description, content: { [PROBLEM_TYPE]: { schema } } }
}

export function retryableResponse(description: string): ZodOpenApiResponseObject {
  return { ...problemResponse(description), headers: retryHeaders }
}

export function jsonBody(schema: z.ZodType) {
  return { required: true, content: { [JSON_TYPE]: { schema } } }
}

export const BODY_ERRORS = {
  400: problemResponse('The request is invalid.'),
  413: problemResponse('The body is too large.'),
  415: problemResponse('The body must be uncompressed JSON in UTF-8.'),
}

export const UNAVAILABLE = retryableResponse('The service is temporarily unavailable. Retry the request.')

export const AUTH_ERRORS = {
  401: problemResponse('The token is missing or invalid.'),
  403: problemResponse('The token does not allow this operation, or belongs to another user or region.'),
}

export const RATE_LIMITED = retryableResponse('The caller exceeded the rate limit.')
export const OTHER_ERROR = problemResponse('Any other error, such as 500 `internal`.')
