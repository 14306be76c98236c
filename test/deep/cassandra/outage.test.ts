import { once } from 'node:events'
import { connect, createServer, type Server, type Socket } from 'node:net'
import { afterAll, beforeAll, describe, expect, it } from '@jest/globals'
import { StoreUnavailableError } from '#src/backend/storage/errors.ts'
import type { OpenedStore } from '#src/backend/storage/opened-store.ts'
import { eventually } from '#support/eventually.ts'
import { freePorts } from '#support/ports.ts'
import { inTime, runtime, testHosts, emptyKeyspace, type TestKeyspace } from '#support/cassandra/keyspaces.ts'

/** The deadline for calls that must fail. */
const SHORT_MS = 500
/** The deadline for calls that must succeed, even on a busy machine. */
const LONG_MS = 60_000
/** Longer than the test timeout, so that only a deadline can end a call that gets no response. */
const STATEMENT_TIMEOUT_MS = 3_600_000
const OUTAGES = 2

/** A proxy between the store and Cassandra. `cut` closes all connections, and `freeze` only stops forwarding data. */
class TcpProxy {
  readonly #target: URL
  readonly #sockets = new Set<Socket>()
  #server: Server | undefined
  #port = 0
  #isFrozen = false

  constructor(target: string) {
    this.#target = new URL(`tcp://${target}`)
  }

  get address(): string {
    return `127.0.0.1:${this.#port}`
  }

  async open(): Promise<void> {
    // Reserve the port, so that no other test takes it while the proxy is closed.
    this.#port ||= await freePorts(1)
    this.#server = createServer((near) => this.#join(near)).listen(this.#port, '127.0.0.1')
    await once(this.#server, 'listening')
  }

  async cut(): Promise<void> {
    const server = this.#server
    server?.close()
    for (const socket of this.#sockets) socket.destroy()
    if (server) await once(server, 'close')
  }

  freeze(): void {
    this.#isFrozen = true
  }

  thaw(): void {
    this.#isFrozen = false
    for (const socket of this.#sockets) socket.resume()
  }

  #join(near: Socket): void {
    const far = connect({ host: this.#target.hostname, port: Number(this.#target.port) })
    for (const [from, to] of [
      [near, far],
      [far, near],
    ] as const) {
      this.#sockets.add(from)
      from.on('data', (bytes) => {
        to.write(bytes)
        if (this.#isFrozen) from.pause()
      })
      from.on('error', () => to.destroy())
      from.on('close', () => {
        this.#sockets.delete(from)
        to.destroy()
      })
    }
  }
}

describe('while Cassandra is unavailable', () => {
  let keyspace: TestKeyspace
  let proxy: TcpProxy
  let store: OpenedStore

  beforeAll(async () => {
    keyspace = await emptyKeyspace()
    proxy = new TcpProxy(testHosts()[0] ?? '')
    await proxy.open()
    store = await keyspace.open({ contactPoints: [proxy.address], timeoutMs: STATEMENT_TIMEOUT_MS })
  })
  afterAll(async () => {
    await store.close()
    await proxy.cut()
    await keyspace.drop()
  })

  const command = () => ({
    sessionId: runtime.newId(),
    userId: `user-${runtime.newId()}`,
    region: 'eu',
    nowMs: Math.floor(runtime.wallNowMs()),
    idFrom: 'here' as const,
    mayRepeat: false,
  })
  const start = () => inTime(LONG_MS, (deadline) => store.start(command(), deadline))
  const retryUntilRecovered = async <T>(call: () => Promise<T>) => {
    const endMs = runtime.monotonicNowMs() + LONG_MS
    for (;;) {
      try {
        return await call()
      } catch (error) {
        if (runtime.monotonicNowMs() > endMs) throw error
        await runtime.sleep(100)
      }
    }
  }
  const check = () => inTime(LONG_MS, (deadline) => store.check(deadline))
  const startsAgain = () => retryUntilRecovered(start)
  // Checks have their own connections, which can come back later than those that a start uses.
  const passesCheckAgain = () => retryUntilRecovered(check)

  it('[CAS-8] every call fails by its deadline, and the store recovers without a restart', async () => {
    await start()
    for (let outage = 1; outage <= OUTAGES; outage++) {
      await proxy.cut()
      const calls = [
        inTime(SHORT_MS, (deadline) => store.start(command(), deadline)),
        inTime(SHORT_MS, (deadline) => store.find(runtime.newId(), runtime.wallNowMs(), deadline)),
        inTime(SHORT_MS, (deadline) => store.check(deadline)),
      ]
      await Promise.all(calls.map((call) => expect(call).rejects.toBeInstanceOf(StoreUnavailableError)))
      await proxy.open()
      expect(await startsAgain()).toMatchObject({ outcome: 'created' })
    }
    await passesCheckAgain()
  })

  it('[CON-52] the store counts the nodes that are up', async () => {
    expect(store.nodes?.()).toEqual({ up: 1, total: 1 })
    await proxy.cut()
    try {
      await eventually('the node is down', async () => {
        await start().catch(() => {})
        return store.nodes?.().up === 0 || undefined
      })
    } finally {
      await proxy.open()
      await startsAgain()
    }
    expect(store.nodes?.()).toEqual({ up: 1, total: 1 })
  })

  it('[CAS-8] a call times out at its deadline if Cassandra does not respond', async () => {
    proxy.freeze()
    await expect(inTime(SHORT_MS, (deadline) => store.start(command(), deadline))).rejects.toMatchObject({
      name: expect.stringMatching(/StoreUnavailableError|OutcomeUnknownError/),
    })
    proxy.thaw()
    expect(await startsAgain()).toMatchObject({ outcome: 'created' })
  })
})
