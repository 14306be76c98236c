import { once } from 'node:events'
import { WebSocket } from 'ws'
import { tryParseJson } from '#src/base/exact-json.ts'

export interface HttpRequest {
  /** Such as `GET /health`. */
  readonly route: string
  readonly token?: string | undefined
  readonly headers?: Readonly<Record<string, string>> | undefined
  readonly body?: object | undefined
}

export interface HttpResponse {
  readonly status: number
  readonly body: unknown
}

interface Socket {
  readonly socket: WebSocket
  readonly messages: unknown[]
}

/** Sends plain requests and socket messages. Today's client would hide a change that breaks an earlier one. */
export class Connection implements Disposable {
  readonly #url: string
  readonly #sockets = new Map<string, Socket>()

  constructor(url: string) {
    this.#url = url
  }

  async request({ route, token, headers, body }: HttpRequest): Promise<HttpResponse> {
    const [method = '', path] = route.split(' ')
    const response = await fetch(this.#url + path, {
      method,
      headers: {
        ...headers,
        ...(token && { authorization: `Bearer ${token}` }),
        ...(body && { 'content-type': 'application/json' }),
      },
      ...(body && { body: JSON.stringify(body) }),
    })
    const content = await response.text()
    return { status: response.status, body: tryParseJson(content) ?? content }
  }

  /** Opens the socket on first use. Returns the growing list of its messages, whose last item reports a close. */
  async send(path: string, message: object): Promise<readonly unknown[]> {
    const { socket, messages } = this.#sockets.get(path) ?? (await this.#open(path))
    socket.send(JSON.stringify(message))
    return messages
  }

  async metricNames(token: string): Promise<string[]> {
    const { body } = await this.request({ route: 'GET /metrics', token })
    return [...String(body).matchAll(/^# TYPE (gamemesh_\w+ \w+)$/gm)].map(([, name = '']) => name).sort()
  }

  [Symbol.dispose](): void {
    for (const { socket } of this.#sockets.values()) socket.terminate()
  }

  async #open(path: string): Promise<Socket> {
    const socket = new WebSocket(this.#url.replace('http', 'ws') + path)
    const messages: unknown[] = []
    socket.on('message', (data: Buffer) => messages.push(JSON.parse(data.toString())))
    socket.on('close', (code, reason) => messages.push({ closed: `${code} ${reason.toString()}` }))
    await once(socket, 'open')

    this.#sockets.set(path, { socket, messages })
    return { socket, messages }
  }
}
