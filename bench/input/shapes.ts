// The ways in which a caller can divide its input. Each shape is what one connection sends at once.

export interface Shape {
  readonly title: string
  readonly bytes: Buffer
  /** Set if the bytes follow a WebSocket handshake. */
  readonly socket?: 'anonymous' | 'guest'
  /** The number of requests that the server responds to, if there are several. */
  readonly requests?: number
}

/** Node reads at most this much from a socket at once. */
const READ_BYTES = 64 * 1024

const GET = 'GET /health HTTP/1.1\r\nHost: localhost\r\n'
const POST = 'POST /game/start HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n'
const CHUNKED = `${POST}Transfer-Encoding: chunked\r\n\r\n`
const LAST_CHUNK = '0\r\n\r\n'
const EMPTY_HEADER = 'a:\r\n'

const FINAL = 0x80
const MASKED = 0x80
const OPCODES = { continuation: 0x0, text: 0x1, ping: 0x9 }
/** This length means that the real length follows in two bytes. */
const LONG_LENGTH = 126
const MASK = [1, 1, 1, 1]

function frame(firstByte: number, text: string): Buffer {
  const payload = Buffer.from(text).map((byte) => byte ^ 1)
  const { length } = payload
  const lengthBytes = length < LONG_LENGTH ? [MASKED | length] : [MASKED | LONG_LENGTH, length >> 8, length]
  return Buffer.from([firstByte, ...lengthBytes, ...MASK, ...payload])
}

function message(text: string): Buffer {
  return frame(FINAL | OPCODES.text, text)
}

function chunk(length: number, extensions = ''): string {
  return `${length.toString(16)}${extensions}\r\n${' '.repeat(length)}\r\n`
}

/** Repeats `part` as often as it fits into one read. */
function fill(part: string | Buffer): Buffer {
  return Buffer.alloc(READ_BYTES - (READ_BYTES % part.length), part)
}

function join(...parts: readonly (string | Buffer)[]): Buffer {
  return Buffer.concat(parts.map((part) => Buffer.from(part)))
}

/** The most fragments that a message may have. */
const FRAGMENTED_MESSAGE = join(
  frame(OPCODES.text, 'x'),
  ...Array.from({ length: 6 }, () => frame(OPCODES.continuation, 'x')),
  frame(FINAL | OPCODES.continuation, 'x'),
)

const QUERY = Array.from({ length: 1_000 }, (_, index) => index.toString(36)).join('&')

export const SHAPES = {
  body: {
    title: 'A plain body',
    bytes: join(`${POST}Content-Length: ${READ_BYTES}\r\n\r\n`, fill(' ')),
  },
  headers: {
    title: '15,500 empty headers',
    bytes: join(GET, EMPTY_HEADER.repeat(15_500), '\r\n'),
  },
  chunks: {
    title: 'One-byte chunks',
    bytes: join(CHUNKED, fill(chunk(1)), LAST_CHUNK),
  },
  'allowed-chunks': {
    title: '300-byte chunks',
    bytes: join(CHUNKED, fill(chunk(300)), LAST_CHUNK),
  },
  extensions: {
    title: 'Chunk extensions',
    bytes: join(CHUNKED, fill(chunk(1, ';a'.repeat(8_000))), LAST_CHUNK),
  },
  trailers: {
    title: '15,500 empty trailers',
    bytes: join(CHUNKED, '0\r\n', EMPTY_HEADER.repeat(15_500), '\r\n'),
  },
  pipelining: {
    title: 'Pipelined requests',
    bytes: fill(`${GET}\r\n`),
  },
  'allowed-headers': {
    title: '16 pipelined requests with 100 headers each',
    bytes: join(`${GET}${EMPTY_HEADER.repeat(99)}\r\n`.repeat(16)),
    requests: 16,
  },
  parameters: {
    title: '1,000 query parameters',
    bytes: join(`POST /game/guests?${QUERY} HTTP/1.1\r\nHost: localhost\r\n\r\n`),
  },
  'large-frames': {
    title: 'Large WebSocket messages',
    bytes: fill(message('x'.repeat(16_000))),
    socket: 'anonymous',
  },
  frames: {
    title: 'One-byte WebSocket messages',
    bytes: fill(message('x')),
    socket: 'anonymous',
  },
  'guest-frames': {
    title: 'One-byte WebSocket messages from guests',
    bytes: fill(message('x')),
    socket: 'guest',
  },
  fragments: {
    title: 'One-byte fragments',
    bytes: fill(FRAGMENTED_MESSAGE),
    socket: 'anonymous',
  },
  pings: {
    title: 'Empty ping frames',
    bytes: fill(frame(FINAL | OPCODES.ping, '')),
    socket: 'anonymous',
  },
} satisfies Record<string, Shape>

export type ShapeName = keyof typeof SHAPES
