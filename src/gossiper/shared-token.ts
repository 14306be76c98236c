import { createHash, timingSafeEqual } from 'node:crypto'
import type { IncomingHttpHeaders } from 'node:http'
import { ANONYMOUS, unauthorized } from '../platform/http/callers.ts'
import { type Authenticator, NO_TOKEN } from '../platform/http/middleware/auth.ts'

const BEARER = /^Bearer +(\S+) *$/i

/** Treats every caller that has the token as an operator. If no token is configured, all callers are allowed. */
export function sharedToken(token: string | undefined): Authenticator {
  return {
    requiresCredential: () => token !== undefined,
    identify({ headers }) {
      if (token === undefined) return ANONYMOUS
      // The default error would recommend `gamemesh token`, whose tokens a gossiper does not accept.
      if (!hasToken(headers, token)) throw unauthorized(NO_TOKEN)
      return { kind: 'operator', name: 'token', readOnly: false }
    },
  }
}

/** Compares tokens in constant time to prevent timing attacks. */
export function hasToken({ authorization = '' }: IncomingHttpHeaders, token: string): boolean {
  const presented = BEARER.exec(authorization)?.[1]
  return presented !== undefined && timingSafeEqual(sha256(presented), sha256(token))
}

function sha256(value: string): Buffer {
  return createHash('sha256').update(value, 'utf8').digest()
}
