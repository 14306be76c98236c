import { createHash } from 'node:crypto'
import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'

// The frame layout and opcodes of version 4 of Cassandra's native protocol.
const HEADER_BYTES = 9
const OPCODE_OFFSET = 4
const LENGTH_OFFSET = 5
const QUERY = 0x07
const PREPARE = 0x09
const EXECUTE = 0x0a
const BATCH = 0x0d

const PUMP_MS = 5
/** Unused capacity is saved for this long, so that a late timer does not lower the capacity. */
const BURST_MS = 50

/**
 * A proxy for one Cassandra node that counts statements and passes a fixed number of them per second, in arrival order.
 * With it, the store's capacity does not depend on the machine. A batch counts as one statement.
 */
export class CapacityProxy implements Disposable {
  /** Statements per second. Zero stalls the store without closing any connection. */
  capacity = Infinity
  readonly #target: { readonly host: string; readonly port: number }
  readonly #listener = createServer({ noDelay: true }, (client) => this.#accept(client))
  readonly #sockets = new Set<Socket>()
  readonly #queue: { readonly upstream: Socket; readonly frame: Buffer }[] = []
  readonly #timer = setInterval(() => this.#pump(), PUMP_MS)
  readonly #queriesById = new Map<string, string>()
  #counts = new Map<string, number>()
  #credit = 0
  #pumpedAtMs = performance.now()

  private constructor(address: string) {
    const [host = '', port = '9042'] = address.split(':')
    this.#target = { host, port: Number(port) }
  }

  /** `address` is the node's `host:port`. */
  static async start(address: string): Promise<CapacityProxy> {
    const proxy = new CapacityProxy(address)
    // The driver connects to the address that the node reports, so only the port may differ.
    await once(proxy.#listener.listen(0, proxy.#target.host), 'listening')
    return proxy
  }

  /** The value for `CASSANDRA_HOSTS`. */
  get address(): string {
    return `${this.#target.host}:${(this.#listener.address() as AddressInfo).port}`
  }

  /** Returns how many statements have arrived since the last call, by names such as `SELECT user_sessions`. */
  takeCounts(): ReadonlyMap<string, number> {
    const counts = this.#counts
    this.#counts = new Map()
    return counts
  }

  [Symbol.dispose](): void {
    clearInterval(this.#timer)
    this.#listener.close()
    for (const socket of this.#sockets) socket.destroy()
  }

  #accept(client: Socket): void {
    const upstream = connect({ ...this.#target, noDelay: true })
    for (const socket of [client, upstream]) {
      this.#sockets.add(socket)
      // Every error is followed by a `close` event.
      socket.on('error', () => {})
      socket.once('close', () => {
        this.#sockets.delete(socket)
        client.destroy()
        upstream.destroy()
      })
    }
    upstream.pipe(client)
    let buffer = Buffer.alloc(0)
    client.on('data', (chunk: Buffer) => {
      buffer = Buffer.concat([buffer, chunk])
      while (buffer.length >= HEADER_BYTES) {
        const length = HEADER_BYTES + buffer.readInt32BE(LENGTH_OFFSET)
        if (buffer.length < length) break
        this.#receive(upstream, buffer.subarray(0, length))
        buffer = buffer.subarray(length)
      }
      this.#pump()
    })
  }

  #receive(upstream: Socket, frame: Buffer): void {
    const name = this.#statementName(frame[OPCODE_OFFSET], frame.subarray(HEADER_BYTES))
    if (name === undefined) return void upstream.write(frame)
    this.#counts.set(name, (this.#counts.get(name) ?? 0) + 1)
    this.#queue.push({ upstream, frame })
  }

  /** Returns undefined for the driver's own traffic, which is neither counted nor delayed. */
  #statementName(opcode: number | undefined, body: Buffer): string | undefined {
    switch (opcode) {
      case PREPARE: {
        const query = readLongString(body)
        // Cassandra identifies a prepared statement by its MD5 hash.
        this.#queriesById.set(createHash('md5').update(query).digest('hex'), query)
        return undefined
      }
      case QUERY: {
        const query = readLongString(body)
        return /FROM system/.test(query) ? undefined : describeQuery(query)
      }
      case EXECUTE:
        return describeQuery(this.#preparedQuery(body))
      case BATCH:
        // A batch is named after its first statement, whose ID follows the batch's type, its size and a flag.
        return `BATCH ${tableName(this.#preparedQuery(body.subarray(4)))}`
      default:
        return undefined
    }
  }

  #preparedQuery(bytes: Buffer): string {
    return this.#queriesById.get(bytes.toString('hex', 2, 2 + bytes.readUInt16BE(0))) ?? 'UNKNOWN'
  }

  #pump(): void {
    const nowMs = performance.now()
    const earned = (this.capacity * (nowMs - this.#pumpedAtMs)) / 1_000
    const maxCredit = this.capacity && Math.max(1, (this.capacity * BURST_MS) / 1_000)
    this.#credit = this.capacity === Infinity ? Infinity : Math.min(this.#credit + earned, maxCredit)
    this.#pumpedAtMs = nowMs
    while (this.#credit >= 1) {
      const next = this.#queue.shift()
      if (!next) break
      if (next.upstream.destroyed) continue
      this.#credit -= 1
      next.upstream.write(next.frame)
    }
  }
}

/** Adds up the counts whose names match the pattern. */
export function sumCounts(counts: ReadonlyMap<string, number>, pattern = /./): number {
  return counts.entries().reduce((sum, [name, count]) => sum + (pattern.test(name) ? count : 0), 0)
}

function readLongString(bytes: Buffer): string {
  return bytes.toString('utf8', 4, 4 + bytes.readInt32BE(0))
}

function describeQuery(query: string): string {
  return `${/\w+/.exec(query)?.[0]} ${tableName(query)}`
}

function tableName(query: string): string {
  return /(?:FROM|INTO|UPDATE)\s+\w+\.(\w+)/.exec(query)?.[1] ?? 'unknown'
}
