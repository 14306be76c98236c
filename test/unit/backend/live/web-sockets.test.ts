import type { Socket } from 'node:net'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { afterEach, beforeEach, describe, expect, it, jest } from '@jest/globals'
import { WebSocket } from 'ws'
import { CLOSE, LARGE_MESSAGE_BYTES, MAX_MESSAGE_BYTES } from '#src/backend/live/protocol.ts'
import { acceptWebSocket } from '#src/backend/live/web-sockets.ts'
import { silentLogger } from '#src/base/logger-port.ts'
import { type HttpServer, listen } from '#src/platform/http/listen.ts'
import { destroyOldestClosingSocket } from '#src/platform/open-files.ts'
import type { ClientSocket } from '#src/platform/http/sockets.ts'
import { Wire } from '#support/e2e/http-wire.ts'
import { CLOSE_FRAME, readMessages, TEXT_FRAME } from '#support/e2e/websocket-frames.ts'
import { eventually } from '#support/eventually.ts'

const HANDSHAKE = [
  'GET / HTTP/1.1',
  'Connection: Upgrade',
  'Upgrade: websocket',
  'Sec-WebSocket-Version: 13',
  `Sec-WebSocket-Key: ${Buffer.alloc(16).toString('base64')}`,
  '\r\n',
].join('\r\n')
const PING_FRAME = 0x89
const PONG_FRAME = 0x8a
const FIRST_FRAGMENT = 0x01
const LAST_FRAGMENT = 0x80
const MIDDLE_FRAGMENT = 0x00
const POLICY_VIOLATION = 1008
const MESSAGE_TOO_BIG = 1009
const MASK = [0, 0, 0, 0]

const oneByteFrame = (firstByte: number) => [firstByte, 0x81, ...MASK, 0x78]
const longHeader = (length: number) => Buffer.from([TEXT_FRAME, 0xfe, length >> 8, length, ...MASK])

let server: HttpServer
let wire: Wire
let messages: string[]
let floods: number
let serverSide: ClientSocket
let accepted: PromiseWithResolvers<Socket>
let closed: PromiseWithResolvers<void>

beforeEach(async () => {
  messages = []
  floods = 0
  accepted = Promise.withResolvers()
  closed = Promise.withResolvers()
  const listener = {
    message: (text: string) => void messages.push(text),
    pong() {},
    flooded: () => void (floods += 1),
    closed: closed.resolve,
  }
  server = await listen(
    (req, res) => {
      acceptWebSocket(req, res, (socket) => {
        serverSide = socket
        return listener
      })
      accepted.resolve(req.socket)
    },
    { host: '127.0.0.1', port: 0, log: silentLogger, shouldUpgrade: () => true },
  )
  wire = new Wire(server.port)
  wire.socket.setNoDelay()
})

afterEach(() => {
  jest.restoreAllMocks()
  return server.close(0)
})

function closeCode(): number | undefined {
  const bytes = Buffer.from(wire.received, 'latin1')
  const start = bytes.indexOf(CLOSE_FRAME)
  return start < 0 ? undefined : bytes.readUInt16BE(start + 2)
}

const FLOODS: [name: string, event: string, frames: number[]][] = [
  ['one-byte messages', 'message', oneByteFrame(TEXT_FRAME)],
  ['fragments', 'message', [...oneByteFrame(FIRST_FRAGMENT), ...oneByteFrame(LAST_FRAGMENT)]],
  ['pings', 'ping', oneByteFrame(PING_FRAME)],
  ['pongs', 'pong', oneByteFrame(PONG_FRAME)],
]

it.each(FLOODS.flatMap((flood) => ['with', 'after'].map((when) => [when, ...flood] as const)))(
  '[LIVE-1524] a flood that arrives %s the handshake is not parsed to its end: %s',
  async (when, _name, event, frames) => {
    // A stopped clock keeps the rate limit from refilling on a slow machine.
    const nowMs = performance.now()
    jest.spyOn(performance, 'now').mockReturnValue(nowMs)
    const emit = jest.spyOn(WebSocket.prototype, 'emit')
    const flood = Buffer.alloc(9_000 * frames.length, Buffer.from(frames))
    wire.socket.cork()
    wire.write(HANDSHAKE, when === 'with' ? flood : '').socket.uncork()
    const socket = await accepted.promise
    if (when === 'after') wire.write(flood)

    expect(await eventually('the close frame arrives', closeCode)).toBe(CLOSE.tooManyMessages)
    // When a socket closes, `ws` parses the input that is still buffered.
    socket.destroy()
    await closed.promise
    const parsed = emit.mock.calls.filter(([name]) => name === event).length
    expect(parsed).toBeGreaterThan(0)
    expect(parsed).toBeLessThan(300)
    expect(wire.received).toContain('socket_messages: ')
    expect(floods).toBe(1)
  },
)

