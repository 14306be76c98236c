import { isIP } from 'node:net'
import { InexactNumberError, type Json, parseJson } from '../../base/exact-json.ts'
import { parseAddress } from '../../mesh/transport/addresses.ts'
import { isName } from '../../mesh/wire/strings.ts'

/** Parses the string value of a setting. If the value is invalid, throws an error that describes the allowed values. */
export type Parser<T> = (text: string) => T

export const MAX_PORT = 65_535
const MAX_HOST_NAME_LENGTH = 253
const HOST_LABEL = /^(?!-)[A-Za-z0-9_-]{1,63}(?<!-)$/

export const text: Parser<string> = (value) => value

export function wholeNumber(min: number, max: number): Parser<number> {
  return (value) => {
    const number = Number(value)
    if (/^\d+$/.test(value) && number >= min && number <= max) return number
    throw new Error(`${quote(value)} is not a whole number from ${min} to ${max}`)
  }
}

/** Parses a number in the inclusive range. Fractions are allowed. */
export function decimal(min: number, max: number): Parser<number> {
  return (value) => {
    const number = Number(value)
    if (/^-?(\d+\.?\d*|\.\d+)(e[-+]?\d+)?$/i.test(value) && number >= min && number <= max) return number
    throw new Error(`${quote(value)} is not a number from ${min} to ${max}`)
  }
}

/** Parses a duration in seconds and returns it in milliseconds. */
export function seconds(min: number, max: number, allowZero = false): Parser<number> {
  return (value) => {
    const number = Number(value)
    const isInRange = (number >= min && number <= max) || (allowZero && number === 0)
    if (/^(\d+(\.\d*)?|\.\d+)$/.test(value) && isInRange) return Math.round(number * 1000)
    const orZero = allowZero ? ' (or 0)' : ''
    throw new Error(`${quote(value)} is not a number of seconds from ${min} to ${max}${orZero}`)
  }
}

export const booleanValue: Parser<boolean> = (value) => {
  const lower = value.toLowerCase()
  if (lower === 'true' || lower === 'false') return lower === 'true'
  throw new Error(`${quote(value)} is neither true nor false`)
}

/** Matches one of the names, ignoring case. */
export function oneOf<const N extends string>(names: readonly N[]): Parser<N> {
  return (value) => {
    const matchingName = names.find((name) => name.toLowerCase() === value.toLowerCase())
    if (matchingName !== undefined) return matchingName
    const expected = names.length === 1 ? 'valid; the only allowed value is' : 'one of'
    throw new Error(`${quote(value)} is not ${expected} ${names.join(', ')}`)
  }
}

/** Accepts a hostname, an IPv4 address, or an IPv6 address without brackets. */
export const host: Parser<string> = (value) => {
  if (isIP(value) !== 0 || isHostName(value)) return value
  throw new Error(`${quote(value)} is not a hostname or an IP address (write IPv6 without brackets)`)
}

/** Top-level domains are never numeric, so a name that ends in a number is a mistyped IPv4 address. */
function isHostName(value: string): boolean {
  const labels = value.replace(/\.$/, '').split('.')
  const endsInNumber = /^\d+$/.test(labels.at(-1) ?? '')
  return (
    value.length <= MAX_HOST_NAME_LENGTH && !endsInNumber && labels.every((label) => HOST_LABEL.test(label))
  )
}

/** Parses an HTTP or HTTPS base URL and removes trailing slashes. */
export const serverUrl: Parser<string> = (value) => {
  const url = URL.parse(value)
  if (!url || !['http:', 'https:'].includes(url.protocol) || url.hostname === '') {
    throw new Error(`${quote(value)} is not a URL that starts with http:// or https://`)
  }
  if (url.username !== '' || url.password !== '')
    throw new Error('the URL must not contain a username or password')
  if (value.includes('?') || value.includes('#')) {
    throw new Error(`${quote(value)} must not have a query ("?") or a fragment ("#")`)
  }
  return (url.origin + url.pathname).replace(/\/+$/, '')
}

const LOOPBACK = /^(localhost|(::ffff:)?127\.\d+\.\d+\.\d+|::1|\[::1\])$/

export function isLoopback(hostName: string): boolean {
  return LOOPBACK.test(hostName)
}

export const name: Parser<string> = (value) => {
  if (isName(value)) return value
  throw new Error(
    `${quote(value)} is not a valid name: use 1 to 64 printable ASCII characters without spaces`,
  )
}

/** Accepts `host:port`, with IPv6 addresses in brackets. Port 0 means any free port. */
export const address: Parser<string> = (value) => {
  parseAddress(value)
  return value
}

export const peerAddress: Parser<string> = (value) => {
  if (parseAddress(value).port > 0) return value
  throw new Error(`${quote(value)} has port 0; use the port that the node listens on`)
}

export const list: Parser<readonly string[]> = (value) =>
  value
    .split(',')
    .map((item) => item.trim())
    .filter((item) => item !== '')

/** Parses a comma-separated list of up to `limit` peer addresses. */
export function peerAddresses(limit: number): Parser<readonly string[]> {
  return (value) => {
    const addresses = list(value).map(peerAddress)
    if (addresses.length <= limit) return addresses
    throw new Error(`too many addresses (${addresses.length}); the maximum is ${limit}`)
  }
}

/** Parses a duration such as 500ms, 1m30s or 30d, and returns milliseconds. */
export function duration(minMs: number, maxMs: number): Parser<number> {
  return (value) => {
    const parts = [...value.matchAll(/(\d+(?:\.\d+)?)(ms|s|m|h|d)/g)]
    let ms = 0
    for (const [, amount, unit = ''] of parts) ms += Number(amount) * (UNIT_MS[unit] ?? 0)
    const isFullMatch = value !== '' && parts.map(([part]) => part).join('') === value
    if (isFullMatch && ms >= minMs && ms <= maxMs) return ms
    throw new Error(
      `${quote(value)} is not a duration such as 500ms or 2s, from ${minMs}ms to ${maxMs / 1000}s`,
    )
  }
}

const UNIT_MS: Readonly<Record<string, number>> = { ms: 1, s: 1_000, m: 60_000, h: 3_600_000, d: 86_400_000 }

/** Parses the value as JSON, or returns it as a string if it is not valid JSON. */
export const jsonOrString: Parser<Json> = (value) => {
  try {
    return parseJson(value)
  } catch (error) {
    if (error instanceof InexactNumberError) throw error
    return value
  }
}

/** Parses `key=value`, where the value is JSON or a plain string. */
export const keyAndJson: Parser<readonly [key: string, value: Json]> = (value) => {
  const separator = value.indexOf('=')
  if (separator > 0) return [value.slice(0, separator), jsonOrString(value.slice(separator + 1))]
  throw new Error(`${quote(value)} is not in key=value format`)
}

const MAX_QUOTED_LENGTH = 80

/** Quotes a value for an error message. Escapes newlines, truncates long values and masks credentials in URLs. */
export function quote(value: string): string {
  const maskedValue = value.replace(/[^/,\s]*@/g, '***@')
  return JSON.stringify(
    maskedValue.length > MAX_QUOTED_LENGTH ? `${maskedValue.slice(0, MAX_QUOTED_LENGTH)}…` : maskedValue,
  )
}
