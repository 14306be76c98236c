import { z } from 'zod'
import {
  MAX_MATCH_PLAYERS,
  MAX_RULES_STATE_BYTES,
  MAX_STATE_BYTES,
  MAX_VIEW_BYTES,
} from '../matches/match-config.ts'
import { DEFAULT_AWAY_MS } from '../matches/presence/presence.ts'
import { MAX_SKILL, type WideningLimit } from '../matchmaking/queue.ts'

// `npm run docs:reference` generates docs/reference/queues.md from these fields.
// If a field has no constant default, end its description with "Default: ...".

const MAX_LATENCY_MS = 60_000
const MAX_WAIT_SECONDS = 3_600
const MAX_MATCH_MINUTES = 24 * 60
/** The limit is low, because shutdown waits for allocator calls that are in flight. */
const MAX_ALLOCATOR_TIMEOUT_SECONDS = 10
const MAX_ALLOCATION_WAIT_SECONDS = 600
const MIN_SERVER_TIMEOUT_SECONDS = 3
const MAX_SERVER_TIMEOUT_SECONDS = 600
const MAX_AWAY_SECONDS = 600

interface Rule<T> {
  readonly schema: z.ZodType<T>
  readonly expected: string
}

function number(min: number, max: number): Rule<number> {
  return { schema: z.number().min(min).max(max), expected: `a number from ${min} to ${max}` }
}

export function integer(min: number, max: number): Rule<number> {
  const expected = min === max ? String(min) : `an integer from ${min} to ${max}`
  return { schema: z.int().min(min).max(max), expected }
}

function wideningLimit(max: number): Rule<WideningLimit> {
  const limit = z.number().min(0).max(max)
  return {
    schema: z.tuple([limit, limit]).refine(([initial, final]) => initial <= final),
    expected: `a pair [initial, final] of numbers from 0 to ${max}, with the smaller number first`,
  }
}

const BOOLEAN = { schema: z.boolean(), expected: 'true or false' }
const TICKETS_BY = { schema: z.enum(['player', 'operator']), expected: '"player" or "operator"' }

const PATH = {
  schema: z.string().refine((path) => path !== ''),
  expected: 'the path of a JavaScript or TypeScript module, relative to this file',
}

const WEBHOOK_URL = {
  schema: z.string().refine(isWebhookUrl),
  expected: 'an http:// or https:// URL without a username or password',
}

const ALLOCATOR_URL = {
  schema: z.string().refine((url) => isWebhookUrl(url.replaceAll('{region}', 'eu'))),
  expected: `${WEBHOOK_URL.expected}; the only placeholder is {region}`,
}

function isWebhookUrl(value: string): boolean {
  const url = /[{}]/.test(value) ? null : URL.parse(value)
  return url !== null && /^https?:$/.test(url.protocol) && !url.username && !url.password
}

interface Field<T> extends Rule<T> {
  /** The value if the field is missing or invalid. */
  readonly fallback: T
  readonly description: string
}

function field<T>(rule: Rule<T>, fallback: NoInfer<T>, description: string): Field<T> {
  return { ...rule, fallback, description }
}

function optional<T>(rule: Rule<T>, description: string): Field<T | undefined> {
  return { ...rule, fallback: undefined, description }
}

