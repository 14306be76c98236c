/// <reference types="zod-openapi" />
import { z } from 'zod'
import type { PlacedStartRequest } from '../regions/ports.ts'
import { isRegionName } from '../regions/region.ts'
import type { KeepAliveResult } from '../sessions/ports.ts'
import {
  exceedsUserIdLength,
  isSessionId,
  MAX_RELOCATIONS_KEPT,
  MAX_USER_ID_LENGTH,
  type Relocation,
  type Session,
  type SessionExit,
  SESSION_STATUSES,
} from '../sessions/session.ts'
import { boundedArray } from '../../platform/http/bounded.ts'
import { CLIENT_LOCATION_HEADER, IDEMPOTENCY_KEY_HEADER } from '../../platform/http/headers.ts'

/** Excludes control characters, which garble logs, and lone surrogates, which cannot be stored as UTF-8. */
const USER_ID = /^[^\p{Cc}\p{Cs}]*$/u

// The pattern below is for the OpenAPI document. It allows lone surrogates, because no portable regex
// syntax excludes them.
const CONTROLS = String.raw`\x00-\x1f\x7f-\x9f`
/** The characters that `trim` removes, other than control characters. */
const SPACES = ' \u00a0\u1680\u2000-\u200a\u2028\u2029\u202f\u205f\u3000\ufeff'
const USER_ID_PATTERN = `^[${SPACES}]*[^${SPACES}${CONTROLS}][^${CONTROLS}]*$`

export const userId = z
  .string('must be a string')
  .refine((value) => value !== '', 'must not be empty')
  .refine((value) => !exceedsUserIdLength(value), `must be at most ${MAX_USER_ID_LENGTH} characters long`)
  .regex(USER_ID, 'must not contain control characters or lone surrogates')
  .refine((value) => value === '' || value.trim() !== '', 'must not be blank')
  .meta({
    id: 'UserId',
    minLength: 1,
    maxLength: MAX_USER_ID_LENGTH,
    pattern: USER_ID_PATTERN,
    description:
      'Your game’s identifier for the player. It cannot be blank. Leading and trailing spaces are not trimmed.',
    example: 'user123',
  })

export const baseRegionName = z
  .string('must be a string')
  .refine(isRegionName, 'must be 1 to 32 lowercase letters, digits or hyphens')
  .meta({ pattern: '^[a-z0-9-]{1,32}$' })

export const regionName = baseRegionName.meta({ id: 'RegionName', example: 'eu' })

export const sessionId = z
  .string('must be a string')
  .refine(isSessionId, 'must be a UUID')
  .meta({ id: 'SessionId', format: 'uuid', example: '550e8400-e29b-41d4-a716-446655440000' })

/** Accepts uppercase session IDs, because UUIDs are case-insensitive (RFC 9562). */
export const sessionIdInput = z
  .string('must be a string')
  .toLowerCase()
  .pipe(sessionId)
  .meta({ override: { type: 'string', format: 'uuid' }, example: '550e8400-e29b-41d4-a716-446655440000' })

export const timestamp = z.iso.datetime().meta({
  id: 'Timestamp',
  description: 'An RFC 3339 timestamp in UTC.',
  example: '2024-01-15T10:30:00.000Z',
  // Omit the very long pattern that zod generates, because `format` already describes the value.
  override: ({ jsonSchema }) => {
    delete jsonSchema.pattern
  },
})

export function rfc3339(ms: number): string {
  return new Date(ms).toISOString()
}

export const sessionStatus = z
  .enum(SESSION_STATUSES, `must be one of ${SESSION_STATUSES.join(', ')}`)
  .meta({ id: 'SessionStatus' })

/** Coordinates in degrees. */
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

export const latencies = z
  .record(
    regionName,
    z
      .number('must be a number')
      .min(0, 'must not be negative')
      .max(MAX_LATENCY_MS, `must be at most ${MAX_LATENCY_MS}`),
    {
      error: ({ code }) =>
        code === 'invalid_key'
          ? 'must be a region name: 1 to 32 lowercase letters, digits or hyphens'
          : 'must be an object with a number for each region',
    },
  )
  .refine(
    (byRegion) => Object.keys(byRegion).length <= MAX_MEASURED_REGIONS,
    `must have at most ${MAX_MEASURED_REGIONS} regions`,
  )
  .meta({
    maxProperties: MAX_MEASURED_REGIONS,
    description:
      'The player’s round-trip time to each region, in milliseconds. Some placement policies use it.',
    example: { eu: 24, us: 110 },
  })

