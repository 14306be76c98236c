import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'

/**
 * A TCP proxy that can drop the responses to moves, or what the server sends on WebSockets.
 * Requests always get through.
 */
export async function startLossyProxy(target: string) {
  const { hostname, port } = new URL(target)
  const waitingForResponse = new Set<Socket>()

  const server = createServer((client) => {
    const upstream = connect(Number(port), hostname)
    let isMove = false
    let isSocket = false

    client.pipe(upstream)
    client.on('data', (data) => {
      isMove ||= data.includes('/moves HTTP')
      isSocket ||= data.includes('/live?')
    })
    upstream.on('data', (data) => {
      if (isMove && proxy.dropsResponses) waitingForResponse.add(client)
      else if (!isSocket || !proxy.dropsMessages) client.write(data)
    })
    client.on('error', () => {}).on('close', () => upstream.destroy())
    upstream.on('error', () => {}).on('close', () => client.end())
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')

  const proxy = {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    dropsResponses: false,
    dropsMessages: false,
    /** Also closes the connections that have lost a response, so that their clients need not wait for a timeout. */
    stopDroppingResponses() {
      proxy.dropsResponses = false
      for (const client of waitingForResponse) client.destroy()
    },
    [Symbol.asyncDispose]: () => server[Symbol.asyncDispose](),
  }
  return proxy
}
