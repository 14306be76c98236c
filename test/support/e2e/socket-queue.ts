import type { Socket } from 'node:net'
import { handshakeLength, textFrame } from './websocket-frames.ts'

/** A real server sends fewer, but these keep a short pause of the machine from looking like silence. */
const QUEUED_INTERVAL_MS = 500

/** Imitates the queue of a busy server: a WebSocket opens, but receives only `queued` messages until it is admitted. */
export class SocketQueue {
  readonly #waiting = new Map<Socket, { readonly held: Buffer[]; readonly wantsQueued: boolean }>()
  readonly #timer = setInterval(() => this.#sendQueued(), QUEUED_INTERVAL_MS).unref()

  /** Returns the part of a server's data that the client may receive now. `path` is that of the handshake. */
  filter(client: Socket, path: string, data: Buffer): Buffer {
    const waiting = this.#waiting.get(client)
    if (waiting) {
      waiting.held.push(data)
      return Buffer.alloc(0)
    }
    const end = handshakeLength(data)
    if (end === 0) return data

    this.#waiting.set(client, { held: [data.subarray(end)], wantsQueued: path.includes('queued=true') })
    return data.subarray(0, end)
  }

  admitAll(): void {
    clearInterval(this.#timer)
    for (const [client, { held }] of this.#waiting) client.write(Buffer.concat(held))
  }

  #sendQueued(): void {
    for (const [client, { wantsQueued }] of this.#waiting)
      if (wantsQueued) client.write(textFrame({ type: 'queued' }))
  }
}
