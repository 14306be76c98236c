import { afterEach, describe, expect, it } from '@jest/globals'
import { type Server, createServer } from 'node:net'
import { detectPublicUrl } from '#src/backend/startup/public-url.ts'

const servers: Server[] = []

function mainAt(host: string): Promise<string> {
  return new Promise((resolve) => {
    const server = createServer((socket) => socket.end())
    servers.push(server)
    server.listen(0, host, () => {
      const address = server.address()
      resolve(typeof address === 'object' && address ? `http://${host}:${address.port}` : '')
    })
  })
}

afterEach(() => {
  for (const server of servers.splice(0)) server.close()
})

const open = { host: '0.0.0.0', port: 8081 }

describe('the public URL of a regional server without PUBLIC_URL', () => {
  it.each(['http://localhost:8080', 'http://127.0.0.1:8080', 'http://[::1]:8080'])(
    '[HBT-1] is localhost when main is at the local address %s',
    async (mainServerUrl) => {
      const detected = detectPublicUrl({ ...open, mainServerUrl })
      expect(await detected).toBe('http://localhost:8081')
    },
  )

  it.each([
    ['192.0.2.7', 'http://192.0.2.7:8081'],
    ['2001:db8::7', 'http://[2001:db8::7]:8081'],
    ['127.0.0.1', 'http://localhost:8081'],
    ['::', 'http://localhost:8081'],
  ])('[HBT-1] with HOST=%s and a local main server, resolves to %s', async (host, url) => {
    const detected = detectPublicUrl({ ...open, host, mainServerUrl: 'http://localhost:8080' })
    expect(await detected).toBe(url)
  })

  it("[HBT-1] is localhost when main's name resolves to this machine", async () => {
    const mainServerUrl = (await mainAt('127.0.0.1')).replace('127.0.0.1', '0.0.0.0')
    const detected = detectPublicUrl({ ...open, mainServerUrl })
    expect(await detected).toBe('http://localhost:8081')
  })

  it('[HBT-1] is unknown while main is unreachable', async () => {
    // Nothing listens on port 1.
    const detected = detectPublicUrl({ ...open, mainServerUrl: 'http://0.0.0.0:1' })
    await expect(detected).rejects.toThrow('ECONNREFUSED')
  })
})
