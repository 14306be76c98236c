/// <reference types="zod-openapi" />
import { z } from 'zod'
import { isRegionName } from '../../regions/region.ts'
import {
  isLongerThanUserId,
  isSessionId,
  MAX_MOVES_KEPT,
  MAX_USER_ID_LENGTH,
  SESSION_STATUSES,
} from '../../sessions/session.ts'
import { boundedArray } from '../../../platform/http/bounded.ts'
import { CLIENT_LOCATION_HEADER, IDEMPOTENCY_KEY_HEADER } from '../../../platform/http/headers.ts'

/** Control characters garble logs, and half a surrogate pair has no UTF-8 form: no store could give it back. */
const USER_ID = /^[^\p{Cc}\p{Cs}]*$/u
/**
 * What the API description says, in an expression that every dialect reads; the half pairs are the server's to refuse. A new
 * id has a character that is no space.
 */
const DESCRIBED_USER_ID = String.raw`^[^\x00-\x1f\x7f-\x9f]*$`
const DESCRIBED_NEW_USER_ID = String.raw`^ *[^ \x00-\x1f\x7f-\x9f][^\x00-\x1f\x7f-\x9f]*$`

const anyUserId = z
  .string('must be a string')
  .refine((text) => text !== '', 'must not be empty')
  .refine((text) => !isLongerThanUserId(text), `must be at most ${MAX_USER_ID_LENGTH} characters long`)
  .regex(USER_ID, 'must be text without control characters and broken surrogate pairs')

export const userId = anyUserId.meta({
  id: 'UserId',
  minLength: 1,
  maxLength: MAX_USER_ID_LENGTH,
  pattern: DESCRIBED_USER_ID,
  description: 'Any name that the game gives its player.',
  example: 'user123',
})

/** For new sessions only: sessions of users with a blank id may be stored, and are still listed and ended. */
export const newUserId = anyUserId
  .refine((text) => text === '' || text.trim() !== '', 'must not be blank')
  .meta({
    minLength: 1,
    maxLength: MAX_USER_ID_LENGTH,
    pattern: DESCRIBED_NEW_USER_ID,
    description:
      'Any name that the game gives its player, but not white space alone. Spaces around a name are part of it.',
    example: 'user123',
  })

export const regionName = z
  .string('must be a string')
  .refine(isRegionName, 'must be 1 to 32 of the characters a-z, 0-9 and -')
  .meta({ id: 'RegionName', pattern: '^[a-z0-9-]{1,32}$', example: 'eu' })

export const sessionId = z
  .string('must be a string')
  .refine(isSessionId, 'must be a UUID')
  .meta({ id: 'SessionId', format: 'uuid', example: '550e8400-e29b-41d4-a716-446655440000' })

/** A session id as clients send it: upper case is the same UUID (RFC 9562). */
export const sessionIdInput = z
  .string('must be a string')
  .toLowerCase()
  .pipe(sessionId)
  .meta({ override: { type: 'string', format: 'uuid' }, example: '550e8400-e29b-41d4-a716-446655440000' })

export const timestamp = z.iso.datetime().meta({
  id: 'Timestamp',
  description: 'RFC 3339, in UTC.',
  example: '2024-01-15T10:30:00.000Z',
  // The format says it; the pattern that zod makes has four lines.
  override: ({ jsonSchema }) => {
    delete jsonSchema.pattern
  },
})

export const sessionStatus = z
  .enum(SESSION_STATUSES, `must be one of ${SESSION_STATUSES.join(', ')}`)
  .meta({ id: 'SessionStatus' })

/** In degrees. */
export const location = z.object(
  {
    latitude: z.number('must be a number').min(-90, 'must be at least -90').max(90, 'must be at most 90'),
    longitude: z
      .number('must be a number')
      .min(-180, 'must be at least -180')
      .max(180, 'must be at most 180'),
  },
  'must be an object with latitude and longitude',
)

export const MAX_MEASURED_REGIONS = 32
const MAX_LATENCY_MS = 60_000

