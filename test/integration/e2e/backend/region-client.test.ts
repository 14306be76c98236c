import { afterAll, afterEach, beforeAll, describe, expect, it } from '@jest/globals'
import { once } from 'node:events'
import { createServer, type Server, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { CONNECTIONS_PER_SERVER, UndiciRegionClient } from '#src/backend/forwarding/undici-region-client.ts'
import { eventually } from '#support/eventually.ts'

let server: Server
let port: number
const requestedUrls: (string | undefined)[] = []
/** Open responses, whose chunks the test sends. */
const open: ServerResponse[] = []
beforeAll(async () => {
  server = createServer(({ url }, response) => {
    requestedUrls.push(url)
    if (url === '/pieces') open.push(response.writeHead(200))
    else
      response.writeHead(url === '/moved' ? 302 : 200, { location: '/elsewhere', connection: 'close' }).end()
  })
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  ;({ port } = server.address() as AddressInfo)
})
afterAll(() => void server.close())

let client: UndiciRegionClient
afterEach(() => client.close())

const get = (host: string, path = '/', { signal } = new AbortController()) =>
  client.send({
    method: 'GET',
    url: `http://${host}:${port}${path}`,
    headers: {},
    signal,
    maxResponseBytes: 100,
  })

describe('requests to other servers', () => {
  it('[FWD-29] are sent to a host name only while it resolves to an allowed address', async () => {
    let addresses = ['127.0.0.1']
    client = new UndiciRegionClient(async () => addresses.map((address) => ({ address, family: 4 })))
    expect((await get('eu.example')).status).toBe(200)
    addresses = ['169.254.169.254', '0.0.0.0']
    await expect(get('eu.example')).rejects.toMatchObject({
      message: expect.stringContaining('resolves only to blocked IP addresses'),
      stateChanged: 'no',
    })
    addresses = ['169.254.169.254', '127.0.0.1']
    expect((await get('eu.example')).status).toBe(200)
  })

  it('[FWD-29] use the system resolver and do not follow redirects', async () => {
    client = new UndiciRegionClient()
    requestedUrls.length = 0
    expect((await get('localhost', '/moved')).status).toBe(302)
    expect(requestedUrls).toEqual(['/moved'])
  })

  it('[FWD-25] have an unknown outcome if the response breaks off', async () => {
    client = new UndiciRegionClient()
    const pending = get('127.0.0.1', '/pieces')
    const response = await eventually('the request is there', async () => open.pop())
    response.write('{', () => response.destroy())
    await expect(pending).rejects.toMatchObject({ stateChanged: 'unknown' })
  })

  it('can be aborted while they wait for a connection', async () => {
    client = new UndiciRegionClient(() => new Promise(() => {}))
    const controller = new AbortController()
    const outcome = get('eu.example', '/', controller).catch((error: unknown) => error)
    controller.abort('too late')
    expect(await Promise.race([outcome, nextTurn('still waiting')])).toBe('too late')
  })

  it('close the connection as soon as the response is too large', async () => {
    client = new UndiciRegionClient()
    const pending = get('127.0.0.1', '/pieces')
    const response = await eventually('the request is there', async () => open.pop())
    const closed = once(response, 'close')
    response.write('x'.repeat(101))
    await expect(pending).rejects.toThrow('the response is larger than 100 bytes')
    await closed
  })

  it('cost no connection if they are aborted while every connection is busy', async () => {
    client = new UndiciRegionClient()
    const busy: Promise<unknown>[] = []
    // All at once, the connections would overflow the server's backlog.
    while (busy.length < CONNECTIONS_PER_SERVER) {
      busy.push(...Array.from({ length: 128 }, () => get('127.0.0.1', '/pieces')))
      await eventually('every request is there', async () => open.length === busy.length)
    }
    const controller = new AbortController()
    const aborted = get('127.0.0.1', '/pieces', controller).catch((error: unknown) => error)
    busy.push(get('127.0.0.1', '/pieces'))
    controller.abort('too late')
    expect(await aborted).toBe('too late')

    const freed = open.pop()
    freed?.end()
    await eventually('the next request is there', async () => open.length === CONNECTIONS_PER_SERVER)
    const isReused = open.at(-1)?.req.socket === freed?.req.socket
    for (const response of open.splice(0)) response.end()
    await Promise.all(busy)
    expect(isReused).toBe(true)
  })
})
