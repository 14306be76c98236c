import { once } from 'node:events'
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { type WebSocket, WebSocketServer } from 'ws'

export type Message = Readonly<Record<string, unknown>>

/** A scriptable server for testing the real client. */
export class StubServer {
  /** The method and path of each request, including WebSocket handshakes. */
  readonly requests: string[] = []
  /** The messages that clients have sent over WebSockets. */
  readonly messages: Message[] = []
  /** The status and body to return, keyed by method and path. */
  responses: Record<string, () => readonly [status: number, body: unknown]> = {
    'GET /game/regions': () => [200, { regions: [] }],
    'POST /game/start': () => [
      201,
      { session_id: 'a-session', user_id: 'ann', region: 'eu', status: 'active' },
    ],
  }
  /** Rejects handshakes, as a proxy without a backend does. */
  rejectsSockets = false
  readonly #server = createServer((request, response) => this.#respond(request, response))
  readonly #sockets = new WebSocketServer({ noServer: true })

  static async open(): Promise<StubServer> {
    const stub = new StubServer()
    stub.#server.on('upgrade', (request, socket, head) => {
      stub.requests.push(`LIVE ${request.url}`)
      // Ignore connection resets from clients that have disconnected.
      socket.on('error', () => {})
      if (stub.rejectsSockets) socket.end('HTTP/1.1 404 Not Found\r\n\r\n')
      else stub.#sockets.handleUpgrade(request, socket, head, (accepted) => stub.#listen(accepted))
    })
    await once(stub.#server.listen(0, '127.0.0.1'), 'listening')
    return stub
  }

  get url(): string {
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`
  }

  /** Handles a WebSocket message. Tests can replace it. */
  onMessage = (socket: WebSocket, { type }: Message): void => {
    if (type === 'ping') socket.send('{"type":"pong"}')
  }

  /** Sends a message to all clients. */
  broadcast(message: Message): void {
    for (const socket of this.#sockets.clients) socket.send(JSON.stringify(message))
  }

  closeSockets(code: number): void {
    for (const socket of this.#sockets.clients) socket.close(code)
  }

  close(): void {
    for (const socket of this.#sockets.clients) socket.terminate()
    this.#server.close()
    this.#server.closeAllConnections()
  }

  #listen(socket: WebSocket): void {
    socket.on('message', (data: Buffer) => {
      const message = JSON.parse(data.toString()) as Message
      this.messages.push(message)
      this.onMessage(socket, message)
    })
  }

  #respond({ method, url }: IncomingMessage, response: ServerResponse): void {
    const request = `${method} ${url}`
    this.requests.push(request)
    const [status, body] = this.responses[request]?.() ?? [
      404,
      { code: 'not_found', detail: 'nothing is here' },
    ]
    response.writeHead(status).end(typeof body === 'string' ? body : JSON.stringify(body))
  }
}
