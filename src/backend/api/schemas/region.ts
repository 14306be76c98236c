/// <reference types="zod-openapi" />
import { z } from 'zod'
import { DEFAULT_INSTANCE, MAX_CAPACITY } from '../../regions/region.ts'
import { boundedString } from '../../../platform/http/bounded.ts'
import { location, regionName, timestamp } from './session.ts'

/** How often a registration that names no interval is taken to be repeated. */
export const DEFAULT_INTERVAL_SECONDS = 30
export const MIN_INTERVAL_SECONDS = 0.1
export const MAX_INTERVAL_SECONDS = 3600

const MAX_BASE_URL_LENGTH = 512

/** What the URL parser would drop or change without a word: whitespace, controls, backslashes; and what we refuse. */
const REJECTED_IN_BASE_URL = /[\s\p{Cc}\\?#]/u
const WITH_HOST = /^https?:\/\/[^/@]+(\/[^@]*)?$/i
/** As the URL parser writes it: an IPv6 address, or a name or IPv4 address that begins and ends with a letter or digit. */
const HOST_NAME = /^(\[[0-9a-f:.]+\]|[a-z0-9]([a-z0-9._-]*[a-z0-9])?)$/

/** Where a regional server is reached, without a slash at the end; `undefined` when the text names no such place. */
function normalisedBaseUrl(text: string): string | undefined {
  if (REJECTED_IN_BASE_URL.test(text) || !WITH_HOST.test(text) || !text.isWellFormed()) return undefined
  const url = URL.parse(text)
  if (!url || !HOST_NAME.test(url.hostname) || url.port === '0') return undefined
  return url.href.replace(/\/+$/, '')
}

/** What the API description says, in an expression that every dialect reads: scheme, name or address, port, path. */
const DESCRIBED_BASE_URL = [
  '^[Hh][Tt][Tt][Pp][Ss]?://',
  String.raw`([A-Za-z0-9]([A-Za-z0-9._-]*[A-Za-z0-9])?|\[[0-9A-Fa-f:.]+\])`,
  '(:[1-9][0-9]{0,4})?',
  "(/[A-Za-z0-9._~!$&'()*+,;=:%/-]*)?$",
].join('')

/** Addresses to which main sends no requests, as far as a pattern can tell: `peers/refused-addresses.ts` has all of them. */
const REJECTED_BASE_URL = String.raw`^[Hh][Tt][Tt][Pp][Ss]?://(0|169\.254|22[4-9]|2[3-5][0-9])\.`

const baseUrl = boundedString(MAX_BASE_URL_LENGTH)
  .transform((text, context) => {
    const normalised = normalisedBaseUrl(text)
    if (normalised !== undefined) return normalised
    context.addIssue({
      code: 'custom',
      message: 'must be an http or https URL without credentials, query or fragment',
    })
    return z.NEVER
  })
  .meta({
    override: {
      type: 'string',
      format: 'uri',
      maxLength: MAX_BASE_URL_LENGTH,
      pattern: DESCRIBED_BASE_URL,
      not: { pattern: REJECTED_BASE_URL },
      examples: ['http://localhost:8083', 'https://asia.game.example', 'http://[2001:db8::7]:8080/backend'],
    },
    description:
      'Where main reaches the server: an http or https URL with a host name or IP address, without user name, password, query and fragment. ' +
      'Link-local, multicast and metadata addresses are refused. ' +
      'A host name with a dot must be known to that server, by its PUBLIC_URL or ALLOWED_HOSTS.',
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
export const registerRequest = z
  .object({
    region: regionName,
    base_url: baseUrl,
    instance: instance
      .default(DEFAULT_INSTANCE)
      .meta({ description: 'Tells several servers of one region apart.' }),
    interval_seconds: intervalSeconds
      .default(DEFAULT_INTERVAL_SECONDS)
      .meta({ description: 'How far apart the registrations will be: liveness is judged by it.' }),
    capacity: count.optional().meta({
      description:
        "How many active sessions this server takes; absent: no limit. The region is full when its servers' capacities are used up together.",
    }),
    active_sessions: count.optional().meta({
      description: 'How many active sessions the whole region has, with those of its other servers.',
    }),
    counted_at: z.number('must be a number').optional().meta({
      description:
        'When the sessions were counted, in milliseconds since 1970 by the clock of the server. A late report then replaces no newer one.',
    }),
    draining: z
      .boolean('must be true or false')
      .default(false)
      .meta({ description: 'Takes no new sessions.' }),
    location: location.optional(),
    player_url: baseUrl.optional().meta({ description: 'Where players reach the server.' }),
    starts_per_batch: count.optional().meta({
      description:
        'How many starts of a main server it takes in one request; absent: one. Counts only for servers of the cluster.',
    }),
  })
  .meta({ id: 'RegisterRequest' })

export const registerAnswer = z
  .strictObject({
    region: regionName,
    instance: z.string(),
    base_url: z.string(),
    status: z.literal('registered'),
    interval_seconds: z.number().meta({ description: 'Register again at least this often.' }),
  })
  .meta({ id: 'Registered' })

const regionView = z
  .strictObject({
    region: regionName,
    instance: z.string(),
    base_url: z.string(),
    status: z
      .enum(['available', 'draining', 'unavailable'])
      .meta({ description: 'Only an available server gets new sessions.' }),
    last_seen: timestamp,
    interval_seconds: z.number(),
    capacity: count.optional(),
    active_sessions: count.optional().meta({
      description:
        "The part of the region's sessions that this server carries. The parts add up to all of them.",
    }),
    location: z.strictObject({ latitude: z.number(), longitude: z.number() }).optional(),
  })
  .meta({ id: 'Region' })

export const regionList = z.strictObject({ regions: z.array(regionView) }).meta({ id: 'RegionList' })

const serverView = z
  .strictObject({
    name: z.string().meta({ description: 'Host and port of the server.', example: '10.0.0.4:8081' }),
    status: z
      .enum(['alive', 'suspect', 'dead', 'left'])
      .meta({ description: 'A suspect does not answer at the moment. Dead ones are listed for a while.' }),
    is_self: z.boolean().meta({ description: 'The server that answers.' }),
    mesh_address: z.string().meta({ description: 'Where it is reached in the mesh.' }),
    role: z.enum(['main', 'regional']).optional(),
    region: regionName.optional(),
    instance: z.string().optional(),
    base_url: z.string().optional(),
    draining: z.boolean().optional(),
    capacity: count.optional(),
    active_sessions: count.optional(),
  })
  .meta({ id: 'Server' })

export const serverList = z.strictObject({ servers: z.array(serverView) }).meta({ id: 'ServerList' })

export const regionParams = z.object({ region: regionName })

export const drainAnswer = z
  .strictObject({
    region: regionName,
    drained: z.boolean(),
    active_sessions: count.meta({ description: 'Sessions in the region. A drained one is empty at 0.' }),
  })
  .meta({ id: 'Drain' })

export type DrainAnswer = z.infer<typeof drainAnswer>
export type ServerView = z.infer<typeof serverView>
export type RegisterAnswer = z.infer<typeof registerAnswer>
export type RegionView = z.infer<typeof regionView>
