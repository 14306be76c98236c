import { hash, timingSafeEqual } from 'node:crypto'
import { tryParseJson } from '../../base/exact-json.ts'

/** Checks the signature of a token with one key, and returns its claims. Throws if the token is refused. */
export type TokenCheck = (token: string) => unknown

/** Tokens of login services have one to two thousand characters. */
export const MAX_TOKEN_LENGTH = 8_192
const BLOCK_BYTES = 64
const DIGEST_BYTES = 32
/** A digest in base64url. */
const SIGNATURE_LENGTH = 43
const PAYLOAD_AND_SIGNATURE = /^([\w-]+)\.([\w-]{43})$/

/**
 * Adds a fast path to the library's check of HS256 tokens. A login service gives all its tokens the same header. Once the
 * library has accepted that header, a further token needs only its MAC and its audience checked. The library judges all
 * tokens that this path does not accept.
 */
export function withFastPath(library: TokenCheck, secret: string, audience: string | undefined): TokenCheck {
  const isSigned = signatureCheck(secret)
  /** With its dot. */
  let header: string | undefined

  function usualClaims(token: string): object | undefined {
    if (header === undefined || token.length > MAX_TOKEN_LENGTH || !token.startsWith(header)) return undefined
    const [, payload, signature] = PAYLOAD_AND_SIGNATURE.exec(token.slice(header.length)) ?? []
    if (!payload || !signature || !isSigned(token.slice(0, -SIGNATURE_LENGTH - 1), signature))
      return undefined
    const claims = tryParseJson(Buffer.from(payload, 'base64url').toString())
    if (typeof claims !== 'object' || claims === null || Array.isArray(claims)) return undefined
    return audience === undefined || ('aud' in claims && claims.aud === audience) ? claims : undefined
  }

  return (token) => {
    const usual = usualClaims(token)
    if (usual) return usual
    const claims = library(token)
    header = token.slice(0, token.indexOf('.') + 1)
    return claims
  }
}

/** HMAC-SHA256 (RFC 2104) of ASCII texts as two calls of `hash`: `createHmac` prepares the key again for each token. */
function signatureCheck(secret: string): (text: string, signature: string) => boolean {
  const key = Buffer.byteLength(secret) > BLOCK_BYTES ? hash('sha256', secret, 'buffer') : Buffer.from(secret)
  const paddedKey = (pad: number, room: number) => {
    const bytes = Buffer.alloc(BLOCK_BYTES + room, pad)
    bytes.set(key.map((byte) => byte ^ pad))
    return bytes
  }
  const inner = paddedKey(0x36, MAX_TOKEN_LENGTH)
  const outer = paddedKey(0x5c, DIGEST_BYTES)
  const expected = Buffer.alloc(SIGNATURE_LENGTH)
  const given = Buffer.alloc(SIGNATURE_LENGTH)
  return (text, signature) => {
    const end = BLOCK_BYTES + inner.write(text, BLOCK_BYTES, 'latin1')
    outer.write(hash('sha256', inner.subarray(0, end), 'binary'), BLOCK_BYTES, 'latin1')
    expected.write(hash('sha256', outer, 'base64url'), 'latin1')
    given.write(signature, 'latin1')
    return timingSafeEqual(expected, given)
  }
}