const latencies = z
  .record(
    regionName,
    z
      .number('must be a number')
      .min(0, 'must not be negative')
      .max(MAX_LATENCY_MS, `must be at most ${MAX_LATENCY_MS}`),
    {
      error: ({ code }) =>
        code === 'invalid_key'
          ? 'must be the name of a region: 1 to 32 of the characters a-z, 0-9 and -'
          : 'must be an object with a number for each region',
    },
  )
  .refine(
    (measured) => Object.keys(measured).length <= MAX_MEASURED_REGIONS,
    `must have at most ${MAX_MEASURED_REGIONS} regions`,
  )
  .meta({
    maxProperties: MAX_MEASURED_REGIONS,
    description: 'Round trips from the player to regions, in milliseconds. Some placement policies use them.',
    example: { eu: 24, us: 110 },
  })

export const startRequest = z
  .object({
    user_id: newUserId,
    region: regionName.optional().meta({ description: 'Where the player would like to play.' }),
    latencies_ms: latencies.optional(),
    location: location
      .optional()
      .meta({ description: 'Where the player is. Some placement policies use it.' }),
  })
  .meta({ id: 'StartRequest' })

/** Strict, because main also checks the answers of regional servers with it. */
export const startAnswer = z
  .strictObject({
    session_id: sessionId,
    user_id: userId,
    region: regionName,
    started_at: timestamp,
    status: sessionStatus,
  })
  .meta({ id: 'StartedSession' })

export const IDEMPOTENCY_KEY = /^[\x21-\x7e]{1,255}$/

export const startHeaders = z.object({
  [IDEMPOTENCY_KEY_HEADER]: z.string().regex(IDEMPOTENCY_KEY).optional().meta({
    description: 'Makes the start repeatable: the same user and key always give the same session.',
  }),
  [CLIENT_LOCATION_HEADER]: z.string().optional().meta({
    description:
      "The player's latitude and longitude, for proxies that know them. It counts if the body has no `location`; other texts are ignored.",
    example: '52.5,13.4',
  }),
})

export const sessionParams = z.object({ session_id: sessionIdInput })

export const liveQuery = z.object({
  after: z
    .string('must be given once')
    .refine((text) => /^\d{1,15}$/.test(text), 'must be the version of the last message')
    .transform(Number)
    .default(0)
    .meta({
      override: { type: 'integer', minimum: 0, default: 0 },
      description: 'The `version` of the session that the client knows: it is not sent again.',
    }),
})

export const exitRequest = z.object({ session_id: sessionIdInput }).meta({ id: 'ExitRequest' })

export const exitAnswer = z
  .strictObject({
    session_id: sessionId,
    user_id: userId,
    exited_at: timestamp,
    status: z
      .enum(['exited', 'expired'])
      .meta({ description: '`expired` when the session was over before the exit came.' }),
  })
  .meta({ id: 'ExitedSession' })

export const moveRequest = z
  .object({ region: regionName.meta({ description: 'Where the session goes on.' }) })
  .meta({ id: 'MoveRequest' })

export const sessionView = z
  .strictObject({
    session_id: sessionId,
    user_id: userId,
    region: regionName,
    started_at: timestamp,
    status: sessionStatus,
    epoch: z.int().min(1).optional().meta({
      description: 'How often the session has moved to another region; absent until it does.',
    }),
    exited_at: timestamp.optional().meta({ description: 'Present once the session has ended.' }),
  })
  .meta({ id: 'Session' })

export const sessionWithMoves = sessionView
  .extend({
    moves: boundedArray(
      z.strictObject({ from: regionName, to: regionName, moved_at: timestamp }),
      MAX_MOVES_KEPT,
    )
      .optional()
      .meta({ description: 'The last moves, newest first; absent until the session moves.' }),
  })
  .meta({ id: 'SessionWithMoves' })

export const heartbeatAnswer = startAnswer
  .extend({
    expires_at: timestamp.optional().meta({
      description:
        'When the session is over unless there is another heartbeat; absent when sessions do not expire.',
    }),
  })
  .meta({ id: 'LivingSession' })

export const sessionPage = z
  .strictObject({
    sessions: z.array(sessionView),
    next_cursor: z.string().optional().meta({
      description:
        'Where the next page begins. Absent on the last page; a page may be empty and not the last.',
    }),
  })
  .meta({ id: 'SessionPage' })

export type StartAnswer = z.infer<typeof startAnswer>
export type ExitAnswer = z.infer<typeof exitAnswer>
export type HeartbeatAnswer = z.infer<typeof heartbeatAnswer>
export type SessionView = z.infer<typeof sessionView>
export type SessionWithMovesView = z.infer<typeof sessionWithMoves>
export type SessionPageView = z.infer<typeof sessionPage>
