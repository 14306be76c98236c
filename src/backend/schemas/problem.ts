/// <reference types="zod-openapi" />
import { z } from 'zod'
import { boundedArray, boundedString } from '../../platform/http/bounded.ts'
import { type FieldError, PROBLEM_KINDS } from '../../platform/http/problems.ts'
import { regionName, sessionId } from './session.ts'

const MAX_FIELD_PATH_LENGTH = 256

export const fieldError = z.strictObject({
  path: boundedString(MAX_FIELD_PATH_LENGTH).meta({ example: 'user_id' }),
  message: boundedString(512).meta({ example: 'must be a string' }),
})

export const MAX_LISTED_ERRORS = 32
export const MAX_LISTED_REGIONS = 1_000

/**
 * Accepts unknown error codes, so that the main server can relay a third-party server's rejections. The OpenAPI
 * document lists only the known codes.
 */
const problemCode = z
  .string()
  .regex(/^[a-z_]{1,64}$/)
  .meta({
    id: 'ProblemCode',
    enum: Object.keys(PROBLEM_KINDS),
    description:
      'A stable identifier for the error. Newer servers may add codes, so handle an unknown code by its HTTP status.',
    example: 'session_not_found',
  })

export const problemDocument = z
  .strictObject({
    type: boundedString(256).meta({ example: 'urn:gamemesh:problem:session_not_found' }),
    title: boundedString(256),
    status: z.int().min(400).max(599),
    detail: boundedString(2048),
    code: problemCode,
    request_id: boundedString(128),
    limit: boundedString(64).optional().meta({
      description:
        'The name of the limit that caused a 429 or 503. The reference lists the names, and newer servers may add more.',
      example: 'player_requests',
    }),
    errors: boundedArray(fieldError, MAX_LISTED_ERRORS)
      .optional()
      .meta({ description: 'The invalid fields of the request.' }),
    session_id: sessionId.optional().meta({
      description: 'The user’s active session. Set for `active_session_exists`.',
    }),
    region: regionName
      .optional()
      .meta({ description: 'The region of the user’s active session. Set for `active_session_exists`.' }),
    known_regions: boundedArray(regionName, MAX_LISTED_REGIONS)
      .optional()
      .meta({ description: 'The valid region names, sorted. Set for `region_not_found`.' }),
  })
  .meta({ id: 'Problem', description: 'An error, as an RFC 9457 problem document.' })

export const retryHeaders = z.object({
  'retry-after': z
    .int()
    .min(0)
    .optional()
    .meta({ description: 'The number of seconds to wait before retrying.' }),
})

/** A body can have thousands of validation errors, so a response lists only the first few. */
const MAX_FIELD_ERRORS = 8

export function fieldErrors({ issues }: z.ZodError): FieldError[] {
  return issues
    .flatMap((issue) =>
      issue.code === 'unrecognized_keys'
        ? issue.keys.map((key) => ({ path: [...issue.path, key], message: 'is not a known field' }))
        : [issue],
    )
    .slice(0, MAX_FIELD_ERRORS)
    .map(({ path, message }) => ({
      path: path.join('.').slice(0, MAX_FIELD_PATH_LENGTH).toWellFormed(),
      message,
    }))
}
