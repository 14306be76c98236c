import { secretCommand } from '../../base/secret-command.ts'
import { host, isLoopback, type Parser, quote } from '../../platform/config/parsers.ts'
import { type Location, parseLocation } from '../regions/location.ts'
import { isRegionName } from '../regions/region.ts'

const MAX_INSTANCE_LENGTH = 64
const INSTANCE_ID = /^[A-Za-z0-9._-]+$/
const MAX_HOSTS = 64

export const hosts: Parser<readonly string[]> = (value) => {
  const names = value.split(',').map((name) => host(name.trim()))
  if (names.length <= MAX_HOSTS) return names
  throw new Error(`too many hostnames (${names.length}); the maximum is ${MAX_HOSTS}`)
}

export const regionName: Parser<string> = (value) => {
  if (isRegionName(value)) return value
  throw new Error(`${quote(value)} is not a valid region name: use 1 to 32 characters from a-z, 0-9 and "-"`)
}

export const location: Parser<Location> = (value) => {
  const parsed = parseLocation(value)
  if (parsed) return parsed
  throw new Error(`${quote(value)} is not a latitude and longitude in degrees, such as 50.1,8.7`)
}

export const instanceId: Parser<string> = (value) => {
  if (INSTANCE_ID.test(value) && value.length <= MAX_INSTANCE_LENGTH) return value
  throw new Error(
    `${quote(value)} is not a valid instance ID: use 1 to ${MAX_INSTANCE_LENGTH} characters from A-Z, a-z, 0-9, ".", "_" and "-"`,
  )
}

const MAX_ISSUER_LENGTH = 512

/** The value is not normalized, because `iss` claims are compared exactly (RFC 7519, section 4.1.1). */
export const issuer: Parser<string> = (value) => {
  if (value.length <= MAX_ISSUER_LENGTH && !/\p{Cc}/u.test(value)) return value
  throw new Error(
    `${quote(value)} is not a valid issuer: use at most ${MAX_ISSUER_LENGTH} characters and no control characters`,
  )
}

/** HS256 requires a key at least as long as its hash output (RFC 7518, section 3.2). */
const MIN_SECRET_LENGTH = 32

export type PlayerKey =
  | { readonly kind: 'secrets'; readonly secrets: readonly string[] }
  | { readonly kind: 'address'; readonly address: string }

/** Also matches malformed URLs, so that a typo is never used as an HMAC secret. */
const LOOKS_LIKE_URL = /^https?:|:\/\/|\/\.well-known\//i

/** The value is a secret, so error messages must not include it. */
export const playerKey: Parser<PlayerKey> = (value) => {
  if (LOOKS_LIKE_URL.test(value)) {
    const url = URL.parse(value)
    if (url?.protocol === 'https:' || (url?.protocol === 'http:' && isLoopback(url.hostname)))
      return { kind: 'address', address: url.href }
    throw new Error('the JWKS URL must start with https://')
  }
  const secrets = value.split(',')
  if (secrets.length <= 2 && secrets.every((secret) => secret.length >= MIN_SECRET_LENGTH))
    return { kind: 'secrets', secrets }
  throw new Error(
    `must be a secret of at least ${MIN_SECRET_LENGTH} characters, two such secrets separated by a comma, or an https:// URL`,
  )
}

/** Standard Webhooks requires a key of at least 24 bytes. */
const MIN_WEBHOOK_KEY_BYTES = 24

function isWebhookSecret(secret: string): boolean {
  const base64 = secret.replace(/^whsec_/, '')
  const key = Buffer.from(base64, 'base64')
  return key.length >= MIN_WEBHOOK_KEY_BYTES && key.toString('base64') === base64
}

/** The value is a secret, so error messages must not include it. */
export const webhookSecrets: Parser<readonly string[]> = (value) => {
  const secrets = value.split(',').map((secret) => secret.trim())
  if (secrets.length <= 2 && secrets.every(isWebhookSecret)) return secrets
  throw new Error(
    `must be a base64 secret of at least ${MIN_WEBHOOK_KEY_BYTES} bytes, or two such secrets separated by a comma; generate a secret with \`${secretCommand('base64', process.platform)}\``,
  )
}

export function toMs(seconds: number): number {
  return Math.round(seconds * 1000)
}
