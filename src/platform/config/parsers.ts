import { isIP } from 'node:net'
import { InexactNumberError, type Json, parseJson } from '../../base/exact-json.ts'
import { REGION_TOKEN } from '../../backend/auth/cluster-credentials.ts'
import { parseAddress } from '../../mesh/transport/addresses.ts'
import { isName } from '../../mesh/wire/text.ts'
import { type Location, parseLocation } from '../../backend/regions/location.ts'
import { isRegionName } from '../../backend/regions/region.ts'

/** Turns the text of a setting into its value. Throws an `Error` that says what is allowed. */
export type Parser<T> = (text: string) => T

export const MAX_PORT = 65_535
const MAX_INSTANCE_LENGTH = 64
const INSTANCE_ID = /^[A-Za-z0-9._-]+$/
const MAX_HOST_NAME_LENGTH = 253
const HOST_LABEL = /^(?!-)[A-Za-z0-9_-]{1,63}(?<!-)$/

export const text: Parser<string> = (value) => value

export function whole(low: number, high: number): Parser<number> {
  return (value) => {
    const number = Number(value)
    if (/^\d+$/.test(value) && number >= low && number <= high) return number
    throw new Error(`${quoted(value)} is not a whole number from ${low} to ${high}`)
  }
}

/** Any number between the two, also a fraction. */
export function decimal(low: number, high: number): Parser<number> {
  return (value) => {
    const number = Number(value)
    if (/^-?(\d+\.?\d*|\.\d+)(e[-+]?\d+)?$/i.test(value) && number >= low && number <= high) return number
    throw new Error(`${quoted(value)} is not a number from ${low} to ${high}`)
  }
}

/** A time in seconds, as milliseconds. */
export function seconds(low: number, high: number, allowsZero = false): Parser<number> {
  return (value) => {
    const number = Number(value)
    const isInRange = (number >= low && number <= high) || (allowsZero && number === 0)
    if (/^(\d+(\.\d*)?|\.\d+)$/.test(value) && isInRange) return Math.round(number * 1000)
    const nor = allowsZero ? ', nor 0' : ''
    throw new Error(`${quoted(value)} is not a number of seconds from ${low} to ${high}${nor}`)
  }
}

export const trueOrFalse: Parser<boolean> = (value) => {
  const lower = value.toLowerCase()
  if (lower === 'true' || lower === 'false') return lower === 'true'
  throw new Error(`${quoted(value)} is neither true nor false`)
}

/** One of the names, in whatever case it was written. */
export function oneOf<const N extends string>(names: readonly N[]): Parser<N> {
  return (value) => {
    const found = names.find((name) => name.toLowerCase() === value.toLowerCase())
    if (found !== undefined) return found
    throw new Error(
      `${quoted(value)} is not ${names.length === 1 ? 'known; only' : 'one of'} ${names.join(', ')}`,
    )
  }
}

/** A host name, an IPv4 or a bare IPv6 address (with its zone). */
export const host: Parser<string> = (value) => {
  if (isIP(value) !== 0 || isHostName(value)) return value
  throw new Error(`${quoted(value)} is not a host name or an IP address (IPv6 without brackets)`)
}

const MAX_HOSTS = 64

export const hosts: Parser<readonly string[]> = (value) => {
  const names = value.split(',').map((name) => host(name.trim()))
  if (names.length <= MAX_HOSTS) return names
  throw new Error(`${names.length} host names are too many; ${MAX_HOSTS} at most`)
}

/** No top-level domain is a number, so a name that ends in one is an IPv4 address with a mistake in it. */
function isHostName(value: string): boolean {
  const labels = value.replace(/\.$/, '').split('.')
  const endsInNumber = /^\d+$/.test(labels.at(-1) ?? '')
  return (
    value.length <= MAX_HOST_NAME_LENGTH && !endsInNumber && labels.every((label) => HOST_LABEL.test(label))
  )
}

export const regionName: Parser<string> = (value) => {
  if (isRegionName(value)) return value
  throw new Error(`${quoted(value)} is not a region name: 1 to 32 of a-z, 0-9 and "-"`)
}

export const location: Parser<Location> = (value) => {
  const place = parseLocation(value)
  if (place) return place
  throw new Error(`${quoted(value)} is not a latitude and a longitude in degrees, such as 50.1,8.7`)
}

export const instanceId: Parser<string> = (value) => {
  if (INSTANCE_ID.test(value) && value.length <= MAX_INSTANCE_LENGTH) return value
  throw new Error(
    `${quoted(value)} is not an instance id: 1 to ${MAX_INSTANCE_LENGTH} of A-Z, a-z, 0-9, ".", "_" and "-"`,
  )
}

