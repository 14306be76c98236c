import { describe, it } from '@jest/globals'
import { MAX_PIPELINED } from '#src/platform/http/listen.ts'
import { expectUnharmed, largestAsset, PROTECTED, startFlood, unreadFlood } from '#support/e2e/floods.ts'

describe('other players can start sessions, and memory and file descriptors stay bounded', () => {
  it('[HTTP-38] while a client pipelines start requests to an open server', () =>
    expectUnharmed({}, startFlood()))

  it('[HTTP-38] while a client requests an asset and never reads', () =>
    expectUnharmed(PROTECTED, unreadFlood(largestAsset(), MAX_PIPELINED, 500)))
})
