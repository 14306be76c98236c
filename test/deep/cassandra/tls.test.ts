import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { type AddressInfo, connect, type Socket } from 'node:net'
import { createServer, type Server } from 'node:tls'
import { fileURLToPath } from 'node:url'
import { afterAll, beforeAll, describe, expect, it } from '@jest/globals'
import type { TlsOptions } from '#src/backend/storage/cassandra/options.ts'
import {
  inTime,
  TIMEOUT_MS,
  testHosts,
  emptyKeyspace,
  type TestKeyspace,
} from '#support/cassandra/keyspaces.ts'

const file = (name: string) => fileURLToPath(new URL(`tls/${name}`, import.meta.url))

/** Terminates TLS in front of the test cluster. */
async function tlsProxy(target: URL, open: Set<Socket>): Promise<Server> {
  const [key, cert] = [readFileSync(file('key.pem')), readFileSync(file('cert.pem'))]
  const server = createServer({ key, cert }, (near) => {
    const far = connect({ host: target.hostname, port: Number(target.port) })
    for (const socket of [near, far]) {
      open.add(socket)
      socket.on('error', () => {})
      socket.on('close', () => {
        near.destroy()
        far.destroy()
      })
    }
    near.pipe(far).pipe(near)
  })
  server.on('tlsClientError', (_error, socket) => socket.destroy())
  server.listen(0, '127.0.0.1')
  await once(server, 'listening')
  return server
}

describe('TLS to Cassandra', () => {
  const sockets = new Set<Socket>()
  let keyspace: TestKeyspace
  let server: Server
  let contactPoints: string[]

  beforeAll(async () => {
    keyspace = await emptyKeyspace()
    server = await tlsProxy(new URL(`tcp://${testHosts()[0]}`), sockets)
    contactPoints = [`127.0.0.1:${(server.address() as AddressInfo).port}`]
  })
  afterAll(async () => {
    for (const socket of sockets) socket.destroy()
    server.close()
    await keyspace.drop()
  })

  it('[CAS-6] accepts a certificate signed by the configured CA', async () => {
    const store = await keyspace.open({ contactPoints, tls: { caFile: file('cert.pem') } })
    await inTime(TIMEOUT_MS, (deadline) => store.check(deadline))
    await store.close()
  })

  /** Opens the store as a server does, which would keep waiting if it took the error for an outage. */
  const expectRejection = (tls: TlsOptions, message: RegExp) =>
    expect(keyspace.open({ contactPoints, tls, waitUntil: new AbortController().signal })).rejects.toThrow(
      message,
    )

  it('[CAS-6] rejects a certificate from another CA, and reports the reason', async () => {
    for (const tls of [{ caFile: file('other-ca.pem') }, {}])
      await expectRejection(tls, /^could not connect to Cassandra at .* \(.*certificate/)
  })

  it('[CAS-6] rejects a certificate issued for another host name', async () => {
    const tls = { caFile: file('cert.pem'), serverName: 'cassandra.example' }
    await expectRejection(tls, /^could not connect to Cassandra at .* \(.*cassandra\.example/)
  })
})
