import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { afterEach, expect, it } from '@jest/globals'
import { freePorts } from '../ports.ts'
import { Proxy } from './proxy.ts'

const host = '127.0.0.1'
const open: Array<{ destroy(): void }> = []

afterEach(() => {
  for (const each of open.splice(0)) each.destroy()
})

function client(port: number): Socket {
  const socket = connect({ host, port })
  open.push(socket)
  return socket
}

async function echo(socket: Socket, text: string): Promise<string> {
  socket.write(text)
  const [answer] = (await once(socket, 'data')) as [Buffer]
  return answer.toString()
}

it('[CRS-1] the proxy blocks old and new connections during a partition, and delivers all data after healing', async () => {
  let received = ''
  const server = createServer((socket) => {
    open.push(socket)
    socket.on('data', (data) => {
      received += data.toString()
      socket.write(data)
    })
  }).listen(0, host)
  await once(server, 'listening')
  const { port } = server.address() as AddressInfo
  const at = { host, port: await freePorts(1) }
  const proxy = await Proxy.open(at, { host, port })
  open.push({ destroy: () => (proxy.close(), server.close()) })

  const old = client(at.port)
  expect(await echo(old, 'a')).toBe('a')
  proxy.cut()
  const later = client(at.port)
  const answers = [echo(old, 'b'), echo(later, 'c')]
  // If the proxy had forwarded the two earlier messages, they would arrive before this one.
  const direct = client(port)
  for (const text of ['d', 'e', 'f']) await echo(direct, text)
  expect(received).toBe('adef')
  proxy.heal()
  expect(await Promise.all(answers)).toEqual(['b', 'c'])
})
