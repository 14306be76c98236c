import { connect, type Socket } from 'node:net'

const RECEIVE_BYTES = 64 * 1024
const STATUS_AT = 9
const LENGTH = /\r\ncontent-length: (\d+)/i
const RETRY_AFTER = /\r\nretry-after: (\d+)/i
/** Of all connections: what has arrived is read at once. */
const received = Buffer.allocUnsafe(RECEIVE_BYTES)
const REJECTED_STATUS = 503
const END_OF_HEAD = '\r\n\r\n'

export interface Answer {
  readonly status: number
  /** Latin-1: the load's ids and keys are ASCII. */
  readonly body: string
  /** What a refused client was told to wait. */
  readonly retryAfterSeconds?: number
}

/**
 * One kept-alive HTTP/1.1 connection with one request under way at a time. It knows as much of HTTP as the servers under
 * test need, so that it costs a fraction of what they do: every answer has a Content-Length.
 */
export class HttpConnection {
  readonly #onAnswer: (answer: Answer) => void
  readonly #onBroken: (error: Error) => void
  readonly #socket: Socket
  #received = ''

  constructor(port: number, onAnswer: (answer: Answer) => void, onBroken: (error: Error) => void) {
    this.#onAnswer = onAnswer
    this.#onBroken = onBroken
    this.#socket = connect({
      port,
      host: '127.0.0.1',
      noDelay: true,
      onread: {
        buffer: received,
        callback: (length, buffer) => {
          this.#take(Buffer.from(buffer.buffer, buffer.byteOffset, length).toString('latin1'))
          return true
        },
      },
    })
    this.#socket.on('error', (error) => this.#break(error))
    this.#socket.on('close', () => this.#break(new Error('the server closed the connection')))
  }

  /** Also resolves when the connection fails. */
  opened(): Promise<void> {
    return new Promise((resolve) => {
      this.#socket.once('connect', resolve).once('close', resolve)
    })
  }

  send(request: string): void {
    this.#socket.write(request, 'latin1')
  }

  close(): void {
    this.#socket.removeAllListeners('close').destroy()
  }

  #take(text: string): void {
    const answer = this.#received === '' ? text : this.#received + text
    const headEnd = answer.indexOf(END_OF_HEAD)
    const bodyAt = headEnd + END_OF_HEAD.length
    const length = headEnd < 0 ? undefined : LENGTH.exec(answer)?.[1]
    if (headEnd >= 0 && length === undefined) return this.#break(new Error('an answer without a length'))
    if (length === undefined || answer.length < bodyAt + Number(length)) {
      this.#received = answer
      return
    }
    this.#received = ''
    const status = Number(answer.slice(STATUS_AT, STATUS_AT + 3))
    const retryAfter = status === REJECTED_STATUS ? RETRY_AFTER.exec(answer)?.[1] : undefined
    this.#onAnswer({
      status,
      body: answer.slice(bodyAt),
      ...(retryAfter !== undefined && { retryAfterSeconds: Number(retryAfter) }),
    })
  }

  #break(error: Error): void {
    this.close()
    this.#onBroken(error)
  }
}
