import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import type { DiagnosticsChannel } from 'undici'

const REQUEST_CHANNEL = 'undici:request:create'

/** Counts the WebSocket messages and HTTP requests that the clients in this process send to one port. */
export function countMessages(port: number) {
  const counter = Object.assign(new DisposableStack(), { count: 0 })
  const record = (url: string | URL) => {
    if (Number(new URL(url).port) === port) counter.count++
  }

  const { WebSocket } = globalThis
  globalThis.WebSocket = class extends WebSocket {
    override send(data: string): void {
      record(this.url)
      super.send(data)
    }
  }
  counter.defer(() => (globalThis.WebSocket = WebSocket))

  const onRequest = (message: unknown) =>
    record((message as DiagnosticsChannel.RequestCreateMessage).request.origin ?? '')
  subscribe(REQUEST_CHANNEL, onRequest)
  counter.defer(() => unsubscribe(REQUEST_CHANNEL, onRequest))

  return counter
}
