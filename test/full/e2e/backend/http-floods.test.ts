import { describe, it } from '@jest/globals'
import { signPlayerToken } from '#src/backend/auth/player-tokens.ts'
import { MAX_PIPELINED } from '#src/platform/http/listen.ts'
import { expectUnharmed, largestAsset, PROTECTED, startFlood, unreadFlood } from '#support/e2e/floods.ts'

const PATHS = ['/docs/swagger-ui-bundle.js', '/openapi.json', '/metrics']

describe('other players can start sessions, and memory and file descriptors stay bounded', () => {
  it('[HTTP-38] while a client pipelines start requests without a token', () =>
    expectUnharmed(PROTECTED, startFlood()))

  it('[HTTP-38] while a client pipelines start requests with a forged token', () => {
    const token = signPlayerToken(PROTECTED.PLAYER_KEY.toUpperCase(), 'mallory')
    return expectUnharmed(PROTECTED, startFlood(token))
  })

  it.each([largestAsset(), ...PATHS])(
    '[HTTP-38] while a client requests %s on long connections and never reads',
    (path) => expectUnharmed(PROTECTED, unreadFlood(path, 60)),
  )

  it.each(PATHS)('[HTTP-38] while a client requests %s on short connections and never reads', (path) =>
    expectUnharmed(PROTECTED, unreadFlood(path, MAX_PIPELINED, 500)),
  )
})
