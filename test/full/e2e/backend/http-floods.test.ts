import { describe, it } from '@jest/globals'
import { MAX_PIPELINED } from '../../../../src/platform/http/listen.ts'
import {
  expectUnharmed,
  largestAsset,
  PROTECTED,
  startFlood,
  unreadFlood,
} from '../../../support/e2e/floods.ts'

const PATHS = ['/docs/swagger-ui-bundle.js', '/openapi.json', '/metrics']

describe('90% of start requests take under a second, and memory and file descriptors stay bounded', () => {
  it('[HTTP-38] while a client pipelines start requests without a token', () =>
    expectUnharmed(PROTECTED, startFlood()))

  it.each([largestAsset(), ...PATHS])(
    '[HTTP-38] while a client requests %s on long connections and never reads',
    (path) => expectUnharmed(PROTECTED, unreadFlood(path, 60)),
  )

  it.each(PATHS)('[HTTP-38] while a client requests %s on short connections and never reads', (path) =>
    expectUnharmed(PROTECTED, unreadFlood(path, MAX_PIPELINED, 500)),
  )
})
