import { once } from 'node:events'
import { type AddressInfo, connect, createServer } from 'node:net'

/** A TCP proxy that can drop the responses to moves, or what the server sends on WebSockets. Requests always get through. */
export async function startLossyProxy(target: string) {
  const { hostname, port } = new URL(target)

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
      const isDropped = (isMove && proxy.dropsResponses) || (isSocket && proxy.dropsMessages)
      if (!isDropped) client.write(data)
    })
    client.on('error', () => {}).on('close', () => upstream.destroy())
    upstream.on('error', () => {}).on('close', () => client.end())
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')

  const proxy = {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    dropsResponses: false,
    dropsMessages: false,
    [Symbol.asyncDispose]: () => server[Symbol.asyncDispose](),
  }
  return proxy
}
