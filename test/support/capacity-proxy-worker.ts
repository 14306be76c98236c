// The thread in which a `CapacityProxy` relays statements.
import { createHash } from 'node:crypto'
import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { type MessagePort, parentPort, workerData } from 'node:worker_threads'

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

export interface RelayOptions {
  readonly target: { readonly host: string; readonly port: number }
  /** The only element is the number of statements per second. The main thread changes it. */
  readonly capacity: Float64Array
  /** Receives the name of each statement. */
  readonly statements: MessagePort
}

class Relay {
  readonly #options: RelayOptions
  readonly #queue: { readonly upstream: Socket; readonly frame: Buffer }[] = []
  readonly #queriesById = new Map<string, string>()
  #credit = 0
  #pumpedAtMs = performance.now()

  constructor(options: RelayOptions) {
    this.#options = options
  }

  /** Returns the port. */
  async listen(): Promise<number> {
    const listener = createServer({ noDelay: true }, (client) => this.#accept(client))
    // The driver connects to the address that the node reports, so only the port may differ.
    await once(listener.listen(0, this.#options.target.host), 'listening')
    setInterval(() => this.#pump(), PUMP_MS)
    return (listener.address() as AddressInfo).port
  }

  #accept(client: Socket): void {
    const upstream = connect({ ...this.#options.target, noDelay: true })
    for (const socket of [client, upstream]) {
      // Every error is followed by a `close` event.
      socket.on('error', () => {})
      socket.once('close', () => {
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
    this.#options.statements.postMessage(name, [])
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
        return describePrepared(this.#preparedQuery(body), body)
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
    const [capacity = 0] = this.#options.capacity
    const nowMs = performance.now()
    const earned = (capacity * (nowMs - this.#pumpedAtMs)) / 1_000
    const maxCredit = capacity && Math.max(1, (capacity * BURST_MS) / 1_000)
    this.#credit = capacity === Infinity ? Infinity : Math.min(this.#credit + earned, maxCredit)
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

function readLongString(bytes: Buffer): string {
  return bytes.toString('utf8', 4, 4 + bytes.readInt32BE(0))
}

function describeQuery(query: string): string {
  return `${/\w+/.exec(query)?.[0]} ${tableName(query)}`
}

/**
 * The probe of the store uses the statement that saves a cursor. Only the probe has a value that starts with a UUID.
 */
function describePrepared(query: string, values: Buffer): string {
  const name = describeQuery(query)
  if (name !== 'UPDATE match_cursors') return name

  const parts = values.toString('latin1').split('\0\0\0')
  return parts.some((part) => /^\W+[\da-f]{8}-[\da-f]{4}-/.test(part)) ? 'PROBE match_cursors' : name
}

function tableName(query: string): string {
  return /(?:FROM|INTO|UPDATE)\s+\w+\.(\w+)/.exec(query)?.[1] ?? 'unknown'
}

parentPort?.postMessage(await new Relay(workerData).listen(), [])
