import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { afterEach, describe, expect, it } from '@jest/globals'
import { detectProtocol, sniff } from '#src/mesh/transport/listener.ts'

const bytes = (text: string) => Buffer.from(text, 'latin1')
const opened: Array<() => unknown> = []

afterEach(() => {
  for (const close of opened.splice(0)) close()
})

/** Sends the chunks to a sniffing server. Returns the detected protocol and the bytes that the server then reads. */
async function judged(pieces: readonly string[], timeoutMs = 5_000): Promise<string> {
  const verdict = Promise.withResolvers<string>()
  const server = createServer((socket) => {
    opened.push(() => socket.destroy())
    const reading = (kind: string) => () => {
      let text = ''
      socket.on('data', (chunk: Buffer) => void (text += chunk.toString('latin1')))
      socket.on('end', () => verdict.resolve(`${kind}: ${text}`))
    }
    socket.once('close', () => verdict.resolve('closed'))
    sniff(socket, { timeoutMs, onHttp: reading('http'), onOther: reading('other') })
  }).listen(0, '127.0.0.1')
  opened.push(() => server.close())
  await once(server, 'listening')
  const client = connect((server.address() as AddressInfo).port, '127.0.0.1').setNoDelay(true)
  opened.push(() => client.destroy())
  client.on('error', () => {})
  for (const piece of pieces) {
    client.write(bytes(piece))
    // Yield so that each chunk is likely to be sent in its own packet.
    await new Promise((resolve) => setImmediate(resolve))
  }
  if (pieces.length > 0) client.end()
  return verdict.promise
}

describe('protocol detection', () => {
  it.each(['GET ', 'HEAD ', 'PUT ', 'POST ', 'DELETE ', 'PATCH ', 'OPTIONS '])(
    'recognizes %s as HTTP',
    (method) => {
      expect(detectProtocol(bytes(`${method}/members`))).toBe('http')
      for (let length = 0; length < method.length; length++) {
        expect(detectProtocol(bytes(method.slice(0, length)))).toBe('unknown')
      }
    },
  )

  it.each(['GM', 'GMHI', 'GMx', '\u0016\u0003\u0001', 'get /', 'GETX', '\u0000'])(
    'does not recognize %j as HTTP',
    (text) => {
      expect(detectProtocol(bytes(text))).toBe('other')
    },
  )

  it('preserves the first bytes, regardless of how they are chunked', async () => {
    const request = 'GET /members HTTP/1.1\r\n\r\n'
    expect(await judged([request])).toBe(`http: ${request}`)
    expect(await judged(request.split(''))).toBe(`http: ${request}`)
    expect(await judged('GMHI and so on'.split(''))).toBe('other: GMHI and so on')
    expect(await judged(['G', 'M', 'HI'])).toBe('other: GMHI')
  })

  it('closes a connection that stays silent or ends before its protocol is known', async () => {
    expect(await judged([], 20)).toBe('closed')
    expect(await judged(['GE'])).toBe('closed')
  })

  it('does not keep the process alive for a silent connection', async () => {
    const server = createServer().listen(0, '127.0.0.1')
    await once(server, 'listening')
    const client = connect((server.address() as AddressInfo).port, '127.0.0.1')
    const [socket] = (await once(server, 'connection')) as [Socket]
    opened.push(
      () => server.close(),
      () => client.destroy(),
      () => socket.destroy(),
    )
    const awaited = () => process.getActiveResourcesInfo().filter((name) => name === 'TCPSocketWrap').length
    const before = awaited()
    sniff(socket, { timeoutMs: 5_000, onHttp: () => {}, onOther: () => {} })
    expect(awaited()).toBe(before - 1)
  })
})
