import { afterEach, beforeEach, jest } from '@jest/globals'
import { Servers } from '#src/client/servers.ts'
import { GameSession } from '#src/client/session.ts'

/** A WebSocket without a network, for tests that need virtual time or thousands of sessions. */
export class FakeSocket extends EventTarget {
  /** Every socket that the client has created in this test, oldest first. */
  static readonly all: FakeSocket[] = []
  readonly url: string
  readonly sent: { readonly text: string; readonly atMs: number }[] = []
  /** True once the client has closed the socket. */
  isClosed = false
  onSend: (text: string) => void = () => {}
  onClose = () => {}

  constructor(url: string) {
    super()
    this.url = url
    FakeSocket.all.push(this)
  }

  static get newest(): FakeSocket {
    const socket = FakeSocket.all.at(-1)
    if (!socket) throw new Error('the client has not created a socket')
    return socket
  }

  send(text: string): void {
    this.sent.push({ text, atMs: Date.now() })
    this.onSend(text)
  }

  close(): void {
    this.isClosed = true
    this.onClose()
  }

  /** Resolves after the client has sent its first messages. */
  async open(): Promise<void> {
    this.dispatchEvent(new Event('open'))
    await new Promise(setImmediate)
  }

  /** The first message also completes the client's connection attempt. */
  receive(message: object = { type: 'pong' }): void {
    this.dispatchEvent(Object.assign(new Event('message'), { data: JSON.stringify(message) }))
  }

  /** Responds to the last score that the client sent on this socket. */
  acknowledgeScore(): void {
    const { write } = this.sent.map(({ text }) => JSON.parse(text)).findLast(({ type }) => type === 'score')
    this.receive({ type: 'saved', write })
  }

  closeWith(code: number): void {
    this.dispatchEvent(Object.assign(new Event('close'), { code }))
  }
}

/** Replaces the global WebSocket during each test of the calling file. HTTP requests fail without using the network. */
export function useFakeSockets(): void {
  const { WebSocket, fetch } = globalThis
  beforeEach(() => {
    FakeSocket.all.length = 0
    Object.assign(globalThis, {
      WebSocket: FakeSocket,
      fetch: () => Promise.reject(new TypeError('no network')),
    })
  })
  afterEach(() => {
    // Restoring a spy on `fetch` later would bring the fake back.
    jest.restoreAllMocks()
    Object.assign(globalThis, { WebSocket, fetch })
  })
}

export function connectedSession(): { session: GameSession; socket: FakeSocket } {
  const state = { session_id: 'a-session', user_id: 'ann', region: 'eu', status: 'active' } as const
  const session = new GameSession(new Servers(['http://game.example'], undefined), state)
  const socket = FakeSocket.newest
  socket.receive()
  return { session, socket }
}