it('[LOAD-2391] a flood is not reported if the server is already closing its socket', async () => {
  wire.write(HANDSHAKE)
  const socket = await accepted.promise
  serverSide.close(CLOSE.tooManyMessages, 'player_requests: too many')
  wire.write(Buffer.alloc(7 * 200, Buffer.from(oneByteFrame(TEXT_FRAME))))
  await eventually('the flood arrives', async () => socket.bytesRead === HANDSHAKE.length + 7 * 200)
  socket.destroy()
  await closed.promise

  expect(messages.length).toBeLessThan(200)
  expect(floods).toBe(0)
})

it('[LIVE-1960] the pongs that the server has requested do not count as a flood', async () => {
  wire.write(HANDSHAKE)
  await accepted.promise
  for (let count = 0; count < 50; count++) {
    serverSide.ping()
    wire.write(Buffer.from(oneByteFrame(PONG_FRAME)))
  }

  wire.write(Buffer.from(oneByteFrame(TEXT_FRAME)))
  await eventually(
    'the message arrives or the socket closes',
    () => messages.length > 0 || !serverSide.isOpen,
  )
  expect(messages).toEqual(['x'])
})

it('[LIVE-1524] the rest of a flood is not read', async () => {
  wire.write(HANDSHAKE, Buffer.alloc(7_000_000, Buffer.from(oneByteFrame(TEXT_FRAME))))
  const socket = await accepted.promise
  await eventually('the close frame arrives', closeCode)
  for (let turn = 0; turn < 100; turn++) await nextTurn()
  expect(socket.bytesRead).toBeLessThan(500_000)
})

it('[LIVE-1524] the largest messages arrive intact and in order', async () => {
  const texts = ['a', 'b', 'c', 'd', 'e'].map((letter) => letter.repeat(MAX_MESSAGE_BYTES))
  wire.write(HANDSHAKE, ...texts.flatMap((text) => [longHeader(text.length), text]))
  await eventually('the messages arrive', () => messages.length === texts.length)
  expect(messages).toEqual(texts)
})

it('[LIVE-1524] a frame that arrives one byte at a time closes the socket', async () => {
  const length = 300
  wire.write(HANDSHAKE, longHeader(length))
  const socket = await accepted.promise
  for (let sent = 0; sent < length; sent++) {
    wire.write('x')
    while (socket.bytesRead < wire.socket.bytesWritten && !socket.destroyed) await nextTurn()
  }

  await eventually('the server has reacted', () => closeCode() ?? messages[0])
  expect([closeCode(), messages]).toEqual([POLICY_VIOLATION, []])
})

/** Returns the server's end of the connection, and a function that moves the stopped clock. */
async function connect() {
  let nowMs = Math.ceil(performance.now())
  jest.spyOn(performance, 'now').mockImplementation(() => nowMs)
  wire.write(HANDSHAKE)
  return { socket: await accepted.promise, advance: (ms: number) => void (nowMs += ms) }
}

const framesOf = (firstByte: number, count: number) =>
  Buffer.from(Array.from({ length: count }, () => oneByteFrame(firstByte)).flat())

