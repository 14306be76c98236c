import { host, isLoopback, type Parser, quoted } from '../../platform/config/parsers.ts'
import { REGION_TOKEN } from '../auth/cluster-credentials.ts'
import { type Location, parseLocation } from '../regions/location.ts'
import { isRegionName } from '../regions/region.ts'

const MAX_INSTANCE_LENGTH = 64
const INSTANCE_ID = /^[A-Za-z0-9._-]+$/
const MAX_HOSTS = 64

export const hosts: Parser<readonly string[]> = (value) => {
  const names = value.split(',').map((name) => host(name.trim()))
  if (names.length <= MAX_HOSTS) return names
  throw new Error(`${names.length} host names are too many; ${MAX_HOSTS} at most`)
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