export const IDEMPOTENCY_KEY = /^[\x21-\x7e]{1,255}$/

export const startHeaders = z.object({
  [IDEMPOTENCY_KEY_HEADER]: z.string().regex(IDEMPOTENCY_KEY).optional().meta({
    description: 'Makes the request safe to retry: the same user and key always return the same session.',
  }),
  [CLIENT_LOCATION_HEADER]: z.string().optional().meta({
    description:
      'The player’s latitude and longitude, usually set by a proxy. Ignored if it is malformed or if the body has a `location`.',
    example: '52.5,13.4',
  }),
})

export const sessionParams = z.object({ session_id: sessionIdInput })
export const userParams = z.object({ user_id: userId })

const REGION_LIST = new RegExp(`^[a-z0-9-]{1,32}(,[a-z0-9-]{1,32}){0,${MAX_MEASURED_REGIONS - 1}}$`)
const REGION_LIST_ERROR = `must be 1 to ${MAX_MEASURED_REGIONS} region names, separated by commas`

export const nearestRegions = z
  .string(REGION_LIST_ERROR)
  .regex(REGION_LIST, REGION_LIST_ERROR)
  .transform((names) => names.split(','))

/** A query parameter of up to 15 digits, which a number can hold exactly. */
export function queryInteger(message: string) {
  return z
    .string('must appear only once')
    .refine((value) => /^\d{1,15}$/.test(value), message)
    .transform(Number)
}

/** A value that only labels a metric must never reject a socket. */
const clientDetail = z.string().optional().catch(undefined)

/**
 * Unknown parameters are ignored. A browser cannot read why a handshake failed, so a newer client would retry forever.
 */
export const liveQuery = z.object({
  client: clientDetail.meta({
    description:
      'The client library: `javascript`, `csharp`, `godot`, or `custom` for your own. It only labels a metric.',
    example: 'custom',
  }),
  client_version: clientDetail.meta({
    description: 'The version of Gamemesh that the client was built for. It only labels a metric.',
    example: '0.1.0',
  }),
  after: queryInteger('must be the version from the last session message')
    .default(0)
    .meta({
      override: { type: 'integer', minimum: 0, maximum: 999_999_999_999_999, default: 0 },
      description:
        'The last session `version` that the client received. The server does not send that version again.',
    }),
  generation: queryInteger('must be the generation from the last session message')
    .optional()
    .meta({
      override: { type: 'integer', minimum: 0, maximum: 999_999_999_999_999 },
      description:
        'The `generation` of the last session message. If the cluster has since been restored from a backup, the server closes the socket with 4410.',
    }),
  nearest: nearestRegions.optional().meta({
    description:
      'The regions in order of the player’s latency, nearest first. A failover or drain relocates the session to the first one that can accept it.',
    example: 'us,eu,asia',
  }),
  unreachable: baseRegionName.optional().meta({
    description:
      'The session’s region, if the client cannot reach it. If this server cannot reach it either, the session relocates at once.',
  }),
  playing: z.literal('true', 'must be true').optional().meta({
    description:
      'Send it while the player is in a running match. An overloaded server then resumes the match before it relocates the session.',
  }),
  queued: z.literal('true', 'must be true').optional().meta({
    description:
      'Requests a `queued` message every 2 seconds while the socket waits for a busy server to admit it.',
  }),
})

/** Describes the WebSocket handshake for the OpenAPI document only. The `ws` package validates the handshake. */
export const liveHeaders = z.object({
  connection: z.literal('Upgrade'),
  upgrade: z.literal('websocket'),
  'sec-websocket-version': z.literal('13'),
  'sec-websocket-key': z.string().regex(/^[A-Za-z0-9+/]{22}==$/),
})

// The bodies of the session routes, and their conversions to and from the domain model. This is the only place in the
// API that lists a session's fields.

export const startRequest = z
  .object({
    user_id: userId,
    // Go and C# clients send an empty string or null for a field that is not set.
    region: z
      .union([regionName, z.literal(''), z.null()], 'must be a string')
      .optional()
      .meta({ description: 'The player’s preferred region. An empty string or null means no preference.' }),
    latencies_ms: latencies.optional(),
    location: location
      .optional()
      .meta({ description: 'The player’s location. Some placement policies use it.' }),
  })
  .meta({ id: 'StartRequest' })