/** The address of a server, without a slash at its end. */
export const serverUrl: Parser<string> = (value) => {
  const url = URL.parse(value)
  if (!url || !['http:', 'https:'].includes(url.protocol) || url.hostname === '') {
    throw new Error(`${quoted(value)} is not an address that begins with http:// or https://`)
  }
  if (url.username !== '' || url.password !== '')
    throw new Error('the address must not hold a user name or password')
  if (value.includes('?') || value.includes('#')) {
    throw new Error(`${quoted(value)} must not have a query ("?") or a fragment ("#")`)
  }
  return (url.origin + url.pathname).replace(/\/+$/, '')
}

export const regionToken: Parser<string> = (value) => {
  if (REGION_TOKEN.test(value)) return value
  throw new Error('is not a text that `gamemesh token --region NAME` has printed')
}

/** HS256 needs a key as long as its hash (RFC 7518, 3.2). */
const MIN_SECRET_LENGTH = 32

export type PlayerKey =
  | { readonly kind: 'secrets'; readonly secrets: readonly string[] }
  | { readonly kind: 'address'; readonly address: string }

/** Also a mistyped one: as a secret, it would let everyone who knows it sign tokens. */
const ADDRESS_OF_KEYS = /^https?:|:\/\/|\/\.well-known\//i

/** The value is secret, so no message shows it. */
export const playerKey: Parser<PlayerKey> = (value) => {
  if (ADDRESS_OF_KEYS.test(value)) {
    const url = URL.parse(value)
    if (url?.protocol === 'https:' || (url?.protocol === 'http:' && isLoopback(url.hostname)))
      return { kind: 'address', address: url.href }
    throw new Error('the address of public keys must begin with https://')
  }
  const secrets = value.split(',')
  if (secrets.length <= 2 && secrets.every((secret) => secret.length >= MIN_SECRET_LENGTH))
    return { kind: 'secrets', secrets }
  throw new Error(
    `must be a secret of at least ${MIN_SECRET_LENGTH} characters, two of them with a comma between, or an https:// address`,
  )
}

const LOOPBACK = /^(localhost|(::ffff:)?127\.\d+\.\d+\.\d+|::1|\[::1\])$/

/** Whether the host name or address leads to this machine only. */
export function isLoopback(hostName: string): boolean {
  return LOOPBACK.test(hostName)
}

export const name: Parser<string> = (value) => {
  if (isName(value)) return value
  throw new Error(`${quoted(value)} is not a name: 1 to 64 visible ASCII characters without spaces`)
}

/** host:port, with an IPv6 address in brackets; port 0 is any free one. */
export const address: Parser<string> = (value) => {
  parseAddress(value)
  return value
}

export const peerAddress: Parser<string> = (value) => {
  if (parseAddress(value).port > 0) return value
  throw new Error(`${quoted(value)} has no port: no node can be reached at port 0`)
}

export const list: Parser<readonly string[]> = (value) =>
  value
    .split(',')
    .map((item) => item.trim())
    .filter((item) => item !== '')

/** Addresses of other nodes, at most `limit`. */
export function peerAddresses(limit: number): Parser<readonly string[]> {
  return (value) => {
    const addresses = list(value).map(peerAddress)
    if (addresses.length <= limit) return addresses
    throw new Error(`${addresses.length} addresses are too many: at most ${limit}`)
  }
}

/** A duration as Go writes it, such as 500ms, 2s or 1m30s, in milliseconds. */
export function duration(lowMs: number, highMs: number): Parser<number> {
  return (value) => {
    const parts = [...value.matchAll(/(?<amount>\d+(?:\.\d+)?)(?<unit>ms|s|m|h)/g)]
    const ms = parts.reduce((sum, { groups }) => {
      return sum + Number(groups?.['amount']) * (UNIT_MS[groups?.['unit'] ?? ''] ?? 0)
    }, 0)
    const isWhole = value !== '' && parts.map(([part]) => part).join('') === value
    if (isWhole && ms >= lowMs && ms <= highMs) return ms
    throw new Error(
      `${quoted(value)} is not a duration such as 500ms or 2s, from ${lowMs}ms to ${highMs / 1000}s`,
    )
  }
}

const UNIT_MS: Readonly<Record<string, number>> = { ms: 1, s: 1_000, m: 60_000, h: 3_600_000 }

/** A value of the mesh: JSON, or else a text. */
export const jsonOrText: Parser<Json> = (value) => {
  try {
    return parseJson(value)
  } catch (error) {
    if (error instanceof InexactNumberError) throw error
    return value
  }
}

/** `key=value`, whose value is JSON or a text. */
export const keyAndJson: Parser<readonly [key: string, value: Json]> = (value) => {
  const at = value.indexOf('=')
  if (at > 0) return [value.slice(0, at), jsonOrText(value.slice(at + 1))]
  throw new Error(`${quoted(value)} is not key=value`)
}

const SHOWN_LENGTH = 80

/** A refused value for a message: on one line, not too long, and without what may be a password. */
export function quoted(value: string): string {
  const shown = value.replace(/[^/,\s]*@/g, '***@')
  return JSON.stringify(shown.length > SHOWN_LENGTH ? `${shown.slice(0, SHOWN_LENGTH)}…` : shown)
}
