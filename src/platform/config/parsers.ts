import { isIP } from 'node:net'
import { InexactNumberError, type Json, parseJson } from '../../base/exact-json.ts'
import { parseAddress } from '../../mesh/transport/addresses.ts'
import { isName } from '../../mesh/wire/text.ts'

/** Turns the text of a setting into its value. Throws an `Error` that says what is allowed. */
export type Parser<T> = (text: string) => T

export const MAX_PORT = 65_535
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

/** No top-level domain is a number, so a name that ends in one is an IPv4 address with a mistake in it. */
function isHostName(value: string): boolean {
  const labels = value.replace(/\.$/, '').split('.')
  const endsInNumber = /^\d+$/.test(labels.at(-1) ?? '')
  return (
    value.length <= MAX_HOST_NAME_LENGTH && !endsInNumber && labels.every((label) => HOST_LABEL.test(label))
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
