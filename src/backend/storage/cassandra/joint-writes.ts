import type { Statement } from './cql.ts'

/** While so many requests are under way, writes wait until they fill one. */
const REQUESTS_AT_ONCE = 4
/** Cassandra logs a warning about batches that touch more partitions than ten. */
const ROWS_PER_REQUEST = 10

interface Write {
  readonly rows: readonly Statement[]
  readonly resolve: () => void
  readonly reject: (error: unknown) => void
}

/**
 * Joins the plain writes of many calls: under load one request carries the rows of several sessions, which costs Cassandra
 * and the server much less than a request for each. A write on an idle system is sent at once.
 */
export class JointWrites {
  readonly #send: (rows: readonly Statement[]) => Promise<void>
  readonly #endOfTurn: () => Promise<void>
  readonly #waiting: Write[] = []
  #rowsWaiting = 0
  #underWay = 0

  /** `endOfTurn`: when the writes that are asked for in this turn of the event loop are all waiting. */
  constructor(send: (rows: readonly Statement[]) => Promise<void>, endOfTurn: () => Promise<void>) {
    this.#send = send
    this.#endOfTurn = endOfTurn
  }

  write(rows: readonly Statement[]): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#waiting.push({ rows, resolve, reject })
      this.#rowsWaiting += rows.length
      void this.#endOfTurn().then(() => this.#sendWaiting())
    })
  }

  /** Afterwards fewer rows wait than fill a request. */
  #sendWaiting(): void {
    while (
      this.#waiting.length > 0 &&
      (this.#underWay < REQUESTS_AT_ONCE || this.#rowsWaiting >= ROWS_PER_REQUEST)
    )
      void this.#sendTogether(this.#takeWaiting())
  }

  #takeWaiting(): Write[] {
    let rows = 0
    const next = this.#waiting.findIndex((write) => (rows += write.rows.length) > ROWS_PER_REQUEST)
    const taken = this.#waiting.splice(0, next === -1 ? this.#waiting.length : Math.max(1, next))
    for (const write of taken) this.#rowsWaiting -= write.rows.length
    return taken
  }

  /** When a joint request fails, each write is sent by itself: one whose replicas are down must not fail the others. */
  async #sendTogether(writes: readonly Write[]): Promise<void> {
    this.#underWay += 1
    try {
      await this.#send(writes.flatMap(({ rows }) => rows))
      for (const { resolve } of writes) resolve()
    } catch (error) {
      if (writes.length === 1) writes[0]?.reject(error)
      else
        await Promise.all(writes.map(({ rows, resolve, reject }) => this.#send(rows).then(resolve, reject)))
    }
    this.#underWay -= 1
    this.#sendWaiting()
  }
}
