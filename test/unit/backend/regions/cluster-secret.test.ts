import { describe, expect, it } from '@jest/globals'
import { silentLogger } from '#src/base/logger-port.ts'
import { ClusterCredentials } from '#src/backend/auth/cluster-credentials.ts'
import { ClusterSecret, renewSecret, setProtected } from '#src/backend/regions/cluster-secret.ts'
import { MemoryValues } from '#support/memory-values.ts'
import { manualRuntime } from '#support/manual-runtime.ts'

const generated = (text: string) => Buffer.from(text.padEnd(32, '.')).toString('base64url')

async function twoServers() {
  const values = new MemoryValues()
  const { runtime, advance } = manualRuntime()
  const open = async (secret: string) => {
    const opened = await ClusterSecret.open(values, generated(secret), runtime, silentLogger)
    return { secret: opened, credentials: new ClusterCredentials(opened) }
  }
  const renew = (secret: string, skewMs = 0) =>
    renewSecret(values, generated(secret), runtime.wallNowMs() + skewMs)
  const startServer = async () => {
    const server = await open('unused')
    await server.secret.joinRenewal()
    server.secret.start()
    return server
  }
  return { values, advance, renew, startServer, main: await open('one'), eu: await open('two') }
}

describe('the cluster secret', () => {
  it('[ACC-1] is set by the first server', async () => {
    const { main, eu } = await twoServers()
    expect(eu.credentials.verify(main.credentials.issue('forward', 'eu'))).toEqual({
      role: 'forward',
      name: 'eu',
    })
  })

  it('[ACC-1] can be rotated even if servers detect the rotation at different times', async () => {
    const { renew, advance, main, eu } = await twoServers()
    const old = main.credentials.issue('operator', 'alice')
    main.secret.start()
    await advance(1_000)
    eu.secret.start()
    await renew('three')
    for (let second = 0; second < 59; second++) {
      await advance(1_000)
      expect(eu.credentials.verify(main.credentials.issue('forward', 'eu'))).toBeDefined()
      expect(main.credentials.verify(eu.credentials.issue('register', 'eu'))).toBeDefined()
    }
    await advance(5_000)
    expect(main.credentials.verify(old)).toBeUndefined()
    expect(eu.credentials.verify(main.credentials.issue('forward', 'eu'))).toBeDefined()
  })

  it('[ACC-2] can be rotated twice in a row, even if only one server sees the secret between', async () => {
    const { renew, advance, main, eu } = await twoServers()
    const old = main.credentials.issue('operator', 'alice')
    main.secret.start()
    await advance(1_000)
    eu.secret.start()
    await advance(900)
    await renew('three')
    await advance(200)
    await renew('four')
    await advance(2_000)

    for (const { credentials } of [main, eu]) expect(credentials.verify(old)).toBeUndefined()
    for (let second = 0; second < 70; second++) {
      expect(eu.credentials.verify(main.credentials.issue('forward', 'eu'))).toBeDefined()
      expect(main.credentials.verify(eu.credentials.issue('register', 'eu'))).toBeDefined()
      await advance(1_000)
    }
  })

  it('[ACC-13] signals to running servers that the cluster is protected', async () => {
    const { values, advance, eu } = await twoServers()
    eu.secret.start()
    await setProtected(values, true)
    await advance(2_000)
    expect(eu.secret.isProtected).toBe(true)
    await setProtected(values, false)
    await advance(2_000)
    expect(eu.secret.isProtected).toBe(false)
  })
})

describe('a server that starts after a secret rotation', () => {
  it.each([0, 1_000, 5_000, 11_000, 40_000])(
    '[ACC-2] authenticates with the running servers in both directions if it starts %i ms later',
    async (delayMs) => {
      const { advance, renew, startServer } = await twoServers()
      const main = await startServer()
      await advance(1)
      await renew('three')
      await advance(delayMs)
      const eu = await startServer()
      for (let second = 0; second < 70; second++) {
        expect(eu.credentials.verify(main.credentials.issue('forward', 'eu'))).toBeDefined()
        expect(main.credentials.verify(eu.credentials.issue('register', 'eu'))).toBeDefined()
        await advance(1_000)
      }
    },
  )

  it.each([-25_000, 0, 25_000, 3_600_000])(
    '[ACC-2] rejects old tokens a minute after the rotation, regardless of when it starts (clock skew %i ms)',
    async (skewMs) => {
      const { advance, renew, startServer, main } = await twoServers()
      const old = main.credentials.issue('operator', 'alice')
      await renew('three', skewMs)
      const servers = []
      for (let count = 0; count < 12; count++) {
        servers.push(await startServer())
        await advance(5_000)
      }
      servers.push(await startServer())
      for (const { credentials } of servers) expect(credentials.verify(old)).toBeUndefined()
    },
  )

  it('[ACC-2] eventually rejects old tokens, even if its clock still shows the time of the rotation', async () => {
    const { advance, renew, startServer, main } = await twoServers()
    const old = main.credentials.issue('operator', 'alice')
    main.secret.start()
    await advance(1)
    await renew('three', 120_000)
    await advance(120_000)
    expect((await startServer()).credentials.verify(old)).toBeUndefined()
  })

  it('[ACC-2] immediately rejects tokens that are two rotations old', async () => {
    const { renew, startServer, main } = await twoServers()
    const old = main.credentials.issue('operator', 'alice')
    await renew('three')
    await renew('four')
    expect((await startServer()).credentials.verify(old)).toBeUndefined()
  })

  it('[ACC-2] ignores a renewal record that does not match the current secret', async () => {
    const { values, renew, startServer, main } = await twoServers()
    const old = main.credentials.issue('operator', 'alice')
    await renew('three')
    await values.replace('secret', generated('three'), generated('four'))
    expect((await startServer()).credentials.verify(old)).toBeUndefined()
  })
})
