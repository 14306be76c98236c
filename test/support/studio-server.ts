import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { createServer, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { json } from 'node:stream/consumers'

export const WEBHOOK_ENV = { MATCH_WEBHOOK_SECRET: randomBytes(32).toString('base64') }

/** Starts an HTTP server that stands in for a studio's allocator or webhook receiver. */
export async function startStudioServer(respond: (body: never, response: ServerResponse) => unknown) {
  const server = createServer((request, response) => {
    json(request).then(
      (body) => respond(body as never, response),
      () => response.destroy(),
    )
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    [Symbol.dispose]: () => server.close().closeAllConnections(),
  }
}
