/// <reference types="zod-openapi" />
import { z } from 'zod'
import { DEFAULT_INSTANCE, MAX_CAPACITY } from '../regions/region.ts'
import { boundedString } from '../../platform/http/bounded.ts'
import { location, regionName, timestamp } from './session.ts'

export const DEFAULT_INTERVAL_SECONDS = 30
export const MIN_INTERVAL_SECONDS = 0.1
export const MAX_INTERVAL_SECONDS = 3600

const MAX_BASE_URL_LENGTH = 512

/** Matches `?`, `#` and the characters that the URL parser would silently drop or change. */
const FORBIDDEN_URL_CHARACTERS = /[\s\p{Cc}\\?#]/u
const HTTP_URL_WITHOUT_CREDENTIALS = /^https?:\/\/[^/@]+(\/[^@]*)?$/i
/** Matches a `URL.hostname` that is an IPv6 address, or that starts and ends with a letter or digit. */
const HOST_NAME = /^(\[[0-9a-f:.]+\]|[a-z0-9]([a-z0-9._-]*[a-z0-9])?)$/

/** Returns the URL without a trailing slash, or `undefined` if it is not a valid base URL. */
function normalizeBaseUrl(value: string): string | undefined {
  if (
    FORBIDDEN_URL_CHARACTERS.test(value) ||
    !HTTP_URL_WITHOUT_CREDENTIALS.test(value) ||
    !value.isWellFormed()
  )
    return undefined
  const url = URL.parse(value)
  if (!url || !HOST_NAME.test(url.hostname) || url.port === '0') return undefined
  return url.href.replace(/\/+$/, '')
}

/** The pattern for the OpenAPI document. It uses only syntax that all regex dialects share. */
const BASE_URL_PATTERN = [
  '^[Hh][Tt][Tt][Pp][Ss]?://',
  String.raw`([A-Za-z0-9]([A-Za-z0-9._-]*[A-Za-z0-9])?|\[[0-9A-Fa-f:.]+\])`,
  '(:([1-9][0-9]{0,3}|[1-5][0-9]{4}|6[0-4][0-9]{3}|65[0-4][0-9]{2}|655[0-2][0-9]|6553[0-5]))?',
  "(/[A-Za-z0-9._~!$&'()*+,;=:%/-]*)?$",
].join('')

/**
 * An approximate pattern of the forbidden IP addresses, for the OpenAPI document. The full list is in
 * `forwarding/forbidden-addresses.ts`.
 */
const FORBIDDEN_ADDRESS_PATTERN = String.raw`^[Hh][Tt][Tt][Pp][Ss]?://(0|169\.254|22[4-9]|2[3-5][0-9])\.`

const HTTP_URL_SCHEMA = {
  type: 'string',
  format: 'uri',
  maxLength: MAX_BASE_URL_LENGTH,
  pattern: BASE_URL_PATTERN,
} as const

const httpUrl = boundedString(MAX_BASE_URL_LENGTH)
  .transform(normalizeBaseUrl)
  .pipe(z.string('must be an http or https URL without credentials, query or fragment'))

const playerUrl = httpUrl.meta({
  override: { ...HTTP_URL_SCHEMA, examples: ['https://asia.game.example'] },
  description: 'The URL that players connect to.',
})

const baseUrl = httpUrl.meta({
  override: {
    ...HTTP_URL_SCHEMA,
    not: { pattern: FORBIDDEN_ADDRESS_PATTERN },
    examples: ['http://localhost:8083', 'https://asia.game.example', 'http://[2001:db8::7]:8080/backend'],
  },
  description:
    'The http or https URL at which the main server can reach this server. It must have no credentials, query or fragment. ' +
    'Link-local, multicast and cloud metadata addresses are rejected. ' +
    'If the host name contains a dot, it must appear in the regional server’s PUBLIC_URL or ALLOWED_HOSTS.',
})

const instance = z
  .string('must be a string')
  .regex(/^[A-Za-z0-9._-]{1,64}$/, 'must be 1 to 64 letters, digits, dots, underscores or hyphens')
const count = z
  .int('must be a whole number')
  .min(0, 'must not be negative')
  .max(MAX_CAPACITY, `must be at most ${MAX_CAPACITY}`)
const intervalSeconds = z
  .number('must be a number')
  .min(MIN_INTERVAL_SECONDS, `must be at least ${MIN_INTERVAL_SECONDS}`)
  .max(MAX_INTERVAL_SECONDS, `must be at most ${MAX_INTERVAL_SECONDS}`)

/**
 * Applies a default value. The value is documented in the description, because openapi-typescript marks a field as
 * required if it has the `default` keyword.
 */
function withDefault<Value extends string | number | boolean>(
  schema: z.ZodType<Value>,
  defaultValue: Value,
  description: string,
) {
  return schema
    .optional()
    .transform((value) => value ?? defaultValue)
    .meta({ description: `${description} Defaults to \`${defaultValue}\`.` })
}

export const registerRequest = z
  .object({
    region: regionName,
    base_url: baseUrl,
    instance: withDefault(instance, DEFAULT_INSTANCE, 'Identifies the server within its region.'),
    interval_seconds: withDefault(
      intervalSeconds,
      DEFAULT_INTERVAL_SECONDS,
      'The time between registrations. The main server uses it to detect missed heartbeats.',
    ),
    capacity: count.optional().meta({
      description:
        'The maximum number of active sessions for this server. Omit it for no limit. A region’s capacity is the sum over its servers.',
    }),
    active_sessions: count.optional().meta({
      description: 'The number of active sessions in the whole region, across all of its servers.',
    }),
    counted_at: z.number('must be a number').optional().meta({
      description:
        'When `active_sessions` was counted, in milliseconds since the Unix epoch on the server’s clock. It prevents a delayed count from overwriting a newer count.',
    }),
    draining: withDefault(
      z.boolean('must be true or false'),
      false,
      'A draining server accepts no new sessions.',
    ),
    location: location.optional(),
    player_url: playerUrl.optional(),
  })
  .meta({ id: 'RegisterRequest' })

export const registerResponse = z
  .strictObject({
    region: regionName,
    instance: z.string(),
    base_url: z.string(),
    status: z.literal('registered'),
    interval_seconds: z
      .number()
      .meta({ description: 'The maximum time to wait before registering again, in seconds.' }),
    authenticated: z
      .boolean()
      .meta({ description: 'False if the request had no valid token for this cluster.' }),
  })
  .meta({ id: 'Registered' })

const regionView = z
  .strictObject({
    region: regionName,
    instance: z.string(),
    base_url: z.string(),
    status: z
      .enum(['available', 'draining', 'unavailable'])
      .meta({ description: 'Only servers in the `available` state receive new sessions.' }),
    last_seen: timestamp,
    interval_seconds: z.number(),
    capacity: count.optional(),
    active_sessions: count.optional().meta({
      description:
        'This server’s share of the region’s active sessions. The shares add up to the region’s total.',
    }),
    location: z.strictObject({ latitude: z.number(), longitude: z.number() }).optional(),
  })
  .meta({ id: 'Region' })

export const regionList = z.strictObject({ regions: z.array(regionView) }).meta({ id: 'RegionList' })

const regionStatusView = z
  .strictObject({
    region: regionName,
    status: z.enum(['available', 'draining', 'unavailable']),
    drained: z.boolean().meta({
      description: 'True if an operator has drained the region, even if it has no running server.',
    }),
    servers: count.meta({ description: 'The number of running servers.' }),
    active_sessions: count,
    capacity: z.int().min(0).optional().meta({
      description:
        'The total capacity of the running servers. Absent if it is unlimited or no server is running.',
    }),
  })
  .meta({ id: 'RegionStatus' })

export const regionStatusList = z
  .strictObject({ regions: z.array(regionStatusView) })
  .meta({ id: 'RegionStatusList' })

const serverView = z
  .strictObject({
    name: z.string().meta({ description: 'Host and port of the server.', example: '10.0.0.4:8081' }),
    status: z.enum(['alive', 'suspect', 'dead', 'left']).meta({
      description:
        'A `suspect` server is not responding. A `dead` server is considered failed, and stays listed temporarily.',
    }),
    is_self: z.boolean().meta({ description: 'True for the server that handled this request.' }),
    mesh_address: z.string().meta({ description: 'The address that other servers use for mesh traffic.' }),
    role: z.enum(['main', 'regional']).optional(),
    region: regionName.optional(),
    instance: z.string().optional(),
    version: z.string().optional().meta({ description: 'The version of Gamemesh.', example: '0.1.0' }),
    base_url: z.string().optional(),
    draining: z.boolean().optional(),
    problem: z.string().optional().meta({
      description: 'Why the server is unhealthy: `store`, `slow`, `mesh` or `key`. Absent if it is healthy.',
    }),
    capacity: count.optional(),
    active_sessions: count.optional(),
  })
  .meta({ id: 'Server' })

export const serverList = z.strictObject({ servers: z.array(serverView) }).meta({ id: 'ServerList' })

export const regionParams = z.object({ region: regionName })

export const drainResponse = z
  .strictObject({
    region: regionName,
    drained: z.boolean(),
    active_sessions: count.meta({
      description: 'The number of active sessions in the region. A drain is complete when this reaches 0.',
    }),
  })
  .meta({ id: 'Drain' })

export const removalResponse = z
  .strictObject({
    region: regionName,
    active_sessions: count.meta({
      description: 'The number of active sessions that are still in the region. They are not deleted.',
    }),
  })
  .meta({ id: 'RegionRemoval' })

export type RemovalResponse = z.infer<typeof removalResponse>
export type DrainResponse = z.infer<typeof drainResponse>
export type ServerView = z.infer<typeof serverView>
export type RegisterResponse = z.infer<typeof registerResponse>
export type RegionView = z.infer<typeof regionView>
export type RegionStatusView = z.infer<typeof regionStatusView>
