import { type RequestListener, type Server, createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { afterEach, describe, expect, it } from '@jest/globals'
import { MAX_GOSSIP_BYTES, PeerClient } from '#src/gossiper/peer-client.ts'

const JSON_HEADERS = { 'content-type': 'application/json' }
const BODY = Buffer.from('{}')
const LONG_MS = 30_000

const clients: PeerClient[] = []
const servers: Server[] = []

function createClient(...options: ConstructorParameters<typeof PeerClient>): PeerClient {
  const client = new PeerClient(...options)
  clients.push(client)
  return client
}

async function serve(listener: RequestListener, server = createServer(listener)): Promise<string> {
  servers.push(server)
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  return `127.0.0.1:${(server.address() as AddressInfo).port}`
}

afterEach(async () => {
  for (const client of clients.splice(0)) client.close()
  for (const server of servers.splice(0)) {
    server.closeAllConnections()
    await new Promise((resolve) => server.close(resolve))
  }
})

describe('the peer client', () => {
  it.each(['[', 'a:99999', '%@a:1'])(
    '[GSP-16] reports a peer as unreachable if it has advertised %s',
    async (peer) => {
      await expect(createClient().post(peer, BODY, JSON_HEADERS, LONG_MS)).rejects.toMatchObject({
        reason: 'unreachable',
      })
    },
  )

  it('[GSP-16] fails instead of waiting forever if the peer switches protocols', async () => {
    const peer = await serve(
      (_request, response) => void response.writeHead(101, { connection: 'upgrade', upgrade: 'other' }).end(),
    )
    await expect(createClient().post(peer, BODY, JSON_HEADERS, LONG_MS)).rejects.toMatchObject({
      reason: 'broken',
    })
  })

  it('[GSP-4, GSP-9] sends the body, headers and token, and returns the response', async () => {
    const peer = await serve((request, response) => {
      const { method, url, headers } = request
      request.resume().on('end', () => {
        response.setHeader('content-type', 'application/json; charset=utf-8')
        response.end(
          JSON.stringify({ method, url, token: headers.authorization, type: headers['content-type'] }),
        )
      })
    })
    const reply = await createClient({ token: 's3cret' }).post(peer, BODY, JSON_HEADERS, LONG_MS)
    expect({ ...reply, body: JSON.parse(String(reply.body)) }).toMatchObject({
      status: 200,
      contentType: 'application/json',
      body: { method: 'POST', url: '/gossip', token: 'Bearer s3cret', type: 'application/json' },
    })
  })

  it('[GSP-16] times out if the peer never responds or stalls mid-response', async () => {
    const silent = await serve(() => {})
    const slow = await serve((_request, response) => void response.write('{'))
    for (const peer of [silent, slow])
      await expect(createClient().post(peer, BODY, JSON_HEADERS, 50)).rejects.toMatchObject({
        name: 'PeerError',
      })
    await expect(createClient().post(silent, BODY, JSON_HEADERS, 50)).rejects.toMatchObject({
      reason: 'timeout',
    })
  })

  it('[GSP-16] distinguishes an unreachable peer from a broken connection', async () => {
    const peer = await serve((request) => request.socket.destroy())
    await expect(createClient().post(peer, BODY, JSON_HEADERS, LONG_MS)).rejects.toMatchObject({
      reason: 'broken',
    })
    await expect(createClient().post('127.0.0.1:1', BODY, JSON_HEADERS, LONG_MS)).rejects.toMatchObject({
      reason: 'unreachable',
    })
  })

  it('[GSP-16] rejects a response that exceeds the size limit', async () => {
    const chunk = Buffer.alloc(1024 * 1024)
    const peer = await serve((_request, response) => {
      for (let sent = 0; sent <= MAX_GOSSIP_BYTES; sent += chunk.length) response.write(chunk)
    })
    await expect(createClient().post(peer, BODY, JSON_HEADERS, LONG_MS)).rejects.toMatchObject({
      reason: 'too_large',
    })
  })

  it('[GSP-16] retries a request once if the peer closed the keep-alive connection', async () => {
    let calls = 0
    const peer = await serve((request, response) => {
      calls++
      // Close the keep-alive connection when the second request reuses it.
      if (calls === 2) request.socket.destroy()
      else request.resume().on('end', () => response.end('{}'))
    })
    const client = createClient()
    for (let call = 0; call < 2; call++)
      expect((await client.post(peer, BODY, JSON_HEADERS, LONG_MS)).status).toBe(200)
    expect(calls).toBe(3)
  })
})
