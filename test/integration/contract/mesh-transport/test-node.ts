import type { Priority, Transport } from '#src/mesh/transport/transport.ts'
import { eventually } from '#support/eventually.ts'

export interface Received {
  readonly from: string
  readonly text: string
}

/** Wraps a transport and records everything that it reports. */
export class TestNode {
  readonly transport: Transport
  readonly received: Received[] = []
  readonly unreachable: string[] = []
  readonly reasons: string[] = []
  readonly faults: string[] = []
  readonly errors: unknown[] = []
  readonly #waiting = new Set<() => void>()
  onFrame: (from: string, text: string) => void = () => {}
  onUnreachable: (address: string) => void = () => {}

  constructor(transport: Transport) {
    this.transport = transport
  }

  get address(): string {
    return this.transport.address
  }

  get texts(): string[] {
    return this.received.map(({ text }) => text)
  }

  async listen(): Promise<this> {
    await this.transport.listen({
      onFrame: (from, frame) => {
        this.received.push({ from, text: decodeFrame(frame) })
        this.onFrame(from, decodeFrame(frame))
        this.#changed()
      },
      onUnreachable: (address, reason) => {
        this.unreachable.push(address)
        this.reasons.push(reason)
        this.onUnreachable(address)
        this.#changed()
      },
      onFault: (_address, reason) => {
        this.faults.push(reason)
        this.#changed()
      },
      onError: (error) => {
        this.errors.push(error)
        this.#changed()
      },
    })
    return this
  }

  send(to: TestNode | string, text: string, priority: Priority = 'bulk'): void {
    this.transport.send(typeof to === 'string' ? to : to.address, encodeFrame(text), priority)
  }

  /** Resends until the frame arrives, because a process pause can exceed the short timeouts that tests use. */
  async sendUntilReceived(to: TestNode, text: string): Promise<void> {
    let failures = this.unreachable.length
    this.send(to, text)
    await eventually('the frame arrives', () => {
      if (this.unreachable.length > failures) {
        failures = this.unreachable.length
        this.send(to, text)
      }
      return to.texts.includes(text)
    })
  }

  /** Resolves when `done` returns true. The condition is checked after every transport event. */
  until(done: () => boolean): Promise<void> {
    return new Promise((resolve) => {
      const check = () => {
        if (!done()) return
        this.#waiting.delete(check)
        resolve()
      }
      this.#waiting.add(check)
      check()
    })
  }

  #changed(): void {
    for (const check of this.#waiting) check()
  }

  waitFor(...texts: string[]): Promise<void> {
    return this.until(() => texts.every((text) => this.texts.includes(text)))
  }
}

const HEADER_BYTES = 12

/** Builds a frame with a valid header. The checksum is not set, because the transport does not verify it. */
export function encodeFrame(text: string): Uint8Array {
  const body = Buffer.from(text, 'latin1')
  const frame = Buffer.alloc(HEADER_BYTES + body.length)
  frame.write('GM', 'latin1')
  frame[2] = 1
  frame.writeUIntBE(body.length, 5, 3)
  body.copy(frame, HEADER_BYTES)
  return frame
}

export function decodeFrame(frame: Uint8Array): string {
  return Buffer.from(frame.subarray(HEADER_BYTES)).toString('latin1')
}