/** Converts a validated body. The caller adds the session ID. */
export function toStartRequest(
  body: z.output<typeof startRequest>,
): Omit<PlacedStartRequest, 'sessionId' | 'idFrom' | 'mayRepeat'> {
  // Only placement needs the player's latencies and location, so regional servers do not receive them.
  const { region, latencies_ms: latenciesMs, location: playerLocation, ...forwardedBody } = body
  return {
    userId: body.user_id,
    forwardedBody: { ...forwardedBody, ...(region && { region }) },
    ...(region && { preferredRegion: region }),
    ...(latenciesMs && { latenciesMs: new Map(Object.entries(latenciesMs)) }),
    ...(playerLocation && { location: playerLocation }),
  }
}

/** The fields that every view of a session has. */
export const startResponse = z
  .strictObject({
    session_id: sessionId,
    user_id: userId,
    region: regionName,
    started_at: timestamp,
    status: sessionStatus,
  })
  .meta({ id: 'StartedSession' })

export function startView(session: Session): z.infer<typeof startResponse> {
  return {
    session_id: session.sessionId,
    user_id: session.userId,
    region: session.region,
    started_at: rfc3339(session.startedAtMs),
    status: session.status,
  }
}

const sessionResponse = startResponse
  .extend({
    epoch: z.int().min(1).optional().meta({
      description:
        'The number of times the session has relocated to another region. Absent if it has never relocated.',
    }),
    exited_at: timestamp.optional().meta({ description: 'Present once the session has ended.' }),
  })
  .meta({ id: 'Session' })

export function sessionView(session: Session): z.infer<typeof sessionResponse> {
  return {
    ...startView(session),
    ...(session.epoch > 0 && { epoch: session.epoch }),
    ...(session.status !== 'active' && { exited_at: rfc3339(session.exitedAtMs) }),
  }
}

export const relocationRequest = z
  .strictObject({ region: regionName.meta({ description: 'The destination region.' }) })
  .meta({ id: 'RelocationRequest' })

export const sessionWithRelocations = sessionResponse
  .extend({
    relocations: boundedArray(
      z.strictObject({ from: regionName, to: regionName, relocated_at: timestamp }),
      MAX_RELOCATIONS_KEPT,
    )
      .optional()
      .meta({
        description: 'The most recent relocations, newest first. Absent if the session has never relocated.',
      }),
  })
  .meta({ id: 'SessionWithRelocations' })

export function relocatedSessionView(
  session: Session,
  relocations: readonly Relocation[],
): z.infer<typeof sessionWithRelocations> {
  return {
    ...sessionView(session),
    relocations: relocations.map(({ from, to, atMs }) => ({ from, to, relocated_at: rfc3339(atMs) })),
  }
}

export const heartbeatResponse = startResponse
  .extend({
    expires_at: timestamp.optional().meta({
      description:
        'When the session expires unless it gets another heartbeat. Absent if sessions do not expire.',
    }),
  })
  .meta({ id: 'LivingSession' })

export function heartbeatView({ session, expiresAtMs }: KeepAliveResult): z.infer<typeof heartbeatResponse> {
  return { ...startView(session), ...(expiresAtMs !== undefined && { expires_at: rfc3339(expiresAtMs) }) }
}

export const exitRequest = z.object({ session_id: sessionIdInput }).meta({ id: 'ExitRequest' })

export const exitResponse = z
  .strictObject({
    session_id: sessionId,
    user_id: userId,
    exited_at: timestamp,
    status: z
      .enum(['exited', 'expired'])
      .meta({ description: '`expired` if the session expired before this request.' }),
  })
  .meta({ id: 'ExitedSession' })

export function exitView(session: SessionExit): z.infer<typeof exitResponse> {
  return {
    session_id: session.sessionId,
    user_id: session.userId,
    exited_at: rfc3339(session.exitedAtMs),
    status: session.status,
  }
}

export const sessionPage = z
  .strictObject({
    sessions: z.array(sessionResponse),
    next_cursor: z.string().optional().meta({
      description:
        'Pass this as `cursor` to get the next page. Absent on the last page. A page can be empty even if more pages follow.',
    }),
  })
  .meta({ id: 'SessionPage' })

export type SessionPageView = z.infer<typeof sessionPage>
