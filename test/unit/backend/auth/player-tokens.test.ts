import { createHmac, generateKeyPairSync } from 'node:crypto'
import { describe, expect, it } from '@jest/globals'
import {
  createTokenVerifier,
  MAX_CACHED_TOKENS,
  MAX_TOKEN_LENGTH,
  PlayerTokens,
  sharedSecretKeys,
} from '#src/backend/auth/player-tokens.ts'

const SECRET = 'a-secret-of-the-login-service-0123'
const encode = (json: string) => Buffer.from(json).toString('base64url')
const HEADER = encode('{"alg":"HS256","typ":"JWT"}')
const payloadFor = (sub: string, aud: unknown = 'game') => encode(JSON.stringify({ sub, aud, exp: 600 }))

function sign(payload: string, header = HEADER): string {
  const input = `${header}.${payload}`
  return `${input}.${createHmac('sha256', SECRET).update(input).digest('base64url')}`
}

const playerTokens = () => new PlayerTokens(sharedSecretKeys([SECRET], 'game'), () => 0)

/** Checks twice, because fast-jwt also caches failures. */
function expectRejected(tokens: PlayerTokens, token: string): void {
  expect([token, tokens.check(token), tokens.check(token)]).toMatchObject([
    token,
    { ok: false },
    { ok: false },
  ])
}

describe('the token cache', () => {
  it('[ACC-5] evicts the least recently used token when its share of the limit is full', () => {
    const verify = createTokenVerifier(SECRET, { audience: 'game', keyCount: 100 })
    const [active, idle] = [sign(payloadFor('active')), sign(payloadFor('idle'))]
    // A cache hit returns the same claims object.
    const [activeClaims, idleClaims] = [verify(active), verify(idle)]
    for (let index = 0; index < MAX_CACHED_TOKENS / 100 - 1; index++) {
      verify(sign(payloadFor(`player-${index}`)))
      expect(verify(active)).toBe(activeClaims)
    }
    expect(verify(idle)).not.toBe(idleClaims)
  })

  it('[ACC-5] returns the correct user for each token, before and after eviction', () => {
    const verify = createTokenVerifier(SECRET, { audience: 'game', keyCount: 100 })
    const tokens = new PlayerTokens({ verifiersFor: () => [verify] }, () => 0)
    for (const count of [50, 50, 300, 300])
      for (let index = 0; index < count; index++)
        expect(tokens.check(sign(payloadFor(`p${index}`)))).toMatchObject({ userId: `p${index}` })
  })

  it('[ACC-5] rejects every single-character change to a cached token', () => {
    const tokens = playerTokens()
    const token = sign(payloadFor('ann'))
    expect(tokens.check(token)).toMatchObject({ ok: true })
    // The last character is skipped: two of its bits are padding, so some changes decode to the same signature.
    for (let at = 0; at < token.length - 1; at++) {
      const original = token.charAt(at)
      const sameLowByte = String.fromCharCode(token.charCodeAt(at) + 256)
      for (const other of ['', original === 'A' ? 'B' : 'A', `${original}${original}`, sameLowByte])
        expectRejected(tokens, token.slice(0, at) + other + token.slice(at + 1))
    }
  })
})

describe('hostile tokens', () => {
  it('[ACC-3] are rejected even with a valid signature if the header or payload is invalid', () => {
    const tokens = playerTokens()
    const payloads = [
      ...[null, 'shop', ['shop'], ['game', 7], { game: 1 }].map((aud) => payloadFor('ann', aud)),
      ...['null', '[]', '7', '"text"', '{', '{"__proto__":{"sub":"ann","aud":"game","exp":600}}'].map(encode),
      ...['=', ' ', '.', 'é'].map((suffix) => `${payloadFor('ann')}${suffix}`),
      '',
    ]
    for (const payload of payloads) expectRejected(tokens, sign(payload))
    for (const header of ['{"alg":"none"}', '{"alg":"HS512"}', '{"alg":"HS256","crit":["b64"],"b64":false}'])
      expectRejected(tokens, sign(payloadFor('ann'), encode(header)))
  })

  it('[ACC-3] are rejected if an ES256 signature has the wrong length', () => {
    const { publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
    const pem = publicKey.export({ type: 'spki', format: 'pem' })
    const verify = createTokenVerifier(pem, { audience: 'game', keyCount: 1 })
    const tokens = new PlayerTokens({ verifiersFor: () => [verify] }, () => 0)
    expectRejected(tokens, `${encode('{"alg":"ES256"}')}.${payloadFor('ann')}.AAAA`)
  })

  it('[ACC-3] are rejected before any key is looked up if they are too long', () => {
    const lookups: number[] = []
    const verifiersFor = ({ length }: string) => {
      lookups.push(length)
      return []
    }
    const tokens = new PlayerTokens({ verifiersFor }, () => 0)
    expectRejected(tokens, 'a'.repeat(MAX_TOKEN_LENGTH + 1))
    void tokens.check('a'.repeat(MAX_TOKEN_LENGTH))
    expect(lookups).toEqual([MAX_TOKEN_LENGTH])
  })
})
