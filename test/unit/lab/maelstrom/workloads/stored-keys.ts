import { linKv } from '#src/lab/maelstrom/bench/services.ts'
import { ERROR_CODE } from '#src/lab/maelstrom/protocol/errors.ts'
import type { Service } from '#support/maelstrom/virtual-network.ts'

/** A lin-kv service that counts its requests by type, and counts failed compare-and-set operations. */
export class StoredKeys {
  readonly tally = new Map<string, number>()
  readonly #store = linKv()

  readonly service: Service = (body, src) => {
    const reply = this.#store(src, body)
    this.#count(body.type)
    if (reply['code'] === ERROR_CODE.preconditionFailed) this.#count('lost races')
    return reply
  }

  #count(what: string): void {
    this.tally.set(what, (this.tally.get(what) ?? 0) + 1)
  }
}
