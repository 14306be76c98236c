import { once } from 'node:events'
import { type RequestListener, type Server, createServer } from 'node:http'
import { afterEach, describe, expect, it } from '@jest/globals'
import { MeshClient } from '#src/cli/mesh/node-client.ts'
import { createNode } from '#src/mesh/sdk/create-node.ts'
import { plainLayer } from '#src/mesh/transport/socket-layer.ts'
import { createProblemDocument } from '#src/platform/http/problems.ts'
import { PROBLEM_TYPE } from '#src/platform/http/headers.ts'

const TIMEOUT_MS = 20_000
const servers: Server[] = []

afterEach(() => {
  for (const server of servers.splice(0)) {
    server.close()
    server.closeAllConnections()
  }
})

function createClient(respond: (write: (text: string) => boolean, end: () => void) => void) {
  return connectClient((_request, response) => {
    response.writeHead(200, { 'content-type': 'application/json' })
    response.on('drain', () =>
      respond(
        (text) => response.write(text),
        () => response.end(),
      ),
    )
    respond(
      (text) => response.write(text),
      () => response.end(),
    )
  })
}

async function connectClient(respond: RequestListener) {
  const server = createServer(respond).listen(0, '127.0.0.1')
  servers.push(server)
  await once(server, 'listening')
  const bound = server.address()
  const port = typeof bound === 'object' && bound ? bound.port : 0
  return new MeshClient(`127.0.0.1:${port}`, plainLayer, TIMEOUT_MS)
}

describe('the mesh control client', () => {
  it('returns a complete response', async () => {
    const client = await createClient((write, end) => {
      write('{"a":1}')
      end()
    })
    expect(await client.call({ method: 'GET', path: '/status' })).toEqual({ a: 1 })
  })

  it('rejects a response that exceeds the size limit', async () => {
    const piece = ' '.repeat(1_048_576)
    const client = await createClient((write) => {
      while (write(piece));
    })
    await expect(client.call({ method: 'GET', path: '/status' })).rejects.toThrow('exceeds the size limit')
  })

  it('recognizes a game server, and explains how to specify a mesh node', async () => {
    const client = await connectClient((_request, response) => {
      response.writeHead(404, { 'content-type': PROBLEM_TYPE })
      response.end(JSON.stringify(createProblemDocument('not_found', 'r1')))
    })
    const rejection = /game server or gossiper, not a mesh node; specify a node with --addr/
    await expect(client.call({ method: 'GET', path: '/members' })).rejects.toThrow(rejection)
    await expect(client.stream('/watch', () => {}, new AbortController().signal)).rejects.toThrow(rejection)
  })

  it.each([200, 404])('reports that a web server is not a mesh node (status %d)', async (status) => {
    const client = await connectClient((_request, response) => {
      response.writeHead(status, { 'content-type': 'text/html' }).end('<p>Welcome</p>')
    })
    await expect(client.call({ method: 'GET', path: '/members' })).rejects.toThrow(
      `this is not a mesh node; specify a node with --addr HOST:PORT (HTTP status ${status})`,
    )
  })

  it('recognizes an embedded node, and suggests starting a standalone node', async () => {
    const node = await createNode({ name: 'shop', listen: '127.0.0.1:0' })
    try {
      const client = new MeshClient(node.address, plainLayer, TIMEOUT_MS)
      await expect(client.call({ method: 'PUT', path: '/keys/a', body: 1 })).rejects.toThrow(
        new RegExp(`embedded in another program and has no control API; .* "?-routes=${node.address}"?$`),
      )
    } finally {
      await node.close()
    }
  })
})
