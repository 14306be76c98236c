import { once } from 'node:events'
import { MessageChannel, receiveMessageOnPort, Worker } from 'node:worker_threads'
import type { RelayOptions } from './capacity-proxy-worker.ts'

/**
 * A proxy for one Cassandra node that counts statements and passes a fixed number of them per second, in arrival order.
 * With it, the store's capacity does not depend on the machine. A batch counts as one statement.
 *
 * It has its own thread, because hundreds of reconnecting clients in this process would otherwise stall the store.
 */
export class CapacityProxy implements Disposable {
  readonly #capacity = new Float64Array(new SharedArrayBuffer(Float64Array.BYTES_PER_ELEMENT)).fill(Infinity)
  readonly #statements = new MessageChannel()
  readonly #worker: Worker
  #counts = new Map<string, number>()
  #address = ''

  private constructor(target: RelayOptions['target']) {
    const { port1, port2 } = this.#statements
    const workerData: RelayOptions = { target, capacity: this.#capacity, statements: port2 }
    this.#worker = new Worker(new URL('./capacity-proxy-worker.ts', import.meta.url), {
      workerData,
      transferList: [port2],
      execArgv: [],
    })
    port1.on('message', (name: string) => this.#count(name))
  }

  /** `address` is the node's `host:port`. */
  static async start(address: string): Promise<CapacityProxy> {
    const [host = '', port = '9042'] = address.split(':')
    const proxy = new CapacityProxy({ host, port: Number(port) })
    const [proxyPort] = await once(proxy.#worker, 'message')
    proxy.#address = `${host}:${proxyPort}`
    return proxy
  }

  /** The value for `CASSANDRA_HOSTS`. */
  get address(): string {
    return this.#address
  }

  /** Statements per second. Zero stalls the store without closing any connection. */
  get capacity(): number {
    return this.#capacity[0] ?? 0
  }

  set capacity(perSecond: number) {
    this.#capacity[0] = perSecond
  }

  /** Returns how many statements have arrived since the last call, by names such as `SELECT user_sessions`. */
  takeCounts(): ReadonlyMap<string, number> {
    const receive = () => receiveMessageOnPort(this.#statements.port1)
    for (let next = receive(); next; next = receive()) this.#count(next.message)

    const counts = this.#counts
    this.#counts = new Map()
    return counts
  }

  [Symbol.dispose](): void {
    void this.#worker.terminate()
  }

  #count(name: string): void {
    this.#counts.set(name, (this.#counts.get(name) ?? 0) + 1)
  }
}

/** Adds up the counts whose names match the pattern. */
export function sumCounts(counts: ReadonlyMap<string, number>, pattern = /./): number {
  return counts.entries().reduce((sum, [name, count]) => sum + (pattern.test(name) ? count : 0), 0)
}
