import { describe, expect, it } from '@jest/globals'
import { describeListenError } from '#src/platform/listen-error.ts'
import { serveSimulator } from '#src/lab/simulator/serve/serve-simulator.ts'

const onError = () => {}

describe('starting the live page server', () => {
  it('[SIMS-1] suggests a fix if the address is in use', async () => {
    const first = await serveSimulator({ host: '127.0.0.1', port: 0, onError })
    const address = { host: '127.0.0.1', port: Number(new URL(first.url).port) }
    const failure: unknown = await serveSimulator({ ...address, onError }).catch((error: unknown) => error)
    expect(describeListenError(failure, address, { host: '--host', port: '--port' })).toBe(
      `127.0.0.1:${address.port} is in use by another program: stop it, or choose another --port`,
    )
    await first.close()
  })

  it('[SIMS-1] names the invalid options', async () => {
    const started = serveSimulator({ host: '127.0.0.1', port: 0, simulation: { drop: 2 }, onError })
    await expect(started).rejects.toThrow('drop is 2')
  })
})
