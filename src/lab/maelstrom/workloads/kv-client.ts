import type { NodeContext } from '../node/program.ts'
import type { RpcResult } from '../node/pending-requests.ts'
import type { Body } from '../protocol/messages.ts'
import { ERROR_CODE } from '../protocol/errors.ts'

export interface ReadResult {
  /** Undefined if the key does not exist or the read failed. */
  readonly value: unknown
  readonly error?: string
}

/** A client for one of Maelstrom's built-in key-value services. */
export class KvClient {
  readonly #context: NodeContext
  readonly #service: string

  constructor(context: NodeContext, service: 'seq-kv' | 'lin-kv') {
    this.#context = context
    this.#service = service
  }

  read(key: string, done: (result: ReadResult) => void): void {
    this.#request({ type: 'read', key }, (result) => {
      if (result.ok) done({ value: result.body['value'] })
      else if (result.code === ERROR_CODE.keyDoesNotExist) done({ value: undefined })
      else done({ value: undefined, error: result.text })
    })
  }

  write(key: string, value: unknown, done: (result: RpcResult) => void = () => {}): void {
    this.#request({ type: 'write', key, value }, done)
  }

  /** Creates the key if it does not exist. */
  compareAndSet(key: string, from: unknown, to: unknown, done: (result: RpcResult) => void): void {
    this.#request({ type: 'cas', key, from, to, create_if_not_exists: true }, done)
  }

  #request(body: Body, done: (result: RpcResult) => void): void {
    this.#context.request(this.#service, body, {}, done)
  }
}
