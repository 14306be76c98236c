import type { Socket } from 'node:net'
import { expect, it } from '@jest/globals'
import { connect } from '#src/backend/storage/cassandra/connection/connect.ts'
import { silentLogger } from '#src/base/logger-port.ts'
import { BlackholeProxy } from '#support/blackhole-proxy.ts'
import { CapacityProxy } from '#support/capacity-proxy.ts'
import { eventually } from '#support/eventually.ts'
import { freePorts } from '#support/ports.ts'
import { cassandraOptions, runtime, testHosts, TIMEOUT_MS } from '#support/cassandra/keyspaces.ts'

const QUERY = 'SELECT key FROM system.local'

/** `sleep` is how long the server waits for the response to a heartbeat. */
async function openNode(address: string, sleep = (ms: number) => runtime.sleep(ms)) {
  const options = { ...cassandraOptions('unused'), contactPoints: [address] }
  const connection = await connect(options, { ...runtime, sleep }, silentLogger)
  const { client } = connection
  const events: string[] = []
  client.on('hostDown', () => events.push('down')).on('hostUp', () => events.push('up'))
  const read = (readTimeout = TIMEOUT_MS) => client.execute(QUERY, [], { prepare: true, readTimeout })
  await read()
  const timeOut = (count: number) =>
    Promise.all(Array.from({ length: count }, () => expect(read(100)).rejects.toThrow(/before timeout/)))
  const { connections }: { connections: { netClient: Socket }[] } = Object(client.hosts.values()[0]).pool
  const bytesRead = () => connections.map(({ netClient }) => netClient.bytesRead)
  return { events, bytesRead, read, timeOut, [Symbol.asyncDispose]: () => connection.close() }
}

it.concurrent('[LOAD-5] a node stays up while hundreds of statements time out in its queue', async () => {
  using proxy = await CapacityProxy.start(testHosts()[0] ?? '')
  const verdict = Promise.withResolvers<void>()
  await using node = await openNode(proxy.address, () => verdict.promise)
  const before = node.bytesRead()
  proxy.capacity = 0
  await node.timeOut(300)
  await eventually('the node has responded to a heartbeat on every connection', () =>
    node.bytesRead().every((bytes, index) => bytes > (before[index] ?? 0)),
  )
  verdict.resolve()
  proxy.capacity = Infinity
  await node.read()
  expect(node.events).toEqual([])
})

it.concurrent('[LOAD-5] a frozen node is marked as down after a few timeouts, and as up when it responds again', async () => {
  const proxy = new BlackholeProxy()
  const port = await freePorts(1)
  await proxy.forward(Number(testHosts()[0]?.split(':')[1]), port, '127.0.0.1')
  try {
    await using node = await openNode(`127.0.0.1:${port}`)
    proxy.cut()
    await node.timeOut(4)
    await eventually('the node is down', () => node.events.includes('down') || undefined)
    proxy.heal()
    await eventually('a read succeeds', () => node.read().catch(() => undefined))
  } finally {
    proxy.close()
  }
})
