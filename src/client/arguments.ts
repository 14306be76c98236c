// The client validates arguments before it sends them, because the server closes the socket on an invalid message. This
// package has no dependencies, so it keeps its own copy of the server's limits. A property test checks that the two
// copies match.
import { GamemeshError } from './errors.ts'

export const MAX_URLS = 32
const MAX_MESSAGE_BYTES = 16 * 1024
const MAX_WATCHED_PLAYERS = 100
const MAX_METADATA_LENGTH = 4096
const MAX_METADATA_DEPTH = 8

const USER_ID = /^[^\p{Cc}\p{Cs}]{1,128}$/u
const CHAT_TEXT = /^\P{Cs}{1,500}$/u
const MATCH_ID = /^[\da-f-]{36}$/i
const REGION = /^[a-z0-9-]{1,32}$/
/** Matches a bearer token (RFC 6750). The allowed characters need no escaping in a header or in JSON. */
const TOKEN = /^[\w.~+/=-]{1,8192}$/
const LONE_SURROGATE = /\p{Cs}/u

export const INVALID_ARGUMENT = 'invalid_argument'

export function check(isValid: boolean, name: string, requirement: string): asserts isValid {
  if (!isValid) throw new GamemeshError(INVALID_ARGUMENT, `${name} must ${requirement}`)
}

export function checkUrls(urls: unknown): string[] {
  if (!Array.isArray(urls)) return [checkUrl(urls, 'url')]
  check(urls.length > 0 && urls.length <= MAX_URLS, 'urls', `have 1 to ${MAX_URLS} entries`)
  return Array.from(urls, (url, index) => checkUrl(url, `urls[${index}]`))
}

/** Returns the normalized URL without a trailing slash. */
function checkUrl(url: unknown, name: string): string {
  check(isUrl(url), name, 'start with http:// or https:// and have no credentials, query or fragment')
  return new URL(url).href.replace(/\/+$/, '')
}

export function isUrl(url: unknown): url is string {
  try {
    const { protocol, href, origin, pathname } = new URL(String(url))
    // `href` differs from `origin + pathname` if the URL has credentials, a query or a fragment.
    return /^https?:$/.test(protocol) && href === origin + pathname
  } catch {
    return false
  }
}

export function isRegion(name: unknown): name is string {
  return matches(name, REGION)
}

export function checkChatText(text: unknown): void {
  check(matches(text, CHAT_TEXT), 'text', 'be a string of 1 to 500 characters, without lone surrogates')
}

export function checkOptions(options: { readonly signal?: unknown }): void {
  check(isObject(options), 'options', 'be an object')
  const { signal } = options
  check(signal === undefined || signal instanceof AbortSignal, 'signal', 'be an AbortSignal')
}

export function checkToken(token: unknown): string {
  check(
    matches(token, TOKEN),
    'token',
    'be a JWT of at most 8192 characters, without "Bearer", or a function that returns one',
  )
  return token
}

export function checkStart(userId: unknown, region: unknown): void {
  checkUserId(userId, 'userId')
  check((region ?? '') === '' || isRegion(region), 'region', 'be 1 to 32 characters: a-z, 0-9 or -')
}

export function checkMatchId(matchId: unknown): void {
  check(matches(matchId, MATCH_ID), 'matchId', 'be the ID of a match')
}

/** Returns a copy, so that the caller cannot change the list after it is validated. */
export function checkPlayers(players: unknown): 'top' | 'all' | string[] {
  if (players === 'top' || players === 'all') return players
  check(
    Array.isArray(players) && players.length <= MAX_WATCHED_PLAYERS,
    'players',
    `be "top", "all" or an array of at most ${MAX_WATCHED_PLAYERS} user IDs`,
  )
  const ids = Array.from(players, (id, index) => checkUserId(id, `players[${index}]`))
  check(
    jsonBytes({ type: 'watch', players: ids }) <= MAX_MESSAGE_BYTES,
    'players',
    `fit in a message of ${MAX_MESSAGE_BYTES} bytes`,
  )
  return ids
}

export function checkMetadata(metadata: unknown): object {
  const copy = checkJson(metadata, 'metadata', MAX_METADATA_LENGTH, MAX_METADATA_DEPTH)
  check(isObject(copy), 'metadata', 'be an object')
  return copy
}

/** Returns a deep copy. Rejects values that `JSON.stringify` would silently corrupt, such as NaN or a Map. */
export function checkJson(json: unknown, name: string, maxLength: number, maxDepth: number): unknown {
  const sizeLimit = `be at most ${maxLength} characters of JSON`
  let values = 0
  const copy = (input: unknown, path: string, depth: number): unknown => {
    // Stop early on a huge object. Each value takes at least one character of JSON, so an object with more than
    // `maxLength` values is too long.
    check(++values <= maxLength, name, sizeLimit)
    const value = hasToJson(input) ? input.toJSON() : input
    if (value === null || typeof value === 'boolean' || Number.isFinite(value)) return value
    if (typeof value === 'string') {
      check(!LONE_SURROGATE.test(value), path, 'not contain a lone surrogate')
      return value
    }
    check(
      Array.isArray(value) || isObject(value),
      path,
      'be a string, finite number, boolean, null, array or plain object',
    )
    check(depth < maxDepth, path, `not be circular or more than ${maxDepth} levels deep`)
    if (Array.isArray(value))
      return Array.from(value, (item, index) => copy(item, `${path}[${index}]`, depth + 1))
    const entries = Object.entries(value).filter(([, item]) => item !== undefined)
    return Object.fromEntries(
      entries.map(([key, item]) => {
        check(!LONE_SURROGATE.test(key), path, 'not have a key with a lone surrogate')
        return [key, copy(item, `${path}.${key}`, depth + 1)]
      }),
    )
  }
  const jsonCopy = copy(json, name, 0)
  check(JSON.stringify(jsonCopy).length <= maxLength, name, sizeLimit)
  return jsonCopy
}

export function jsonBytes(value: object): number {
  return new TextEncoder().encode(JSON.stringify(value)).length
}

function checkUserId(id: unknown, name: string): string {
  check(
    matches(id, USER_ID),
    name,
    'be a string of 1 to 128 characters without control characters or lone surrogates',
  )
  check(id.trim() !== '', name, 'not be blank')
  return id
}

function matches(value: unknown, pattern: RegExp): value is string {
  return typeof value === 'string' && pattern.test(value)
}

/**
 * Returns true for object literals and class instances, but not for arrays, maps, promises or other
 * built-ins.
 */
function isObject(value: unknown): value is object {
  return Object.prototype.toString.call(value) === '[object Object]'
}

function hasToJson(value: unknown): value is { toJSON(): unknown } {
  return typeof (value as { toJSON?: unknown } | undefined)?.toJSON === 'function'
}