describe('the limit on frames', () => {
  it.each([
    [1_000, 50],
    [60_000, 120],
  ])('[LIVE-1524] allows 120 at once, and after %i ms another %i', async (pauseMs, count) => {
    const { advance } = await connect()
    wire.write(framesOf(TEXT_FRAME, 120))
    await eventually('the burst arrives', () => messages.length === 120 || closeCode())
    advance(pauseMs)

    wire.write(framesOf(TEXT_FRAME, 200))
    expect(await eventually('the close frame arrives', closeCode)).toBe(CLOSE.tooManyMessages)
    expect(messages).toHaveLength(120 + count)
  })

  it('[LIVE-1524] counts a ping as 20 frames, and lets nothing through after the first one too many', async () => {
    await connect()
    wire.write(Buffer.concat([framesOf(TEXT_FRAME, 1), framesOf(PING_FRAME, 6), framesOf(TEXT_FRAME, 1)]))
    await eventually('the server has reacted', () => closeCode() ?? messages[1])

    const pongs = Buffer.from(wire.received, 'latin1').filter((byte) => byte === PONG_FRAME)
    expect([pongs.length, messages.length]).toEqual([5, 1])
  })

  it('[LIVE-1524] exempts only one pong for each ping', async () => {
    await connect()
    serverSide.ping()
    wire.write(Buffer.concat([framesOf(PONG_FRAME, 8), framesOf(TEXT_FRAME, 1)]))

    expect(await eventually('the server has reacted', () => closeCode() ?? messages[0])).toBe(
      CLOSE.tooManyMessages,
    )
  })

  it('[LIVE-1524] is not refilled while the socket is closing', async () => {
    const { advance } = await connect()
    wire.write(framesOf(TEXT_FRAME, 119))
    await eventually('the burst arrives', () => messages.length === 119)
    serverSide.close(CLOSE.restart, 'closing')
    advance(1_000)

    wire.write(framesOf(TEXT_FRAME, 10))
    await eventually('more frames arrive', () => messages.length > 119)
    expect(messages).toHaveLength(120)
  })
})

describe('a message', () => {
  it.each([
    [8, 'arrives', 'x'.repeat(8)],
    [9, 'closes the socket', POLICY_VIOLATION],
  ])('[LIVE-1524] in %i fragments %s', async (count, _title, expected) => {
    await connect()
    wire.write(framesOf(FIRST_FRAGMENT, 1), framesOf(MIDDLE_FRAGMENT, count - 2), framesOf(LAST_FRAGMENT, 1))

    expect(await eventually('the server has reacted', () => closeCode() ?? messages[0])).toBe(expected)
  })

  it('[LIVE-1524] that is too large closes the socket', async () => {
    await connect()
    wire.write(longHeader(MAX_MESSAGE_BYTES + 1), 'x'.repeat(MAX_MESSAGE_BYTES + 1))

    expect(await eventually('the server has reacted', () => closeCode() ?? messages[0])).toBe(MESSAGE_TOO_BIG)
  })

  it('shares a system call with the next ones until they exceed 8 KiB', async () => {
    const { socket } = await connect()
    serverSide.send('x'.repeat(8_000))
    expect(socket.writableCorked).toBe(1)

    serverSide.send('x'.repeat(200))
    expect(socket.writableCorked).toBe(0)
  })

  it('that is long and unsent counts in bytes, not in characters', async () => {
    const { socket } = await connect()
    // As on a link that is full, no write ever finishes.
    Object.assign(socket, { _writev() {} })
    serverSide.send('é'.repeat(8_193))

    expect(serverSide.unsentBytes).toBeGreaterThan(2 * 8_193)
  })
})

describe('a client that never confirms the close', () => {
  it('is cut off after 5 s', async () => {
    const { socket } = await connect()
    const setTimeout = jest.spyOn(globalThis, 'setTimeout')
    serverSide.close(CLOSE.restart, 'closing')

    const [fire, delayMs] = setTimeout.mock.lastCall ?? []
    fire?.()
    expect([delayMs, socket.destroyed]).toEqual([5_000, true])
  })

  it('is cut off at once if the server needs its file', async () => {
    const { socket } = await connect()
    serverSide.close(CLOSE.restart, 'closing')

    while (destroyOldestClosingSocket());
    expect(socket.destroyed).toBe(true)
  })
})

it('[LIVE-1940] only a message of more than 16 KiB is announced', async () => {
  const messageOfBytes = (type: string, bytes: number) => {
    const paddingBytes = bytes - JSON.stringify({ type, padding: '' }).length
    // This letter has two bytes.
    return JSON.stringify({ type, padding: 'é'.padEnd(paddingBytes - 1, 'x') })
  }
  wire.write(HANDSHAKE)
  await accepted.promise

  serverSide.send(messageOfBytes('small', LARGE_MESSAGE_BYTES))
  serverSide.send(messageOfBytes('large', LARGE_MESSAGE_BYTES + 1))
  serverSide.send('{"type":"pong"}')
  await eventually('the messages arrive', () => wire.received.endsWith('{"type":"pong"}'))

  const frames = Buffer.from(wire.received.split('\r\n\r\n')[1] ?? '', 'latin1')
  expect(readMessages(frames).map(({ type }) => type)).toEqual(['small', 'large_message', 'large', 'pong'])
})
