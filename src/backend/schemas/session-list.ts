/// <reference types="zod-openapi" />
import { z } from 'zod'
import type { ListPosition } from '../sessions/ports.ts'
import { isSessionId } from '../sessions/session.ts'
import { baseRegionName, sessionStatus, userId } from './session.ts'

export const MAX_PAGE_SIZE = 200
export const DEFAULT_PAGE_SIZE = 50

/** Returns the `limit` parameter of a list of `items`. */
export function pageSize(items: string, maximum: number, defaultSize: number) {
  return z
    .string('must appear only once')
    .refine(
      (value) => /^[1-9]\d*$/.test(value) && Number(value) <= maximum,
      `must be a whole number from 1 to ${maximum}`,
    )
    .transform(Number)
    .default(defaultSize)
    .meta({
      override: { type: 'integer', minimum: 1, maximum, default: defaultSize },
      description: `The maximum number of ${items} to return.`,
    })
}

const cursor = z
  .string('must appear only once')
  .transform(decodeCursor)
  .refine(Boolean, { error: 'must be the next_cursor value from a previous page', abort: true })
  .meta({
    override: { type: 'string', minLength: 1 },
    description: 'The `next_cursor` value from the previous page.',
  })

export const sessionListQuery = z
  .strictObject({
    user_id: userId
      .optional()
      .meta({ description: 'List this user’s sessions. Cannot be combined with `region`.' }),
    // `region` has no example. Swagger UI would prefill both `user_id` and `region`, and that combination is invalid.
    region: baseRegionName
      .optional()
      .meta({ description: 'List this region’s active sessions. Requires `status=active`.' }),
    status: sessionStatus.optional(),
    limit: pageSize('sessions', MAX_PAGE_SIZE, DEFAULT_PAGE_SIZE),
    cursor: cursor.optional(),
  })
  .refine((query) => (query.user_id === undefined) !== (query.region === undefined), {
    path: ['user_id'],
    message: 'or region is required, but not both',
  })
  .refine((query) => query.region === undefined || query.status === 'active', {
    path: ['status'],
    message: 'must be active when region is set',
  })

/** Encodes a list position as an opaque, URL-safe string. */
export function encodeCursor(position: ListPosition): string {
  return Buffer.from(`${position.startedAtMs}.${position.sessionId}`).toString('base64url')
}

const CURSOR = /^(\d{1,15})\.(.{36})$/
/** The length of an encoded cursor, which consists of up to 15 digits, a dot and a UUID. */
const MAX_CURSOR_LENGTH = 70
/** The end of the year 9999, the latest time that RFC 3339 can represent. Stores do not have to support later times. */
const MAX_TIMESTAMP_MS = 253_402_300_799_999

/** Returns `undefined` for any string that `encodeCursor` could not have produced. */
export function decodeCursor(value: string): ListPosition | undefined {
  if (value.length > MAX_CURSOR_LENGTH) return undefined
  const [, startedAt = '', sessionId = ''] =
    CURSOR.exec(Buffer.from(value, 'base64url').toString('latin1')) ?? []
  const position = { startedAtMs: Number(startedAt), sessionId }
  if (!isSessionId(sessionId) || position.startedAtMs > MAX_TIMESTAMP_MS) return undefined
  return encodeCursor(position) === value ? position : undefined
}
