import { createHash, timingSafeEqual } from 'node:crypto'
import { headerText, type RequestHeaders } from '../platform/http/messages.ts'
import { ANONYMOUS } from '../platform/http/callers.ts'
import type { Authenticator } from '../platform/http/check-caller.ts'

const BEARER = /^Bearer +(\S+) *$/i

/** Who has the token may do everything. */
export function sharedToken(token: string): Authenticator {
  return {
    isProtected: true,
    identify: ({ headers }) =>
      carriesToken(headers, token) ? { kind: 'operator', name: 'token', readOnly: false } : ANONYMOUS,
    canForward: () => false,
  }
}

/** Whether the request carries the token. The comparison takes the same time wherever the two differ. */
export function carriesToken(headers: RequestHeaders, token: string): boolean {
  const given = BEARER.exec(headerText(headers, 'authorization') ?? '')?.[1]
  return given !== undefined && timingSafeEqual(digest(given), digest(token))
}

function digest(text: string): Buffer {
  return createHash('sha256').update(text, 'utf8').digest()
}