const FIELDS = {
  teams: optional(integer(1, MAX_MATCH_PLAYERS), 'The number of teams in a match. Default: none; required'),
  team_size: optional(
    integer(1, MAX_MATCH_PLAYERS),
    `The number of players in each team. A match has at most ${MAX_MATCH_PLAYERS} players. Default: none; required`,
  ),
  min_players: optional(
    integer(1, MAX_MATCH_PLAYERS),
    'The smallest match that can start after `widen_seconds`, and the number of players with which a host can start a lobby. A public asynchronous lobby still starts only when it is full. It cannot exceed `teams` × `team_size`. With several teams, it can be 1 only if the queue has `rules`, which then play for the empty seats. Default: a full match',
  ),
  skill: field(
    wideningLimit(MAX_SKILL),
    [100, 600],
    'The largest skill difference in a live match, initially and after `widen_seconds`. An asynchronous queue can match any skills.',
  ),
  latency_ms: field(
    wideningLimit(MAX_LATENCY_MS),
    [60, 160],
    'The highest latency that a player accepts in a live match, initially and after `widen_seconds`. A player always accepts the nearest region. After `widen_seconds`, a player also accepts unmeasured regions, which rank last.',
  ),
  widen_seconds: field(number(0, MAX_WAIT_SECONDS), 30, 'How long `skill` and `latency_ms` take to widen.'),
  timeout_seconds: field(
    number(1, MAX_WAIT_SECONDS),
    120,
    'How long a ticket waits for a match before it times out.',
  ),
  tickets_by: field(
    TICKETS_BY,
    'player',
    'Who can create tickets. With `"operator"`, only operators and game servers can. A ranked queue needs either this or a `beforeTicket` hook, because players could otherwise choose their own skill.',
  ),
  lobbies: optional(
    BOOLEAN,
    'Whether the queue allows private lobbies and rematches. Default: `true`, unless `tickets_by` is `"operator"`',
  ),
  backfill: field(
    BOOLEAN,
    false,
    'Whether public matches start open to new players, who take the free seats. With shared state, it also lets a member open a public match.',
  ),
  backfill_private: field(
    BOOLEAN,
    false,
    'Whether backfill also seats players from the queue in private matches.',
  ),
  rejoin: field(
    BOOLEAN,
    false,
    'Whether backfill can seat a player in a match that they left, or from which its rules removed them. The player returns to the same team. It applies to matches that are created after you set it.',
  ),
  chat: field(
    BOOLEAN,
    false,
    'Whether the members can chat in the lobby, during the match, and for five minutes after its end. It cannot be combined with `async` or `allocator`.',
  ),
  rules: optional(
    PATH,
    'The rules module that runs the matches on the servers. It cannot be combined with `allocator`.',
  ),
  max_state_kib: optional(
    integer(MAX_STATE_BYTES / 1024, MAX_RULES_STATE_BYTES / 1024),
    `The largest state that the rules can return, in KiB of JSON. A view has the same limit, up to ${MAX_VIEW_BYTES / 1024} KiB. It requires \`rules\`. A higher limit also applies to running matches, and a lower one only to new matches. Default: \`${MAX_STATE_BYTES / 1024}\``,
  ),
  async: field(
    BOOLEAN,
    false,
    'Whether the matches are asynchronous: they can last for weeks, and a player can have many at once. It requires `rules`, and cannot be combined with `backfill`, `backfill_private`, `rejoin`, `away_seconds` or `max_minutes`. Do not change it while the queue has running matches.',
  ),
  away_seconds: optional(
    number(1, MAX_AWAY_SECONDS),
    `How long a member can be disconnected before being marked away. Setting it also sends the \`away\` and \`back\` events to your rules. Default: \`${DEFAULT_AWAY_MS / 1000}\`, without the events`,
  ),
  max_minutes: field(
    number(0.01, MAX_MATCH_MINUTES),
    120,
    'How long a match can last. It then ends as `expired`, without a result, even if its rules have a pending timer.',
  ),
  webhook: optional(
    WEBHOOK_URL,
    'The URL that receives the result of every match, and the turns of asynchronous matches. It requires `MATCH_WEBHOOK_SECRET`.',
  ),
  allocator: optional(
    ALLOCATOR_URL,
    'The URL of your allocator, which starts a game server for each match. `{region}` is replaced with the region of the match. It requires `MATCH_WEBHOOK_SECRET`.',
  ),
  allocator_timeout_seconds: field(
    number(0.1, MAX_ALLOCATOR_TIMEOUT_SECONDS),
    5,
    'How long to wait for a response from the allocator.',
  ),
  allocation_wait_seconds: field(
    number(1, MAX_ALLOCATION_WAIT_SECONDS),
    120,
    'How long a match waits for one game server.',
  ),
  server_timeout_seconds: field(
    number(MIN_SERVER_TIMEOUT_SECONDS, MAX_SERVER_TIMEOUT_SECONDS),
    10,
    "How long a game server must be silent before a player's report triggers a replacement.",
  ),
}

export type FieldName = keyof typeof FIELDS
export type FieldValues = { [Name in FieldName]: (typeof FIELDS)[Name]['fallback'] }

/** The fields of a queue in the MATCH_QUEUES file. */
export const QUEUE_FIELDS: { readonly [Name in FieldName]: Field<FieldValues[Name]> } = FIELDS
