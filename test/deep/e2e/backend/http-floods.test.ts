import { describe, it } from '@jest/globals'
import { signPlayerToken } from '../../../../src/backend/auth/player-tokens.ts'
import { MAX_PIPELINED } from '../../../../src/platform/http/listen.ts'
import {
  expectUnharmed,
  largestAsset,
  PROTECTED,
  startFlood,
  unreadFlood,
} from '../../../support/e2e/floods.ts'

describe('90% of start requests take under a second, and memory and file descriptors stay bounded', () => {
  it('[HTTP-38] while a client pipelines start requests to an open server', () =>
    expectUnharmed({}, startFlood()))

  it('[HTTP-38] while a client pipelines start requests with a forged token', () => {
    const token = signPlayerToken(PROTECTED.PLAYER_KEY.toUpperCase(), 'mallory')
    return expectUnharmed(PROTECTED, startFlood(token))
  })

  it('[HTTP-38] while a client requests an asset and never reads', () =>
    expectUnharmed(PROTECTED, unreadFlood(largestAsset(), MAX_PIPELINED, 500)))
})
