// Reads and edits the JSON messages in a chunk of WebSocket traffic. A frame that spans two chunks passes unchanged.

/** The first byte of a WebSocket text frame. */
export const TEXT_FRAME = 0x81
export const CLOSE_FRAME = 0x88
const MASKED = 0x80
/** This length means that the real length follows in two bytes. */
const LONG_LENGTH = 126
const HANDSHAKE_RESPONSE = /^HTTP\/1\.1 101 .*?\r\n\r\n/s

export type Message = Readonly<Record<string, unknown>>

/** Returns the messages to deliver instead, or undefined to drop the message. */
export type MessageEdit = (message: Message) => Message | Message[] | undefined

interface Frame {
  readonly bytes: Buffer
  readonly message?: Message
}

export function isMoveResponse({ type }: Message): boolean {
  return type === 'move_applied' || type === 'move_failed'
}

export function readMessages(data: Buffer): Message[] {
  return splitFrames(data).flatMap(({ message }) => (message ? [message] : []))
}

/** Works only for a server's frames, because it does not mask the result. */
export function editMessages(data: Buffer, edit: MessageEdit): Buffer {
  const frames = splitFrames(data).flatMap(({ bytes, message }) => {
    if (!message) return bytes
    return [edit(message) ?? []].flat().map(textFrame)
  })
  return Buffer.concat(frames)
}

/** Returns the length of a leading handshake response, or zero. Frames can follow in the same chunk. */
export function handshakeLength(data: Buffer): number {
  return HANDSHAKE_RESPONSE.exec(data.toString('latin1'))?.[0].length ?? 0
}

function splitFrames(data: Buffer): Frame[] {
  const handshakeEnd = handshakeLength(data)
  if (handshakeEnd > 0)
    return [{ bytes: data.subarray(0, handshakeEnd) }, ...splitFrames(data.subarray(handshakeEnd))]

  const [first = 0, second = 0, third = 0, fourth = 0] = data
  const shortLength = second & ~MASKED
  const isLong = shortLength === LONG_LENGTH
  const maskAt = isLong ? 4 : 2
  const start = maskAt + (second & MASKED ? 4 : 0)
  const end = start + (isLong ? (third << 8) + fourth : shortLength)
  // An HTTP message starts with a lower byte.
  if (first < TEXT_FRAME || shortLength > LONG_LENGTH || end > data.length) return [{ bytes: data }]

  const bytes = data.subarray(0, end)
  const rest = splitFrames(data.subarray(end))
  if (first !== TEXT_FRAME) return [{ bytes }, ...rest]

  const mask = data.subarray(maskAt, start)
  const payload = bytes.subarray(start).map((byte, index) => byte ^ (mask[index % 4] ?? 0))
  return [{ bytes, message: JSON.parse(Buffer.from(payload).toString()) }, ...rest]
}

export function textFrame(message: Message): Buffer {
  const payload = Buffer.from(JSON.stringify(message))
  const { length } = payload
  const lengthBytes = length < LONG_LENGTH ? [length] : [LONG_LENGTH, length >> 8, length & 0xff]
  return Buffer.concat([Buffer.from([TEXT_FRAME, ...lengthBytes]), payload])
}
