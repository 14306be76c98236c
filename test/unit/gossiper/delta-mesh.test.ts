import { describe, expect, it, jest } from '@jest/globals'
import { silentLogger } from '#src/base/logger-port.ts'
import { observe } from '#src/gossiper/delta-mesh.ts'
import { noGossiperEvents } from '#support/no-events.ts'

describe('a gossiper that stops with unconfirmed updates', () => {
  it.each([
    [undefined, 1],
    ['data', 0],
  ])('[GSP-2850] with the data directory %s, logs %i warnings', (dataDir, warnings) => {
    const log = { ...silentLogger, warn: jest.fn() }
    const config = { id: 'a', peers: [], ...(dataDir !== undefined && { dataDir }) }
    observe({ kind: 'unreplicated' }, { config, log, events: noGossiperEvents, onFatal() {} })
    expect(log.warn).toHaveBeenCalledTimes(warnings)
  })
})
