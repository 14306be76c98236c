import { createHmac } from 'node:crypto'
import { describe, expect, it } from '@jest/globals'
import * as fc from 'fast-check'
import { MAX_TOKEN_LENGTH, type TokenCheck, withFastPath } from '../../../src/backend/auth/hs256.ts'
import { tokenCheck } from '../../../src/backend/auth/player-tokens.ts'

const SECRET = 'a-secret-of-the-login-service-0123'
const encoded = (text: string) => Buffer.from(text).toString('base64url')
const HEADER = encoded('{"alg":"HS256","typ":"JWT"}')

function signed(payload: string, secret = SECRET, header = HEADER): string {
  const text = `${header}.${payload}`
  return `${text}.${createHmac('sha256', secret).update(text).digest('base64url')}`
}

/** A check that has seen a first token, and the library alone. */
function checks(secret: string, audience?: string) {
  const library = tokenCheck(secret, audience, ['HS256'])
  const asked: string[] = []
  const counted: TokenCheck = (token) => {
    asked.push(token)
    return library(token)
  }
  const fast = withFastPath(counted, secret, audience)
  fast(signed(encoded('{"aud":"game"}'), secret))
  asked.length = 0
  return { fast, library, asked }
}

function outcome(check: TokenCheck, token: string) {
  try {
    return { claims: check(token) }
  } catch (error) {
    return { refused: String(error) }
  }
}

describe('the fast path for HS256 tokens', () => {
  it('[ACC-23] accepts tokens with a known header without the library, for keys and claims of any length', () => {
    const secrets = fc.string({ unit: 'grapheme', minLength: 1, maxLength: 100, size: 'max' })
    const ofBlockLength = fc.constantFrom(...[63, 64, 65].map((length) => 'k'.repeat(length)))
    const subjects = fc.string({ unit: 'grapheme', maxLength: 200, size: 'max' })
    fc.assert(
      fc.property(fc.oneof(secrets, ofBlockLength), fc.array(subjects), (text, subs) => {
        const secret = `s${text.slice(1)}`
        const { fast, asked } = checks(secret, 'game')
        for (const sub of subs) {
          const claims = { sub, aud: 'game' }
          expect(fast(signed(encoded(JSON.stringify(claims)), secret))).toEqual(claims)
        }
        expect(asked).toEqual([])
      }),
    )
  })

  it.each([undefined, 'game'])(
    '[ACC-23] judges signed tokens as the library does, audience %s',
    (audience) => {
      const { fast, library } = checks(SECRET, audience)
      const audiences = [undefined, null, 'game', 'shop', ['game'], ['shop'], ['game', 7], { game: 1 }]
      const payloads = [
        ...audiences.map((aud) => encoded(JSON.stringify({ sub: 'ann', aud }))),
        ...['null', '[]', '7', '"text"', '{', '{"__proto__":{"aud":"game"}}'].map(encoded),
        ...['', '=', ' ', '.', 'é'].map((end) => `${encoded('{"aud":"game"}')}${end}`),
        '',
      ]
      const headers = [
        '{"alg":"none"}',
        '{"alg":"HS512"}',
        '{"alg":"HS256","crit":["b64"],"b64":false}',
        '{"alg":"HS256","kid":"2"}',
      ].map(encoded)
      for (const header of [HEADER, ...headers])
        for (const payload of payloads)
          for (const secret of [SECRET, `${SECRET}4`]) {
            const token = signed(payload, secret, header)
            expect([token, outcome(fast, token)]).toEqual([token, outcome(library, token)])
          }
    },
  )

  it('[ACC-23] leaves every changed token to the library', () => {
    const { fast, asked } = checks(SECRET)
    const token = signed(encoded('{"sub":"ann"}'))
    const changed = Array.from(token, (old, at) => {
      // The last one has the same lower byte as the character that it replaces.
      const others = ['', 'A', 'B', '.', `${old}${old}`, String.fromCharCode(old.charCodeAt(0) + 256)]
      return others.map((other) => token.slice(0, at) + other + token.slice(at + 1))
    })
      .flat()
      .filter((each) => each !== token)
    for (const each of changed) outcome(fast, each)
    expect(asked).toEqual(changed)
  })

  it('[ACC-23] does not accept a token of which only the beginning is signed', () => {
    const { fast } = checks(SECRET)
    const payload = encoded(`{"sub":"ann"}${' '.repeat(MAX_TOKEN_LENGTH)}`)
    const beginning = payload.slice(0, MAX_TOKEN_LENGTH - HEADER.length - 1)
    const signature = signed(beginning).split('.')[2]
    expect(outcome(fast, `${HEADER}.${payload}.${signature}`)).toHaveProperty('refused')
  })
})
