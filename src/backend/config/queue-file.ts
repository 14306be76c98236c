import { existsSync, readFileSync, statSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { errorMessage } from '../../base/errors.ts'
import { isObject } from '../../base/exact-json.ts'
import { quote } from '../../platform/config/parsers.ts'
import { MAX_MATCH_PLAYERS } from '../matches/match-config.ts'
import { queueDigest } from '../matchmaking/queue-digests.ts'
import { MAX_SKILL, type Queue, type Queues, type WideningLimit } from '../matchmaking/queue.ts'
import { devHooks } from './dev-hooks.ts'
import { loadRules } from './rules-module.ts'

const FILE_IN_FOLDER = 'queues.json'
const MAX_FILE_BYTES = 1024 * 1024
const MAX_QUEUES = 100
const QUEUE_NAME = /^[a-z0-9][a-z0-9_-]{0,31}$/
const MAX_LATENCY_MS = 60_000
const MAX_WAIT_SECONDS = 3_600
const MAX_MATCH_MINUTES = 24 * 60
/** The limit is low, because shutdown waits for allocator calls that are in flight. */
const MAX_ALLOCATOR_TIMEOUT_SECONDS = 10
const MAX_ALLOCATION_WAIT_SECONDS = 600
const MIN_SERVER_TIMEOUT_SECONDS = 3
const MAX_SERVER_TIMEOUT_SECONDS = 600
const MAX_AWAY_SECONDS = 600
const LIVE_SETTINGS = ['backfill', 'backfill_private', 'away_seconds', 'max_minutes']

export interface QueueFile {
  /** Valid only if `errors` is empty. */
  readonly queues: Queues
  readonly errors: readonly string[]
}

/**
 * Reads and validates the MATCH_QUEUES file, and loads its rules modules. Error messages omit URLs, because a URL can contain an API key.
 */
export function readQueueFile(path: string): QueueFile {
  const invalid = (error: string): QueueFile => ({ queues: new Map(), errors: [error] })
  let content: unknown
  try {
    const stats = statSync(path)
    // A container mounts the folder, so that it also gets the rules modules.
    if (stats.isDirectory() && existsSync(join(path, FILE_IN_FOLDER)))
      return readQueueFile(join(path, FILE_IN_FOLDER))
    if (!stats.isFile() || stats.size > MAX_FILE_BYTES)
      return invalid(`${path} must be a file of at most 1 MiB, or a folder that contains ${FILE_IN_FOLDER}`)
    content = JSON.parse(readFileSync(path, 'utf8').replace(/^\uFEFF/, ''))
  } catch (error) {
    if (!(error instanceof SyntaxError)) return invalid(`the file cannot be read: ${errorMessage(error)}`)
    // Report only the error's line and column. The parser's message could quote an API key from the file.
    return invalid(`${path} is not valid JSON${/ \(line \d+ column \d+\)$/.exec(error.message)?.[0] ?? ''}`)
  }
  if (!isObject(content))
    return invalid(`${path} must contain an object such as {"duel": {"teams": 2, "team_size": 1}}`)

  const entries = Object.entries(content)
  const queues = new Map<string, Queue>()
  const errors: string[] = []
  if (entries.length > MAX_QUEUES)
    errors.push(`too many queues (${entries.length}); the maximum is ${MAX_QUEUES}`)
  for (const [name, settings] of entries) {
    const report = (message: string) => errors.push(`queue ${quote(name)}: ${message}`)
    if (!QUEUE_NAME.test(name))
      report(
        'the name must have 1 to 32 characters from a-z, 0-9, "_" and "-", and start with a letter or digit',
      )
    if (isObject(settings)) queues.set(name, parseQueue(name, settings, dirname(path), report))
    else report('the settings must be an object such as {"teams": 2, "team_size": 1}')
  }
  devHooks.onQueueFile?.(path, queues)
  return { queues, errors }
}

/** Parses one queue. An invalid setting is replaced with its default, so that validation can continue. */
function parseQueue(
  name: string,
  settings: Record<string, unknown>,
  folder: string,
  report: (message: string) => void,
): Queue {
  const knownKeys: string[] = []
  function read<T, Default>(key: string, { isValid, expected }: Rule<T>, fallback: Default): T | Default {
    knownKeys.push(key)
    const value = settings[key]
    if (isValid(value)) return value
    if (value !== undefined) report(`${key} must be ${expected}`)
    return fallback
  }
  const readMs = (key: string, rule: Rule<number>, fallback: number, unitMs = 1000) =>
    Math.round(read(key, rule, fallback) * unitMs)

  for (const key of ['teams', 'team_size']) if (settings[key] === undefined) report(`${key} is required`)
  const teams = read('teams', integer(1, MAX_MATCH_PLAYERS), 0)
  const teamSize = read('team_size', integer(1, MAX_MATCH_PLAYERS), 0)
  const players = teams * teamSize
  if (players > MAX_MATCH_PLAYERS)
    report(`teams and team_size allow ${players} players in a match; the maximum is ${MAX_MATCH_PLAYERS}`)
  const ticketsBy = read('tickets_by', TICKETS_BY, 'player' as const)
  const rulesPath = read('rules', PATH, undefined)
  const awaySeconds = read('away_seconds', number(1, MAX_AWAY_SECONDS), undefined)
  const queue: Omit<Queue, 'digest'> = {
    name,
    teams,
    teamSize,
    // A team match needs at least two players, so that there are two opposing teams.
    minPlayers: read('min_players', integer(teams > 1 ? 2 : 1, players || MAX_MATCH_PLAYERS), players),
    skill: read('skill', wideningLimit(MAX_SKILL), [100, 600] as const),
    latencyMs: read('latency_ms', wideningLimit(MAX_LATENCY_MS), [60, 160] as const),
    widenMs: readMs('widen_seconds', number(0, MAX_WAIT_SECONDS), 30),
    timeoutMs: readMs('timeout_seconds', number(1, MAX_WAIT_SECONDS), 120),
    isAsync: read('async', BOOLEAN, false) || undefined,
    ticketsBy,
    allowsLobbies: read('lobbies', BOOLEAN, ticketsBy === 'player'),
    backfill: read('backfill', BOOLEAN, false),
    backfillsPrivate: read('backfill_private', BOOLEAN, false),
    rules: rulesPath === undefined ? undefined : loadRules(resolve(folder, rulesPath), report),
    allocator: read('allocator', ALLOCATOR_URL, undefined),
    allocatorTimeoutMs: readMs('allocator_timeout_seconds', number(0.1, MAX_ALLOCATOR_TIMEOUT_SECONDS), 5),
    allocationWaitMs: readMs('allocation_wait_seconds', number(1, MAX_ALLOCATION_WAIT_SECONDS), 120),
    serverTimeoutMs: readMs(
      'server_timeout_seconds',
      number(MIN_SERVER_TIMEOUT_SECONDS, MAX_SERVER_TIMEOUT_SECONDS),
      10,
    ),
    webhook: read('webhook', WEBHOOK_URL, undefined),
    maxDurationMs: readMs('max_minutes', number(0.01, MAX_MATCH_MINUTES), 120, 60_000),
    awayMs: awaySeconds === undefined ? undefined : Math.round(awaySeconds * 1000),
  }
  if (rulesPath !== undefined && queue.allocator !== undefined)
    report('rules and allocator cannot both be set')
  if (queue.isAsync && rulesPath === undefined) report('async needs rules')
  for (const key of queue.isAsync ? LIVE_SETTINGS : [])
    if (settings[key]) report(`${key} does not apply to an async queue; remove it`)
  for (const key of Object.keys(settings))
    if (!knownKeys.includes(key)) report(`${quote(key)} is not a setting; use ${knownKeys.join(', ')}`)
  return { ...queue, digest: queueDigest(settings, queue.rules?.digest) }
}

interface Rule<T> {
  readonly isValid: (value: unknown) => value is T
  readonly expected: string
}

function number(min: number, max: number): Rule<number> {
  return {
    isValid: (value): value is number => typeof value === 'number' && value >= min && value <= max,
    expected: `a number from ${min} to ${max}`,
  }
}

function integer(min: number, max: number): Rule<number> {
  return {
    isValid: (value): value is number => Number.isInteger(value) && number(min, max).isValid(value),
    expected: min === max ? String(min) : `an integer from ${min} to ${max}`,
  }
}

function wideningLimit(max: number): Rule<WideningLimit> {
  return {
    isValid: (value): value is WideningLimit =>
      Array.isArray(value) &&
      value.length === 2 &&
      number(0, max).isValid(value[0]) &&
      number(value[0], max).isValid(value[1]),
    expected: `a pair [initial, final] of numbers from 0 to ${max}, with the smaller number first`,
  }
}

const BOOLEAN: Rule<boolean> = { isValid: (value) => typeof value === 'boolean', expected: 'true or false' }

const PATH: Rule<string> = {
  isValid: (value): value is string => typeof value === 'string' && value !== '',
  expected: 'the path of a JavaScript or TypeScript module, relative to this file',
}

const TICKETS_BY: Rule<Queue['ticketsBy']> = {
  isValid: (value) => value === 'player' || value === 'operator',
  expected: '"player" or "operator"',
}

const WEBHOOK_URL: Rule<string> = {
  isValid(value): value is string {
    const url = typeof value === 'string' && !/[{}]/.test(value) ? URL.parse(value) : null
    return url !== null && /^https?:$/.test(url.protocol) && !url.username && !url.password
  },
  expected: 'an http:// or https:// URL without a username or password',
}

const ALLOCATOR_URL: Rule<string> = {
  isValid: (value): value is string =>
    typeof value === 'string' && WEBHOOK_URL.isValid(value.replaceAll('{region}', 'eu')),
  expected: `${WEBHOOK_URL.expected}; the only placeholder is {region}`,
}
