/// <reference types="zod-openapi" />
import { z } from 'zod'
import { boundedArray, boundedString } from '../../../platform/http/bounded.ts'
import { regionName, sessionId } from './session.ts'

export const MAX_FIELD_PATH_LENGTH = 256

const fieldError = z.strictObject({
  path: boundedString(MAX_FIELD_PATH_LENGTH).meta({ example: 'user_id' }),
  message: boundedString(512).meta({ example: 'must be a string' }),
})

export const MAX_LISTED_REGIONS = 1_000

/** RFC 9457. Strict, because main also checks the refusals of regional servers with it. */
export const problemDocument = z
  .strictObject({
    type: boundedString(256).meta({ example: 'urn:gamemesh:problem:session_not_found' }),
    title: boundedString(256),
    status: z.int().min(400).max(599),
    detail: boundedString(2048),
    code: z
      .string()
      .regex(/^[a-z_]{1,64}$/)
      .meta({ description: 'Stable: programs decide by this one.', example: 'session_not_found' }),
    request_id: boundedString(128),
    errors: boundedArray(fieldError, 32)
      .optional()
      .meta({ description: 'What is wrong with which field of the request.' }),
    session_id: sessionId.optional().meta({
      description: 'With `active_session_exists`: the session that the user is in.',
    }),
    region: regionName.optional().meta({ description: 'With `active_session_exists`: where it is.' }),
    known_regions: boundedArray(regionName, MAX_LISTED_REGIONS)
      .optional()
      .meta({ description: 'With `region_not_found`: the known regions, sorted by name.' }),
  })
  .meta({ id: 'Problem', description: 'An error, as an RFC 9457 problem document.' })

export type ProblemDocument = z.infer<typeof problemDocument>
